#pragma once

#include <string_view>

#include <fmt/format.h>

#include "base/status.h"

// Structured lines for people and machines. Call StartLogging once in main. From then on no call
// waits for standard error (base/process/log_queue.h). Before it, and in tests, warnings and errors
// are written at once, as text. Threads: any.
namespace carillon {

enum class LogLevel { kDebug, kInfo, kWarning, kError };

struct LogOptions {
  LogLevel level = LogLevel::kInfo;
  bool json = false;  // one JSON object a line instead of text
};
void StartLogging(const LogOptions& options);
// At any time.
void SetLogLevel(LogLevel level);
// "debug", "info", "warning" or "warn", "error", in any case. INVALID_ARGUMENT: anything else.
StatusOr<LogLevel> ParseLogLevel(std::string_view text);

// Control characters in `message` are escaped: nobody outside can write a line of their own.
void LogLine(LogLevel level, std::string_view message);
// What the functions below call.
void FormatLogLine(LogLevel level, fmt::string_view format, fmt::format_args args);

template <typename... Args>
void LogInfo(fmt::format_string<Args...> format, Args&&... args) {
  FormatLogLine(LogLevel::kInfo, format, fmt::make_format_args(args...));
}
template <typename... Args>
void LogWarning(fmt::format_string<Args...> format, Args&&... args) {
  FormatLogLine(LogLevel::kWarning, format, fmt::make_format_args(args...));
}
template <typename... Args>
void LogError(fmt::format_string<Args...> format, Args&&... args) {
  FormatLogLine(LogLevel::kError, format, fmt::make_format_args(args...));
}

}  // namespace carillon
