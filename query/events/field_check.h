#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "query/events/field_survey.h"
#include "query/plan/query.h"

// Finds the fields of a query that no event has, and the names that may have been meant. Pure.
namespace carillon::sql {

// Returns a hash of `path` that identifies the field in Warnings::missing_fields. These ids are
// stored with partial results, so the hash function must never change.
std::uint32_t FieldIdOf(const FieldPath& path);

// The fields of events that a query reads.
std::vector<FieldPath> FieldsOf(const Query& source);

// Looks for fields in events, until it has found them all. One caller at a time.
class FieldCheck {
 public:
  // `missing`: the fields of `source` that were not found so far. `source` outlives this.
  FieldCheck(const Query* source, std::vector<FieldPath> missing);

  // Looks for the missing fields in the events of `ndjson`. `absent`: the ids (FieldIdOf) of fields
  // that the caller knows to be absent from these events. It can save a second scan.
  void Add(ByteSpan ndjson, const std::vector<std::uint32_t>& absent = {});
  // Looks for the missing fields in events of a type that the query's table lacks. The warnings
  // then name that type.
  void AddOtherType(const std::string& type, ByteSpan ndjson);

  bool has_events() const { return survey_.events() > 0; }
  // Whether the search can stop, because each field of the query was found in some event. Of the
  // fields in one coalesce, finding one is enough.
  bool is_done() const { return missing_.empty(); }
  // Returns a warning for each field of the query that no event had, unless another field in the
  // same coalesce was found. `is_filtered`: the caller has skipped chunks because of their keys.
  std::vector<std::string> Texts(bool is_filtered) const;

 private:
  void DropAlternatives();
  void SurveyStrings(std::string_view event);
  std::string HintFor(const FieldPath& path) const;

  const Query* const source_;
  std::vector<FieldPath> missing_;
  FieldSurvey survey_;                             // fields in the first events of each chunk
  std::map<std::string, FieldSurvey> in_strings_;  // fields of JSON objects inside strings
  std::map<std::uint32_t, std::set<std::string>> other_types_;  // that have a field, by its id
};

}  // namespace carillon::sql
