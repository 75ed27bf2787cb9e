#pragma once

#include <cstdint>
#include <string_view>

// The standard error of a program that has called StartLogging (log.h). Threads: any.
namespace carillon {

// Prints `text` as it is, after the lines that are logged so far. After StartLogging, it does not
// wait for standard error.
void PrintAfterLog(std::string_view text);

// Waits until the lines that are logged so far are written, but at most for a second or two. The
// end of the program and its crash do so by themselves.
void FlushLog();

// The lines that were lost because standard error did not take them.
std::uint64_t DroppedLogLines();

}  // namespace carillon
