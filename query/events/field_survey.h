#pragma once

#include <cstddef>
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
  };
  static constexpr std::size_t kMaxFields = 2000;  // beyond it, new ones are not noted
  static constexpr std::size_t kMaxExample = 40;   // bytes

  // Notes the fields of one event. An event that is not a valid JSON object is counted too, and the
  // fields before its syntax error are noted.
  void Add(std::string_view event);

  std::size_t events() const { return events_; }
  // The fields found so far. The map's key is the field's path, quoted where SQL needs it: `page`,
  // `tuning.wallclock`, `"userId"`.
  const std::map<std::string, Field>& fields() const { return fields_; }

 private:
  std::size_t events_ = 0;
  std::map<std::string, Field> fields_;
};

}  // namespace carillon
