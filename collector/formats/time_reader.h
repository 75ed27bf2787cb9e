#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ingest/written_time.h"
#include "base/status.h"
#include "collector/formats/local_zone.h"

// Parses the timestamps in an input file into microseconds since 1970. Pure.
namespace carillon {

enum class TimeKind { kAuto, kUnix, kUnixMs, kUnixUs, kRfc3339, kClf, kExcel, kStrptime };

// The user's options for parsing the timestamps of a file.
struct TimeFormat {
  TimeKind kind = TimeKind::kAuto;
  std::string pattern;                            // of kStrptime
  std::optional<LocalZone> zone = std::nullopt;   // of times that name none; nullopt: UTC
  std::optional<DateOrder> order = std::nullopt;  // of dates such as 01/02/2026
  std::optional<int> year = std::nullopt;         // of the first time that names none
};

// Parses the name of a time format: "auto", "unix", "unix_ms", "rfc3339", "clf" (Common Log
// Format), "excel", or "strptime:PATTERN". INVALID_ARGUMENT: any other text, or a PATTERN with %I
// but no %p.
StatusOr<TimeFormat> ParseTimeFormat(std::string_view text);
// Parses "dmy", "mdy", or "ymd". INVALID_ARGUMENT: any other text.
StatusOr<DateOrder> ParseDateOrder(std::string_view text);

// The size of the date and time of day that `text` begins with; 0: none. The values may be invalid.
std::size_t SizeOfTime(const TimeFormat& format, std::string_view text);

// Parses times, and refuses a text that is only partly a time. Pass the times in file order: the
// order decides when the year changes, and which of a repeated daylight saving hour is meant.
//
// Threads: one caller at a time.
class TimeReader {
 public:
  explicit TimeReader(TimeFormat format);

  // Sets the time when the input file was last written, in seconds since 1970. A timestamp without
  // a year then gets the latest year that does not put its date more than a day after that time.
  // Without this call or TimeFormat::year, Read refuses such a timestamp.
  void set_written(std::int64_t seconds) { written_ = seconds; }

  // Infers the file's order of day, month, and year from `text`, one of its timestamps; call it
  // before Read. For example, 24/12/2026 shows that 01/02/2026 is the 1st of February.
  void Learn(std::string_view text);
  // Whether the order of day, month, and year in `text` depends on the file's other times.
  bool IsUnordered(std::string_view text) const;
  // Whether the date in `text` is still ambiguous, given the times passed to Learn.
  bool IsAmbiguous(std::string_view text) const;
  // Whether `text` is spelled like a time. A plain number counts only if, read as a timestamp, it
  // falls in the years 2000 to 2099.
  bool IsTime(std::string_view text) const;

  // Parses a time into microseconds since 1970. kAuto accepts the forms that ScanWholeTime knows,
  // and a Unix time whose magnitude shows its unit.
  // INVALID_ARGUMENT quotes the text: no time, an ambiguous one, or outside 0..kMaxEpoch seconds.
  StatusOr<std::int64_t> Read(std::string_view text);
  StatusOr<std::int64_t> ReadInteger(std::int64_t number);

  // Whether the last timestamp that was parsed had no time zone of its own.
  bool was_local() const { return was_local_; }
  // The date order that Learn has inferred, such as "day first"; empty if it is undecided.
  std::string_view learnt_order() const;
  // A sentence for each kind of guess that Read has made, with the option that avoids the guess.
  std::vector<std::string> Warnings() const;

 private:
  std::optional<WrittenTime> Scan(std::string_view text) const;
  StatusOr<std::int64_t> ReadNumber(std::string_view text);
  StatusOr<std::int64_t> Resolve(const WrittenTime& time, std::string_view text);
  unsigned Orders() const;
  int ChooseYear(const WrittenDate& date);
  StatusOr<std::int64_t> InNamedZone(std::int64_t shown, std::string_view name);
  std::int64_t InLocalZone(std::int64_t shown);

  const TimeFormat format_;
  std::optional<std::int64_t> written_;
  unsigned learnt_orders_;  // a bit for each DateOrder that fits all learnt times
  bool was_local_ = false;
  WrittenDate last_date_;                   // of the last time without a year
  std::optional<std::int64_t> last_local_;  // in seconds, of the last time without a zone
  bool descends_ = false;                   // the last step between those went back
  std::optional<int> guessed_year_;         // the first
  std::uint64_t unclear_hours_ = 0;
  std::uint64_t central_times_ = 0;
};

}  // namespace carillon
