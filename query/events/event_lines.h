#pragma once

#include <memory>
#include <string_view>

#include "base/bytes.h"
#include "query/events/event_filter.h"

namespace carillon {

// What a reader gets of the events of a chunk. Threads: one caller at a time.
struct EventLines {
  std::shared_ptr<const EventFilter> where = {};  // null: all of them
  // Each as {"epoch":1428415043,"key":"1428415043:1:cell0:WEB::chunk0","event":{...}}. What is no
  // object comes as a text.
  bool with_key = false;

  bool changes_nothing() const { return where == nullptr && !with_key; }
  // `key`: of the chunk. INVALID_ARGUMENT: a name of `where` means two fields.
  StatusOr<Bytes> Of(std::string_view key, Bytes events) const;
};

}  // namespace carillon
