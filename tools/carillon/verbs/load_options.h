#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/carillon/command.h"
#include "tools/load/input_reader.h"

namespace carillon {

// What `carillon load` was asked for, as it was written.
struct LoadOptions {
  std::vector<std::string> files;
  std::string input = "auto";
  std::optional<std::string> time_field;
  std::optional<std::string> time_format;
  std::string date_order;  // empty: as the file shows
  std::optional<std::uint64_t> year;
  std::optional<std::string> pattern;
  std::string records;
  std::string decimal;   // empty: as the file shows
  std::string strings;   // names of columns, with commas between them
  std::string zone;      // empty: UTC
  std::string time;      // constant, or "now"
  std::string shift_to;  // empty, or "now"
  std::string source;    // empty: each input's own name
  std::optional<std::string> type_field;
  std::optional<std::string> type;
  std::optional<std::string> subtype_field;
  std::optional<std::string> subtype;
  std::string dc = "1";
  std::string cell = "cell0";
  std::string reject;
  std::string dictionaries = "on";
  bool strict = false;
  bool dry_run = false;
  std::uint64_t max_future = 300;
  bool has_timeout = false;  // --timeout was given, and so limits the wait of a pipe too

  bool shifts() const { return !shift_to.empty(); }
};

// The same, understood.
struct LoadPlan {
  InputFormat format = InputFormat::kAuto;
  FieldChoices fields;
  bool same_times = true;  // a later load files the same events under the same seconds
};

// INVALID_ARGUMENT: options that contradict each other, or are not what they should be.
StatusOr<LoadPlan> MakePlan(const LoadOptions& options, Epoch now);

void AddLoadOptions(Command* verb, LoadOptions* options);

}  // namespace carillon
