#include "feed/services/cluster/pages.h"

namespace carillon {

Status ForEachSecond(Client* client, ListQuery query,
                     const std::function<Status(const Second&)>& visit) {
  const auto visit_all = [&](const SecondsPage& page) -> StatusOr<bool> {
    for (const Second& second : page.seconds) RETURN_IF_ERROR(visit(second));
    return false;
  };
  return AnyPage(client, std::move(query), visit_all).status();
}

StatusOr<bool> AnyPage(Client* client, ListQuery query,
                       const std::function<StatusOr<bool>(const SecondsPage&)>& matches) {
  while (true) {
    ASSIGN_OR_RETURN(const SecondsPage page, client->ListSeconds(query));
    ASSIGN_OR_RETURN(const bool is_found, matches(page));
    const Epoch next = page.next_from.value_or(query.range.limit);
    if (is_found || next <= query.range.first || next >= query.range.limit) return is_found;
    query.range.first = next;
  }
}

StatusOr<HoursPage> ListAllHours(Client* client, const std::string& bucket, EpochRange range) {
  HoursPage all;
  while (range.first < range.limit && !all.partial) {
    ASSIGN_OR_RETURN(HoursPage page, client->ListHours(bucket, range));
    all.tokens.merge(page.tokens);
    all.partial = page.partial;
    range.first = page.next_from.value_or(range.limit);
  }
  return all;
}

}  // namespace carillon
