#include "tools/carillon/second_list.h"

namespace carillon {

Status ForEachSecond(Client* client, ListQuery query,
                     const std::function<Status(const Second&)>& visit) {
  while (true) {
    ASSIGN_OR_RETURN(const SecondsPage page, client->ListSeconds(query));
    for (const Second& second : page.seconds) RETURN_IF_ERROR(visit(second));
    if (!page.next_from || *page.next_from <= query.range.first) return OkStatus();
    query.range.first = *page.next_from;
  }
}

}  // namespace carillon
