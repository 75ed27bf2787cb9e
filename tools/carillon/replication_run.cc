#include "tools/carillon/replication_run.h"

#include <fmt/ranges.h>

#include "client/admin/catalog.h"

namespace carillon {

Status ReplicationRun::Run(const std::function<StatusOr<bool>(ReplicationLink*)>& work) const {
  LinkOptions named = options;
  named.source_name = fmt::to_string(fmt::join(source.endpoints, ","));
  for (bool goes_on = true; goes_on;) {
    ASSIGN_OR_RETURN(const auto from, Client::Connect(source));
    ASSIGN_OR_RETURN(const auto from_catalog, Catalog::Connect(source));
    ASSIGN_OR_RETURN(const auto to, Client::Connect(target));
    ASSIGN_OR_RETURN(const auto to_catalog, Catalog::Connect(target));
    ReplicationLink link(environment, named, from.get(), from_catalog.get(), to.get(),
                         to_catalog.get());
    ASSIGN_OR_RETURN(goes_on, work(&link));
  }
  return OkStatus();
}

}  // namespace carillon
