#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "carillon/v1/catalog.pb.h"
#include "client/client.h"

namespace carillon {

class AdminCalls;

// Views, hooks, consumer groups, and exports. The node checks every request; catalog.proto has the
// meaning and the errors of each call.
//
// Calls are retried as ClientOptions says. If a response is lost, the retry of a creation gets
// ALREADY_EXISTS, and that of a removal NOT_FOUND.
//
// UNIMPLEMENTED: the node is older than 0.3.0. FindView, FindGroup, and OpenExport then read the
// stored definition themselves, so that running consumers can restart during an upgrade.
// Threads: any, at once.
class Catalog {
 public:
  // As Client::Connect.
  static StatusOr<std::unique_ptr<Catalog>> Connect(ClientOptions options);
  ~Catalog();

  StatusOr<v1::View> CreateView(const v1::CreateViewRequest& request);
  // `bucket`: empty for the views of all buckets.
  StatusOr<std::vector<v1::View>> ListViews(const std::string& bucket = {});
  // From an older node, the view has only `name`, `sql`, and `since`.
  StatusOr<v1::View> FindView(const std::string& name);
  // With `kept`.
  StatusOr<v1::View> ViewStatus(const std::string& name);
  Status RemoveView(const std::string& name);

  StatusOr<v1::Hook> CreateHook(const v1::CreateHookRequest& request);
  StatusOr<std::vector<v1::Hook>> ListHooks(bool with_status);
  Status ReplayHook(const std::string& name, const EpochRange& range);
  Status RemoveHook(const std::string& name);

  StatusOr<v1::Group> CreateGroup(const v1::CreateGroupRequest& request);
  // With their status.
  StatusOr<std::vector<v1::Group>> ListGroups();
  // feed/groups/group_message.h makes a Group of it.
  StatusOr<v1::Group> FindGroup(const std::string& name);
  // With `status` and `lag`.
  StatusOr<v1::Group> GroupStatus(const std::string& name);
  Status ResetGroup(const std::string& name, Epoch to);
  Status RemoveGroup(const std::string& name);
  // `range` is done when FindGroup returns no ranges. An older node serves only an export that
  // exists already, and takes no range.
  StatusOr<v1::OpenExportResponse> OpenExport(const v1::Group& group,
                                              const std::optional<EpochRange>& range);

  // `bucket`: empty for the dictionaries of all buckets.
  StatusOr<v1::ListDictionariesResponse> ListDictionaries(const std::string& bucket);
  StatusOr<v1::ReplaceDictionariesResponse> ReplaceDictionaries(
      const v1::ReplaceDictionariesRequest& request);
  StatusOr<v1::RemoveDictionariesResponse> RemoveDictionaries(
      const v1::RemoveDictionariesRequest& request);

  // Replications and backups. A service reports more often than its `max_lag_seconds`.
  Status ReportCopy(const v1::Copy& copy);
  // `bucket`: empty for all copies.
  StatusOr<std::vector<v1::Copy>> ListCopies(const std::string& bucket = {});
  Status RemoveCopy(const std::string& name);
  StatusOr<v1::GetBucketRemovalResponse> GetBucketRemoval(const std::string& bucket);

 private:
  Catalog(ClientOptions options, std::unique_ptr<AdminCalls> calls);

  template <typename Response, typename Request>
  StatusOr<Response> Ask(const char* method, const Request& request);

  const ClientOptions options_;
  const std::unique_ptr<AdminCalls> calls_;
};

}  // namespace carillon
