#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "collector/formats/time_reader.h"

// Detects the format of an input file from its first bytes. Pure.
namespace carillon {

enum class InputFormat { kAuto, kNdjson, kJson, kCsv, kClf, kLines };

// Parses "auto", "ndjson", "json", "csv", "clf", or "lines". INVALID_ARGUMENT: anything else.
StatusOr<InputFormat> ParseInputFormat(std::string_view text);

// Detects the format of an input from its `beginning`. `whole`: no more bytes will be examined. One
// object per line is kNdjson. An array of objects, or an object over several lines, is kJson. A
// header with matching rows is kCsv, an access log is kClf, and any other text is kLines. Text that
// has JSON only after other lines counts as JSON, unless log lines with a timestamp outnumber the
// JSON lines. nullopt: more bytes are needed.
std::optional<InputFormat> DetectFormat(std::string_view beginning, bool whole,
                                        const TimeFormat& time_format = {});

// The first thousand lines of `text` that are not blank, without their ends.
std::vector<std::string_view> SampleLines(std::string_view text);

// Returns the character that ends the lines of a file: '\n', or '\r' if the file uses only carriage
// returns.
char FindLineEnd(std::string_view beginning);

}  // namespace carillon
