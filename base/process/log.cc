#include "base/process/log.h"

#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <string>

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include "base/check.h"
#include "base/process/log_output.h"
#include "base/process/log_queue.h"
#include "base/text/controls.h"

namespace carillon {
namespace {

constexpr char kTextPattern[] = "%Y-%m-%dT%H:%M:%S.%eZ %-7l %v";
constexpr char kJsonPattern[] = R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l","message":"%v"})";

spdlog::level::level_enum ToSpdlog(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarning:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::err;
}

// Set by StartLogging. It is never destroyed: its thread may hang in a write.
std::atomic<LogQueue*> log_queue{nullptr};

class StandardErrorSink final : public spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    PrintAfterLog({line.data(), line.size()});
  }
  void flush_() override {}
};

std::shared_ptr<spdlog::logger>& Logger() {
  static std::shared_ptr<spdlog::logger> logger = [] {
    auto made = std::make_shared<spdlog::logger>("carillon", std::make_shared<StandardErrorSink>());
    made->set_pattern(kTextPattern, spdlog::pattern_time_type::utc);
    made->set_level(spdlog::level::warn);
    return made;
  }();
  return logger;
}

std::string Escape(std::string_view message) {
  std::string escaped;
  escaped.reserve(message.size());
  for (const char c : message) {
    if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      escaped += fmt::format("\\u{:04x}", static_cast<unsigned char>(c));
    } else if (c == '"' || c == '\\') {
      escaped += {'\\', c};
    } else {
      escaped += c;
    }
  }
  return EscapeControlsInLines(escaped);  // those beyond ASCII
}

bool json_lines = false;

std::string NoticeOfDropped(const char* pattern, std::uint64_t lines) {
  const std::string text =
      fmt::format("dropped {} log lines, because standard error was not read in time", lines);
  spdlog::memory_buf_t line;
  spdlog::pattern_formatter(pattern, spdlog::pattern_time_type::utc)
      .format({"carillon", spdlog::level::warn, text}, line);
  return fmt::to_string(line);
}

// The queue's thread goes on while this one waits. SA_RESETHAND has restored the default action.
void FlushLogAndCrash(int signal) {
  FlushLog();
  (void)::raise(signal);
}

void FlushLogAtEnd() {
  (void)std::atexit(FlushLog);
  PrintFailedChecksWith([](const char* line) {
    PrintAfterLog(line);
    FlushLog();
  });
  for (const int signal : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV}) {
    struct sigaction action {};
    // A sanitizer has a handler of its own.
    if (::sigaction(signal, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_handler = FlushLogAndCrash;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    (void)::sigaction(signal, &action, nullptr);
  }
}

}  // namespace

void PrintAfterLog(std::string_view text) {
  if (LogQueue* const queue = log_queue) return queue->Add(text);
  (void)std::fwrite(text.data(), 1, text.size(), stderr);
}

void FlushLog() {
  if (const LogQueue* const queue = log_queue) (void)queue->Flush(std::chrono::seconds(1));
}

std::uint64_t DroppedLogLines() {
  const LogQueue* const queue = log_queue;
  return queue == nullptr ? 0 : queue->dropped();
}

void StartLogging(const LogOptions& options) {
  json_lines = options.json;
  const char* const pattern = options.json ? kJsonPattern : kTextPattern;
  Logger()->set_pattern(pattern, spdlog::pattern_time_type::utc);
  Logger()->set_level(ToSpdlog(options.level));
  if (log_queue != nullptr) return;
  log_queue = new LogQueue(STDERR_FILENO, std::bind_front(NoticeOfDropped, pattern));
  FlushLogAtEnd();
}

void SetLogLevel(LogLevel level) {
  Logger()->set_level(ToSpdlog(level));
}

StatusOr<LogLevel> ParseLogLevel(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (lower == "debug") return LogLevel::kDebug;
  if (lower == "info") return LogLevel::kInfo;
  if (lower == "warning" || lower == "warn") return LogLevel::kWarning;
  if (lower == "error") return LogLevel::kError;
  return InvalidArgument("log level '{}': want debug, info, warning, or error", text);
}

void LogLine(LogLevel level, std::string_view message) {
  const auto spdlog_level = ToSpdlog(level);
  if (!Logger()->should_log(spdlog_level)) return;
  bool plain = !json_lines;
  for (std::string_view rest = message; plain && !rest.empty(); rest.remove_prefix(1)) {
    plain = SizeOfControl(rest) == 0;
  }
  if (plain) {
    Logger()->log(spdlog_level, spdlog::string_view_t(message.data(), message.size()));
  } else {
    Logger()->log(spdlog_level, Escape(message));
  }
}

void FormatLogLine(LogLevel level, fmt::string_view format, fmt::format_args args) {
  LogLine(level, fmt::vformat(format, args));
}

}  // namespace carillon
