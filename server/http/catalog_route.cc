#include "server/http/catalog_route.h"

#include <memory>
#include <utility>

#include "server/catalog/alerts.h"
#include "server/catalog/catalog_service.h"
#include "server/catalog/copies.h"
#include "server/catalog/dictionaries.h"
#include "server/catalog/groups.h"
#include "server/catalog/hooks.h"
#include "server/catalog/jobs.h"
#include "server/catalog/saved_items.h"
#include "server/catalog/views.h"
#include "server/catalog/writers.h"
#include "server/http/anomalies_route.h"
#include "server/http/message_json.h"
#include "server/http/problem_json.h"
#include "server/http/query_string.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxDefinitionBodyBytes = std::size_t{256} << 10;

// The name comes from the path, and the other fields from the body. Lists take the parameter
// `bucket`, all that can report a status take `status`, and a request with a version takes
// `version`.
template <typename Request>
StatusOr<Request> ReadCatalogRequest(const HttpRequest& http, Epoch now) {
  Request request;
  constexpr bool kIsList = !requires {
    request.name();
  };
  constexpr bool kHasStatus = requires {
    request.status();
  };
  RETURN_IF_ERROR(ReadMessageJson(http.body, now, &request));
  ASSIGN_OR_RETURN(const QueryString query,
                   QueryString::Parse(http.query, {"bucket", "status", "version"}));
  if (const std::optional<std::string> text = query.Find("version")) {
    if constexpr (requires { request.version(); }) {
      ASSIGN_OR_RETURN(const std::uint64_t version, ParseDecimal("version", *text, UINT64_MAX));
      request.set_version(version);
    } else {
      return InvalidArgument("unknown parameter 'version'");
    }
  }
  if constexpr (kIsList) {
    ASSIGN_OR_RETURN(*request.mutable_bucket(), query.NonEmpty("bucket", ""));
  } else {
    if (query.Find("bucket")) return InvalidArgument("unknown parameter 'bucket'");
    if (!request.name().empty() && request.name() != http.parameter) {
      return InvalidArgument("the body names '{}', but the path '{}'", request.name(),
                             http.parameter);
    }
    RETURN_IF_ERROR(CheckName("name", http.parameter));
    request.set_name(http.parameter);
  }
  if constexpr (kHasStatus) {
    ASSIGN_OR_RETURN(const bool status, query.Flag("status"));
    request.set_status(status);
  } else if (query.Find("status")) {
    return InvalidArgument("unknown parameter 'status'");
  }
  return request;
}

// A response that only wraps one message is that message.
std::string CatalogResponseJson(const google::protobuf::Message& response) {
  const google::protobuf::Descriptor& type = *response.GetDescriptor();
  const bool is_wrapper = type.field_count() == 1 && !type.field(0)->is_repeated() &&
                          type.field(0)->message_type() != nullptr;
  return MessageJson(is_wrapper ? response.GetReflection()->GetMessage(response, type.field(0))
                                : response) +
         "\n";
}

template <typename Request, typename Response>
void ServeCatalog(Status (*function)(const CatalogCall&, const Request&, Response*), int success,
                  const RouteContext& context, const HttpRequest& http, Reply reply) {
  if (context.catalog == nullptr) return reply(Problem(Unimplemented("this node has no catalog")));
  StatusOr<Request> request =
      ReadCatalogRequest<Request>(http, Epoch(WallSeconds(context.clock->WallNow())));
  if (!request.ok()) return reply(Problem(request.status()));
  const auto response = std::make_shared<Response>();
  context.catalog->Run(
      http.visit.caller,
      [function, request = *std::move(request), response](const CatalogCall& call) {
        return function(call, request, response.get());
      },
      [success, response, reply = std::move(reply)](const Status& status) {
        if (!status.ok()) return reply(Problem(status));
        HttpResponse answer = TextResponse(kJsonType, CatalogResponseJson(*response));
        answer.status = success;
        reply(std::move(answer));
      });
}

template <auto kFunction, int kSuccess = 200>
void HandleCatalog(const RouteContext& context, HttpRequest request, Reply reply) {
  ServeCatalog(kFunction, kSuccess, context, request, std::move(reply));
}

HttpRoute RouteOfDefinition(std::string_view method, std::string_view path, std::string_view name,
                            RouteHandler handler, std::string_view action = {}) {
  return {.method = method,
          .path = path,
          .name = name,
          .max_body_bytes = method == "PUT" || method == "POST" ? kMaxDefinitionBodyBytes : 0,
          .handler = handler,
          .about = RouteObject::kBucketOfPath,
          .action = action};
}

}  // namespace

std::vector<HttpRoute> CatalogRoutes() {
  constexpr int kCreated = 201;
  return {
      {"GET", "/v1/views", "views", 0, HandleCatalog<ListViews>},
      RouteOfDefinition("GET", "/v1/views/", "view", HandleCatalog<GetView>),
      RouteOfDefinition("PUT", "/v1/views/", "put_view", HandleCatalog<CreateView, kCreated>),
      RouteOfDefinition("DELETE", "/v1/views/", "delete_view", HandleCatalog<RemoveView>),
      {"GET", "/v1/hooks", "hooks", 0, HandleCatalog<ListHooks>},
      RouteOfDefinition("GET", "/v1/hooks/", "hook", HandleCatalog<GetHook>),
      RouteOfDefinition("PUT", "/v1/hooks/", "put_hook", HandleCatalog<CreateHook, kCreated>),
      RouteOfDefinition("POST", "/v1/hooks/", "replay_hook", HandleCatalog<ReplayHook>, "/replay"),
      RouteOfDefinition("DELETE", "/v1/hooks/", "delete_hook", HandleCatalog<RemoveHook>),
      {"GET", "/v1/groups", "groups", 0, HandleCatalog<ListGroups>},
      RouteOfDefinition("GET", "/v1/groups/", "group", HandleCatalog<GetGroup>),
      RouteOfDefinition("PUT", "/v1/groups/", "put_group", HandleCatalog<CreateGroup, kCreated>),
      RouteOfDefinition("POST", "/v1/groups/", "reset_group", HandleCatalog<ResetGroup>, "/reset"),
      RouteOfDefinition("DELETE", "/v1/groups/", "delete_group", HandleCatalog<RemoveGroup>),
      {"GET", "/v1/alerts", "alerts", 0, HandleCatalog<ListAlerts>},
      RouteOfDefinition("GET", "/v1/alerts/", "alert", HandleCatalog<GetAlert>),
      RouteOfDefinition("PUT", "/v1/alerts/", "put_alert", HandleCatalog<CreateAlert, kCreated>),
      RouteOfDefinition("POST", "/v1/alerts/", "test_alert", HandleCatalog<TestAlert>, "/test"),
      RouteOfDefinition("POST", "/v1/alerts/", "mute_alert", HandleCatalog<MuteAlert>, "/mute"),
      RouteOfDefinition("DELETE", "/v1/alerts/", "delete_alert", HandleCatalog<RemoveAlert>),
      {"POST", "/v1/anomalies", "anomalies", kMaxDefinitionBodyBytes, HandleAnomalies,
       RouteKind::kQuestion},
      {"GET", "/v1/saved", "saved_items", 0, HandleCatalog<ListSavedItems>},
      RouteOfDefinition("GET", "/v1/saved/", "saved_item", HandleCatalog<GetSavedItem>),
      RouteOfDefinition("PUT", "/v1/saved/", "put_saved_item", HandleCatalog<SaveItem>),
      RouteOfDefinition("DELETE", "/v1/saved/", "delete_saved_item",
                        HandleCatalog<RemoveSavedItem>),
      RouteOfDefinition("POST", "/v1/buckets/", "start_deletion", HandleCatalog<StartDeletion>,
                        "/delete"),
      RouteOfDefinition("POST", "/v1/buckets/", "start_bucket_removal",
                        HandleCatalog<StartBucketRemoval>, "/remove"),
      {"GET", "/v1/jobs", "jobs", 0, HandleCatalog<ListJobs>},
      RouteOfDefinition("GET", "/v1/jobs/", "job", HandleCatalog<GetJob>),
      {"GET", "/v1/dictionaries", "dictionaries", 0, HandleCatalog<ListDictionaries>},
      RouteOfDefinition("POST", "/v1/dictionaries/", "replace_dictionaries",
                        HandleCatalog<ReplaceDictionaries>, "/replace"),
      RouteOfDefinition("POST", "/v1/dictionaries/", "remove_dictionaries",
                        HandleCatalog<RemoveDictionaries>, "/remove"),
      {"GET", "/v1/writers", "writers", 0, HandleCatalog<ListWriters>},
      {"GET", "/v1/copies", "copies", 0, HandleCatalog<ListCopies>},
      RouteOfDefinition("DELETE", "/v1/copies/", "delete_copy", HandleCatalog<RemoveCopy>),
  };
}

}  // namespace carillon
