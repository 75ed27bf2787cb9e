#include "server/api/catalog_grpc.h"

#include "carillon/v1/catalog.grpc.pb.h"
#include "carillon/v1/jobs.grpc.pb.h"
#include "server/api/unary_call.h"
#include "server/catalog/alerts.h"
#include "server/catalog/copies.h"
#include "server/catalog/dictionaries.h"
#include "server/catalog/groups.h"
#include "server/catalog/hooks.h"
#include "server/catalog/jobs.h"
#include "server/catalog/saved_items.h"
#include "server/catalog/views.h"

namespace carillon {
namespace {

// The RPC `Name` runs the catalog's function of that name.
#define CARILLON_CATALOG_RPC(Name)                                                               \
  grpc::ServerUnaryReactor* Name(grpc::CallbackServerContext* context,                           \
                                 const v1::Name##Request* request, v1::Name##Response* response) \
      override {                                                                                 \
    return Serve(#Name, carillon::Name, context, request, response);                             \
  }

template <typename Rpcs>
class CatalogRpcs : public Rpcs::CallbackService {
 public:
  CatalogRpcs(CatalogService* catalog, Metrics* metrics, AccessGate* gate)
      : catalog_(catalog), metrics_(metrics), gate_(gate) {}

 protected:
  template <typename Request, typename Response>
  grpc::ServerUnaryReactor* Serve(std::string_view method,
                                  Status (*function)(const CatalogCall&, const Request&, Response*),
                                  grpc::CallbackServerContext* context, const Request* request,
                                  Response* response) {
    std::string name;  // for the audit log
    if constexpr (requires { request->name(); }) name = request->name();
    if constexpr (requires { request->group(); }) name = request->group().name();
    if (!CheckName("name", name).ok()) name.clear();
    const UnaryCall call(method, context, metrics_, gate_, std::move(name));
    if (call.is_refused()) return call.reactor();
    catalog_->Run(
        call.visit().caller,
        [function, request, response](const CatalogCall& catalog) {
          return function(catalog, *request, response);
        },
        [call](const Status& status) { call.Finish(status); });
    return call.reactor();
  }

 private:
  CatalogService* const catalog_;
  Metrics* const metrics_;
  AccessGate* const gate_;
};

class CatalogGrpc final : public CatalogRpcs<v1::CatalogService> {
 public:
  using CatalogRpcs::CatalogRpcs;

  CARILLON_CATALOG_RPC(CreateView)
  CARILLON_CATALOG_RPC(ListViews)
  CARILLON_CATALOG_RPC(GetView)
  CARILLON_CATALOG_RPC(RemoveView)
  CARILLON_CATALOG_RPC(CreateHook)
  CARILLON_CATALOG_RPC(ListHooks)
  CARILLON_CATALOG_RPC(GetHook)
  CARILLON_CATALOG_RPC(ReplayHook)
  CARILLON_CATALOG_RPC(RemoveHook)
  CARILLON_CATALOG_RPC(CreateGroup)
  CARILLON_CATALOG_RPC(ListGroups)
  CARILLON_CATALOG_RPC(GetGroup)
  CARILLON_CATALOG_RPC(ResetGroup)
  CARILLON_CATALOG_RPC(RemoveGroup)
  CARILLON_CATALOG_RPC(OpenExport)
  CARILLON_CATALOG_RPC(CreateAlert)
  CARILLON_CATALOG_RPC(ListAlerts)
  CARILLON_CATALOG_RPC(GetAlert)
  CARILLON_CATALOG_RPC(TestAlert)
  CARILLON_CATALOG_RPC(RemoveAlert)
  CARILLON_CATALOG_RPC(SaveItem)
  CARILLON_CATALOG_RPC(ListSavedItems)
  CARILLON_CATALOG_RPC(GetSavedItem)
  CARILLON_CATALOG_RPC(RemoveSavedItem)
  CARILLON_CATALOG_RPC(ListDictionaries)
  CARILLON_CATALOG_RPC(ReplaceDictionaries)
  CARILLON_CATALOG_RPC(RemoveDictionaries)
  CARILLON_CATALOG_RPC(ReportCopy)
  CARILLON_CATALOG_RPC(ListCopies)
  CARILLON_CATALOG_RPC(RemoveCopy)
  CARILLON_CATALOG_RPC(GetBucketRemoval)
};

class JobGrpc final : public CatalogRpcs<v1::JobService> {
 public:
  using CatalogRpcs::CatalogRpcs;

  CARILLON_CATALOG_RPC(StartDeletion)
  CARILLON_CATALOG_RPC(StartBucketRemoval)
  CARILLON_CATALOG_RPC(ListJobs)
  CARILLON_CATALOG_RPC(GetJob)
};

#undef CARILLON_CATALOG_RPC

}  // namespace

std::unique_ptr<grpc::Service> MakeCatalogGrpc(CatalogService* catalog, Metrics* metrics,
                                               AccessGate* gate) {
  return std::make_unique<CatalogGrpc>(catalog, metrics, gate);
}

std::unique_ptr<grpc::Service> MakeJobGrpc(CatalogService* catalog, Metrics* metrics,
                                           AccessGate* gate) {
  return std::make_unique<JobGrpc>(catalog, metrics, gate);
}

}  // namespace carillon
