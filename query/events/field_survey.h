#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace carillon {

// Returns `name`, quoted if SQL needs the quotes to read it unchanged.
std::string NameInSql(std::string_view name);
// Converts a name so that SQL needs no quotes for it, where that is possible: "userId" becomes
// userid, and tuning.wallclock becomes tuning_wallclock. In PostgreSQL, the tables of event types
// and their columns have such names.
std::string PlainName(std::string_view name);

// The type of one value of a field. The numbers are part of the format of partial results.
enum FieldType : std::uint8_t {
  kNullField,
  kBooleanField,
  kIntegerField,
  kLargeIntegerField,  // beyond 64 bits with a sign
  kWholeFloatField,    // an integer of 64 bits that is written as 10.0 or 1e3
  kFloatField,         // any other number
  kDateField,          // this and the next two: a string that spells a time
  kLocalTimeField,
  kInstantField,
  kStringField,
  kArrayField,
  kObjectField,  // without members, or nested too deeply
};
// As the SQL aggregate field_types names them.
inline constexpr auto kFieldTypeNames = std::to_array<std::string_view>(
    {"null", "boolean", "integer", "large_integer", "whole_float", "float", "date", "timestamp",
     "timestamptz", "string", "array", "object"});
// In a result of field_types, this name stands for the fields beyond its limits.
inline constexpr std::string_view kOmittedFields = "*";
using TypeCounts = std::array<std::uint64_t, kFieldTypeNames.size()>;  // by FieldType

FieldType FieldTypeOfJson(std::string_view json);
FieldType FieldTypeOfFloat(double number);
FieldType FieldTypeOfString(std::string_view unescaped);

// Collects the fields that occur in events, and their types. Pure. One caller at a time.
class FieldSurvey {
 public:
  struct Field {
    std::set<std::string> kinds;     // "text", "number", "boolean", "list", "null"
    std::size_t events = 0;          // that have it
    bool has_fraction = false;       // a number that is not written as an integer
    bool has_large_integer = false;  // beyond 64 bits with a sign
    // The next four flags record what the field's string values spell. This one: a date alone.
    bool has_date = false;
    bool has_local_time = false;  // a date and a time of day, without a zone
    bool has_instant = false;     // the same with a zone
    bool has_other_text = false;
    std::string example;  // the first value, as JSON, cut to kMaxExample
    TypeCounts counts = {};

    // Notes `count` values of a type in all members but `example`.
    void Note(FieldType type, std::uint64_t count);
  };
  static constexpr std::size_t kMaxFields = 2000;  // beyond it, new ones are not noted
  static constexpr std::size_t kMaxExample = 40;   // bytes

  // Notes the fields of one event. An event that is not a valid JSON object is counted too, and the
  // fields before its syntax error are noted.
  void Add(std::string_view event);
  // Notes all fields in a result of the SQL aggregate field_types, without examples, and without
  // counting events(). False: the result omits fields, or is malformed.
  bool AddFieldTypes(std::string_view json);

  std::size_t events() const { return events_; }
  // The fields found so far. The map's key is the field's path, quoted where SQL needs it: `page`,
  // `tuning.wallclock`, `"userId"`.
  const std::map<std::string, Field>& fields() const { return fields_; }

 private:
  std::size_t events_ = 0;
  std::map<std::string, Field> fields_;
};

}  // namespace carillon
