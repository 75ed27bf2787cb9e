#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "query/values/value.h"

// Times and intervals as SQL spells them. Pure.
namespace carillon::sql {

struct TimeUnitName {
  std::string_view name;       // in the singular
  std::string_view spellings;  // all of them, each between spaces
  std::int64_t micros = 0;     // the unit's length is either `micros` or `months`
  std::int32_t months = 0;
};
// Finds a time unit by any of its spellings, such as "hours", "HR", or "h". nullptr: no unit has
// this spelling.
const TimeUnitName* FindUnit(std::string_view spelling);

// Parses an interval such as "1 hour", "-2 days 03:30", "1 12:00:00", "5m", or "1.5 months".
// nullopt: the text is not an interval.
std::optional<Value> ParseInterval(std::string_view text);
// Returns the interval of `months` plus `micros` microseconds. A fraction of a month is converted
// at 30 days a month. Null: the interval is too long to represent.
Value IntervalOf(double months, double micros);

// Returns the last microsecond of the year 9999 for "infinity", and the first of the year 1 for
// "-infinity". nullopt: any other text.
std::optional<std::int64_t> TimeOfInfinity(std::string_view text);
// Parses "2026-12-24 10:00", "20261224", "1766544000", "epoch", or "infinity". nullopt: another
// form, a Unix time before 1973 other than 0, or digits that look like a date with a time of day.
std::optional<Value> ParseTime(std::string_view text);
// Returns the zone name in a time such as "2026-12-24 10:00 Europe/Berlin"; empty: there is none.
// Only names with a slash count, because PostgreSQL reads an abbreviation such as CET as a fixed
// offset, and the time zone database does not.
std::string_view ZoneNameOf(std::string_view time);
// Strips the zone from a time: "2026-12-24 10:00+02" gives "2026-12-24 10:00". It is used for casts
// to a date or to a timestamp without time zone, which ignore the zone.
std::string_view WithoutZone(std::string_view time);

// Compares two values for sorting, like Order (value.h), except that two strings that both parse as
// times are compared as times.
int OrderAsTimes(const Value& a, const Value& b);

// Reads a time by a template of PostgreSQL's to_date. Null: the text does not fit, or the template
// has other patterns than YYYY, YY, MM, Mon, Month, DD, HH24, MI, and SS.
Value ParseByTemplate(std::string_view text, std::string_view pattern);

// These compute SQL's EXTRACT(field FROM ...), for a field such as "year" or "isodow". A unit must
// be in the singular ("hour", not "hours"). Null: no such field.
Value FieldOfTime(std::string_view field, std::int64_t time);
Value FieldOfInterval(std::string_view field, const Value& interval);

// Appends `time` by a template of PostgreSQL's to_char. False: the template has a pattern that is
// not implemented, or is one for numbers.
bool AppendByTemplate(std::int64_t time, std::string_view pattern, std::string* out);

}  // namespace carillon::sql
