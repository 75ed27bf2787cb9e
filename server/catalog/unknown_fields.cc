#include "server/catalog/unknown_fields.h"

#include <chrono>
#include <cstdint>

#include "base/model/warning_kind.h"
#include "server/catalog/alerts.h"

namespace carillon {

std::vector<std::string> FindUnknownFields(const CatalogCall& call, const std::string& select) {
  constexpr auto kMaxWait = std::chrono::seconds(2);  // a client's attempt lasts 10 s
  std::vector<std::string> warnings;
  if (!call.run_query) return warnings;
  const Clock& clock = call.store()->clock();
  for (const std::uint64_t since : {std::uint64_t{0}, call.store()->NowSeconds() - 60}) {
    QueryCaller caller = QueryCallerOf(call);
    caller.since = since;
    warnings.clear();
    caller.name_rules = {.on_warning = [&](const std::string& one) { warnings.push_back(one); }};
    caller.is_cancelled = [&clock, end = clock.Now() + kMaxWait] { return clock.Now() >= end; };
    const StatusOr<QueryRows> rows = call.run_query(select, {}, caller);
    if (!rows.ok()) continue;
    for (const std::string& warning : rows->warnings) {
      if (KindOfWarning(warning) != WarningKind::kFieldNotFound) continue;
      warnings.push_back(warning + (since == 0 ? "" : " (only the last minute was read)"));
    }
    break;
  }
  return warnings;
}

}  // namespace carillon
