#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/admin/accounts.h"
#include "client/admin/catalog.h"
#include "client/client.h"
#include "ring/state/cluster_state.h"

namespace carillon {

// A cluster, for replications, backups, and restores: its Client, and the calls that Client lacks.
// Errors are those of the RPCs. Threads: any, at once.
struct ClusterCalls {
  Client* client = nullptr;

  // As in Catalog.
  std::function<StatusOr<std::vector<v1::Copy>>(const std::string& bucket)> list_copies = {};
  std::function<Status(const v1::Copy&)> report_copy = {};
  std::function<StatusOr<v1::GetBucketRemovalResponse>(const std::string&)> get_bucket_removal = {};
  std::function<Status(const std::string& name)> find_view = {};
  std::function<Status(const v1::ReplaceDictionariesRequest&)> replace_dictionaries = {};

  // Only backups and restores need these.
  std::function<StatusOr<ClusterState>()> read_state = {};
  std::function<StatusOr<EncodedAccounts>()> export_accounts = {};
  std::function<Status(const EncodedAccounts&, bool merges)> import_accounts = {};
};

// The calls that a replication needs. Both pointers outlive the result.
inline ClusterCalls CallsOf(Client* client, Catalog* catalog) {
  return {.client = client,
          .list_copies = [=](const auto& bucket) { return catalog->ListCopies(bucket); },
          .report_copy = [=](const auto& copy) { return catalog->ReportCopy(copy); },
          .get_bucket_removal = [=](const auto& name) { return catalog->GetBucketRemoval(name); },
          .find_view = [=](const auto& name) { return catalog->FindView(name).status(); },
          .replace_dictionaries =
              [=](const auto& request) { return catalog->ReplaceDictionaries(request).status(); }};
}

}  // namespace carillon
