#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "query/values/value.h"

namespace carillon::sql {

class JsonScanner;  // query/values/json_scanner.h

// Takes the text, number, true, false, or null that begins there. Texts with escapes become texts
// of `scratch`, others stay where they are. False: none of these begins there.
bool TakeScalar(JsonScanner* json, Scratch* scratch, Value* value);

// Where in an event a value stands: names of objects within each other, and numbers of lists, from
// 0. One that `folds` was written without quotes: it matches a name that differs only in case, and
// "a_b" also is b in a. Where an event has no value at these parts, they count as a DottedName.
struct FieldPath {
  std::vector<std::string> parts;
  bool folds = true;
  bool is_exact = false;  // written with ->, whose keys are never split or joined at dots

  bool is_dotted() const {
    return !is_exact && !parts.empty() &&
           (parts.size() > 1 || parts[0].find('.') != std::string::npos);
  }
  friend bool operator==(const FieldPath&, const FieldPath&) = default;
};

// Names are equal, but for the case of A to Z.
bool EqualFolded(std::string_view a, std::string_view b);
// An unquoted name is looked for within others at so many underscores, the first ones.
inline constexpr int kMaxSplits = 3;

// Reads the values of some fields out of events. One caller at a time.
//
// A name that stands in an event as it was written is taken; otherwise one that differs in case.
// Objects and arrays are returned in the normal style (query/values/json_text.h).
class EventReader {
 public:
  explicit EventReader(std::vector<FieldPath> paths);
  ~EventReader();
  EventReader(EventReader&&) noexcept;

  // `values`: one a path; null: it is not there. Their texts are those of `event`, or stay until
  // the next Read. `readable`: so many bytes from the event's begin may be looked at, all of it at
  // least; quicker with 64 more. False: it is no JSON object, and all values are null. What is
  // passed over is not checked.
  bool Read(std::string_view event, std::size_t readable, std::span<Value> values);

  // Whether an event that was read had the path with this index, even with the value null.
  bool HasMet(std::size_t path) const;

  // Two spellings of a name that was written without quotes stand in the events that were read: it
  // is not known which is meant. INVALID_ARGUMENT names both.
  Status Ambiguity() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace carillon::sql
