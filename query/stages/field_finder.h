#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "query/result/partial.h"

namespace carillon::sql {

struct Sources;  // stages.h

// Whether the events of a table have a value for a field. A null is no value. The last three are in
// the order of falling certainty.
enum class Presence : std::uint8_t {
  kPresent,
  kAbsent,      // from all stored events
  kNotInRange,  // absent from the events that the statement reads; others may have the field
  kUnknown,     // the newest events lack the field, and the others were not read
};

// Finds out which tables of a statement have a field, since a bucket has no list of fields. The
// newest events can show that a field exists. Only a scan shows that it is absent. Errors are those
// of Sources::read. One caller at a time.
class FieldFinder {
 public:
  static constexpr std::size_t kSampleEvents = 1000;
  static constexpr int kMaxScans = 100;  // further fields are kUnknown

  // A bucket, and the types of its events that count; none: all types.
  using Events = std::pair<std::string, std::vector<std::string>>;

  // `sources` must outlive this object.
  explicit FieldFinder(const Sources* sources) : sources_(sources) {}

  // Whether one of the newest kSampleEvents has the field. Reads them once for all fields.
  StatusOr<bool> IsInNewest(const Events& table, const FieldPath& path);

  // If the newest events lack the field, scans for it until the first match: all of a table of up
  // to kMaxLookupEvents, and otherwise the times and chunks that `range` selects. `range` returns a
  // finalized query over the table.
  StatusOr<Presence> Find(const Events& table, const std::function<Query()>& range,
                          const FieldPath& path);

 private:
  StatusOr<Result> Read(Query query) const;
  StatusOr<bool> ScanFor(const Query& range, const FieldPath& path);

  const Sources* const sources_;
  std::map<Events, Result> samples_;
  int scans_ = 0;
};

}  // namespace carillon::sql
