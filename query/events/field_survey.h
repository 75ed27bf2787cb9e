#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace carillon {

// A name with quotes if SQL would read another name without them.
std::string NameInSql(std::string_view name);
// A name that needs no quotes where that is possible: "userId" and tuning.wallclock become userid
// and tuning_wallclock. Tables of event types and their columns in PostgreSQL have such names.
std::string PlainName(std::string_view name);

// Which fields events have, and of which kinds. Pure. One caller at a time.
class FieldSurvey {
 public:
  struct Field {
    std::set<std::string> kinds;     // "text", "number", "boolean", "list", "null"
    std::size_t events = 0;          // that have it
    bool has_fraction = false;       // a number that is not written as an integer
    bool has_large_integer = false;  // beyond 64 bits with a sign
    // What its strings spell.
    bool has_date = false;
    bool has_local_time = false;  // a date and a time of day, without a zone
    bool has_instant = false;     // the same with a zone
    bool has_other_text = false;
    std::string example;  // the first one, as JSON, cut
  };
  static constexpr std::size_t kMaxFields = 2000;  // beyond it, new ones are not noted
  static constexpr std::size_t kMaxExample = 40;   // bytes

  // What is no JSON object counts, and has only the fields before its fault.
  void Add(std::string_view event);

  std::size_t events() const { return events_; }
  // By their paths in SQL: `page`, `tuning.wallclock`, "userId".
  const std::map<std::string, Field>& fields() const { return fields_; }

 private:
  std::size_t events_ = 0;
  std::map<std::string, Field> fields_;
};

}  // namespace carillon
