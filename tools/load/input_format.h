#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "collector/formats/time_reader.h"

// The format of an input, by its beginning. Pure.
namespace carillon {

enum class InputFormat { kAuto, kNdjson, kJson, kCsv, kClf, kLines };

// "auto", "ndjson", "json", "csv", "clf", "lines". INVALID_ARGUMENT: anything else.
StatusOr<InputFormat> ParseInputFormat(std::string_view text);

// What an input is that begins with `beginning`, of which `whole` is true if nothing more will be
// looked at. An object alone in its line is kNdjson; an array of objects, or an object over several
// lines, kJson; a header with rows that fit it kCsv; an access log kClf; any other text kLines.
// JSON behind other lines counts unless more lines have a time. nullopt: nothing shows it so far.
std::optional<InputFormat> DetectFormat(std::string_view beginning, bool whole,
                                        const TimeFormat& time_format = {});

// The first thousand lines of `text` that are not blank, without their ends.
std::vector<std::string_view> SampleLines(std::string_view text);

// '\n', or '\r' for the files of old programs that end lines with that alone.
char FindLineEnd(std::string_view beginning);

}  // namespace carillon
