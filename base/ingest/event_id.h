#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/ingest/json_document.h"

// What makes an event the repeat of another, on a node and on a collector. Pure. Threads: any.
namespace carillon {

// The id of an event in Carillon's own format: a string, or the digits of a number. Empty: it has
// none. The result may lie in `scratch`. Cost: one pass over the members.
std::string_view IdOfEvent(JsonValue event, std::string* scratch);

// False only if no event of `body` has an id. Cost: two searches of the text, which is not parsed.
bool MayHaveIds(std::string_view body);

// `id` with a hash of `scope`, in `out`: an id that is unique within that alone. In Carillon's own
// format the scope is the event's line, because different events often share an id, such as the
// number of their order.
std::string_view ScopedId(std::string_view id, std::string_view scope, std::string* out);

// Makes the ids by which the events of one request in Carillon's own format are checked for
// repeats. A request is not its own repeat: its equal events get different ids, by their order. One
// caller at a time. Memory: about 40 bytes an event.
class IdsOfRequest {
 public:
  // Of the next event, which has a time of its own. Valid until the next call.
  std::string_view Next(std::string_view id, std::string_view line);

 private:
  std::unordered_map<std::uint64_t, std::uint32_t> counts_;  // by the hash of the id
  std::string id_;
};

// Events that have an id, but no time of their own, are never repeats: three clicks on one button
// are such events. A sender that relies on their ids gets this warning.
std::string WarningOfUncheckedIds(std::size_t events);

}  // namespace carillon
