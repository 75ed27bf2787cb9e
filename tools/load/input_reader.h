#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_key.h"
#include "base/status.h"
#include "tools/load/event_parser.h"
#include "tools/load/input_plan.h"

namespace carillon {

// One event, or what is wrong with it. Valid until the next call of Next.
struct InputEvent {
  std::string_view text;    // one line of JSON, to be stored
  std::string_view source;  // as the input has it
  std::uint64_t line = 0;
  std::uint64_t record = 0;  // its place in the input, from 0; bad ones count
  EventPlace place;
  Status problem;           // not OK: `text` and `place` mean nothing
  bool may_be_day = false;  // its time was taken as seconds, and looks like days since 1900
};

inline constexpr std::size_t kSampleBytes = 1 << 20;

// The events of one file, one after the other. Memory: a few times the largest event.
//
// A line of `export --with-key` gives its inner event, in the place that the key names, unless the
// user has said where to find the time, the type, or the subtype.
//
// Threads: one caller at a time.
class InputReader {
 public:
  // Reads the first kSampleBytes, or what a pipe delivers without a pause, and makes the plan from
  // them. Errors are the source's.
  static StatusOr<std::unique_ptr<InputReader>> Open(std::unique_ptr<ByteSource> source,
                                                     InputFormat format,
                                                     const FieldChoices& choices,
                                                     const FileAge& age = {});

  // The next event; nullopt at the end. An error is the source's.
  StatusOr<std::optional<InputEvent>> Next();

  // For a pipe, whose lines are written as they are read: `now` decides the year of the following
  // times that have none, and `time` replaces FieldChoices::time. A ReadHook may call it.
  void SetPresent(Epoch now, std::optional<Epoch> time);

  const InputPlan& plan() const { return plan_; }
  const std::string& head() const { return head_; }  // as InputIdentities needs it
  // A sentence for each guess so far that the user should check.
  std::vector<std::string> Warnings() const;
  // How far the file has been read, in its own bytes.
  std::uint64_t position() const { return records_->position(); }

 private:
  InputReader(std::unique_ptr<RecordReader> records, InputPlan plan);
  InputEvent Understand(const Record& record);
  bool MayBeSpreadsheetDay(Epoch epoch);
  bool ReadKeyedLine(InputEvent* event);

  const std::unique_ptr<RecordReader> records_;
  const InputPlan plan_;
  EventParser parser_;
  std::optional<EventParser> keyed_parser_;  // nullopt: lines with keys are events like others
  ChunkKey key_;                             // of the last such line
  std::string key_text_;
  std::string head_;
  std::uint64_t records_read_ = 0;
  bool counts_from_1970_ = false;  // a time has shown that the file has small numbers of seconds
  bool may_have_days_ = false;
  bool has_own_date_ = false;  // it is a file in an archive
};

}  // namespace carillon
