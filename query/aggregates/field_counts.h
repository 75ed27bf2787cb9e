#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/coding.h"
#include "query/events/field_survey.h"

namespace carillon::sql {

class JsonScanner;  // query/values/json_scanner.h

// The state of the aggregate field_types: how many values of each type each field has. An object
// with members is no field, but its members are.
//
// Beyond the limits, it keeps the least nested fields, and among those the first by name. So the
// result does not depend on the order of the events, and the counts that it keeps are exact.
// Pure; one caller at a time. Encoding: docs/FORMATS.md, "Partial results".
class FieldCounts {
 public:
  static constexpr std::size_t kMaxFields = 10'000;
  static constexpr std::size_t kMaxMembers = 2'000;  // of one object, such as a map of ids
  static constexpr std::size_t kMaxPathBytes = 1'000;

  // Counts the fields of a JSON object, up to its first syntax error.
  void Add(std::string_view object);
  // Requires: `path` has from 1 to 100 names.
  void Add(std::span<const std::string> path, const TypeCounts& counts);
  void Merge(const FieldCounts& other);

  // {"user.id":{"integer":3,"string":1}}, with the member kOmittedFields if a limit was reached.
  void AppendJson(std::string* out) const;

  void Encode(Bytes* out) const;
  void Decode(Decoder* decoder);  // adds what Encode wrote; malformed: the decoder fails
  std::size_t memory() const { return memory_; }

 private:
  struct Entry {
    TypeCounts counts = {};
    std::uint64_t last_event = 0;  // of repeated names, the first counts
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  bool AddMembers(const std::string& object, JsonScanner* json);
  void AddCounts(std::string_view object, std::string_view name, const TypeCounts& counts);
  // Null: the field is beyond the limits.
  Entry* FindOrAdd(std::string_view object, std::string_view name);

  // The key of an object is a byte with its depth, and its path with a dot after each name.
  std::map<std::string, Entries, std::less<>> objects_;
  std::size_t fields_ = 0;
  std::size_t memory_ = 0;
  std::uint64_t events_ = 0;
  bool has_omitted_ = false;
};

}  // namespace carillon::sql
