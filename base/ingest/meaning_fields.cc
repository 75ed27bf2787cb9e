#include "base/ingest/meaning_fields.h"

#include <initializer_list>
#include <unordered_map>
#include <utility>

#include "base/text/ascii.h"

namespace carillon {
namespace {

// A field ranks below those that were added before it.
class MeaningNames {
 public:
  MeaningNames() {
    AddLevels();
    AddMessages();
    AddDurations();
    AddRequests();
    AddOwnFormats();
    for (const std::string_view group :
         {"attributes", "attr", "context", "contextMap", "extra", "fields", "labels", "mdc",
          "metadata", "properties", "span", "State"}) {
      NameOf(group).is_group = true;
    }
  }

  const MeaningName* Find(const std::string& plain) const {
    const auto found = names_.find(plain);
    return found == names_.end() ? nullptr : &found->second;
  }

 private:
  using enum FieldRole;

  MeaningName& NameOf(std::string_view path) {
    std::string plain;
    AppendPlainName(path, &plain);
    return names_[plain];
  }

  void Add(MeaningField field) {
    const std::string_view path = field.path;
    for (std::size_t dot = path.find('.'); dot != path.npos; dot = path.find('.', dot + 1)) {
      NameOf(path.substr(0, dot)).is_prefix = true;
    }
    field.rank = ++ranks_;
    NameOf(path).fields.push_back(field);
  }

  void AddAll(std::initializer_list<std::string_view> paths, MeaningField like) {
    for (const std::string_view path : paths) {
      like.path = path;
      Add(like);
    }
  }

  // A name comes before a number, whose scale is a guess: pino's 40 is Python's 30.
  void AddLevels() {
    const auto add_number = [this](std::string_view path, LevelScale scale,
                                   std::string_view beside = {}) {
      Add({.path = path,
           .role = kLevelNumber,
           .beside = beside,
           .is_exact = path == "PRIORITY",
           .is_outermost = true,
           .is_of_transport = scale == LevelScale::kSyslog,
           .scale = scale});
    };
    Add({.path = "span_status", .role = kLevelName, .beside = "span_kind", .is_outermost = true});
    add_number("severity_number", LevelScale::kOpenTelemetry);
    AddAll({"level_name", "level", "severity", "log.level", "lvl", "@l", "@level", "severity_text",
            "error_severity", "record.level.name", "labels.level", "metadata.level",
            "labels.severity", "attributes.level"},
           {.path = {}, .role = kLevelName, .is_outermost = true});
    Add({.path = "s", .role = kLevelName, .beside = "ctx", .is_outermost = true});  // MongoDB
    add_number("level", LevelScale::kSyslog, "short_message");                      // GELF
    add_number("levelno", LevelScale::kPython);
    for (const std::string_view path :
         {"level", "severity", "log.level", "lvl", "labels.level", "metadata.level"}) {
      add_number(path, LevelScale::kPino);
    }
    add_number("PRIORITY", LevelScale::kSyslog);  // journald
    Add({.path = "priority",
         .role = kPriority,
         .beside = "program",
         .is_outermost = true,
         .is_of_transport = true});
    AddAll({"pid", "hostname", "logger", "thread"},
           {.path = {}, .role = kLoggerMark, .is_outermost = true});
    AddAll({"@m", "@mt"}, {.path = {}, .role = kImpliedLevel, .beside = "@t"});  // Serilog
    Add({.path = "span_kind", .role = kImpliedLevel, .beside = "span_id", .is_outermost = true});
  }

  void AddMessages() {
    for (const std::string_view path : kMessageMembers) {
      Add({.path = path, .role = kMessage, .is_outermost = true});
    }
    AddAll({"fields.message", "record.message"},
           {.path = {}, .role = kMessage, .is_outermost = true});
    Add({.path = "event", .role = kMessage, .beside = "level", .is_outermost = true});  // structlog
    Add({.path = "name", .role = kMessage, .beside = "span_kind", .is_outermost = true});
    AddAll({"error", "error.message", "err.message"},
           {.path = {}, .role = kMessage, .is_outermost = true});
    AddAll(
        {"exception", "exc_info", "exc_text", "@x", "err.stack", "error.stack", "error.stack_trace",
         "exception.stacktrace", "stack_trace", "stack", "traceback", "throwable", "error", "err"},
        {.path = {}, .role = kException});
  }

  void AddDurations() {
    const auto stems = {"duration",      "latency",      "elapsed",          "elapsed_time", "took",
                        "response_time", "request_time", "request_duration", "time_taken"};
    const std::initializer_list<std::pair<std::string_view, double>> units = {
        {"ms", 1},     {"millis", 1},    {"milliseconds", 1},    {"msec", 1},
        {"us", 1e-3},  {"micros", 1e-3}, {"microseconds", 1e-3}, {"ns", 1e-6},
        {"s", 1e3},    {"nanos", 1e-6},  {"nanoseconds", 1e-6},  {"sec", 1e3},
        {"secs", 1e3}, {"seconds", 1e3}};
    for (const std::string_view stem : stems) {
      for (const auto& [unit, unit_ms] : units) {
        NameOf(std::string(stem).append(unit))
            .fields.push_back(
                {.path = stem, .role = kDuration, .unit_ms = unit_ms, .rank = ++ranks_});
      }
    }
    Add({.path = "ms", .role = kDuration, .is_outermost = true, .unit_ms = 1});
    // These names state no unit, but their writers are known.
    const auto add_known = [this](std::string_view path, double unit_ms, std::string_view beside) {
      Add({.path = path,
           .role = kDuration,
           .beside = beside,
           .is_exact = true,
           .unit_ms = unit_ms});
    };
    add_known("responseTime", 1, {});                 // pino-http, Fastify
    add_known("request_time", 1e3, {});               // nginx
    add_known("Elapsed", 1, {});                      // Serilog
    add_known("event.duration", 1e-6, {});            // Elastic Common Schema
    add_known("duration", 1e3, "resp_headers");       // Caddy
    add_known("duration", 1, "response_flags");       // Envoy
    add_known("duration", 1, "controller");           // Lograge
    add_known("Duration", 1e-6, "DownstreamStatus");  // Traefik
    add_known("latency", 1e-6, "latency_human");      // Echo
    for (const std::string_view stem : stems) Add({.path = stem, .role = kDuration});
    Add({.path = "httpRequest.latency", .role = kDuration});
  }

  void AddRequests() {
    AddAll({"trace.id", "@tr", "otelTraceID", "dd.trace_id", "X-B3-TraceId"},
           {.path = {}, .role = kTraceId});
    Add({.path = "traceparent", .role = kTraceParent});
    AddAll({"request.id", "req.id", "http.request.id", "x-request-id", "correlation_id"},
           {.path = {}, .role = kTraceId});
    Add({.path = "status", .role = kHttpStatus, .is_outermost = true});
    AddAll({"status_code", "http.status", "http.status_code", "http.response.status_code",
            "res.statusCode", "res.status", "response.status", "response.status_code",
            "response_code", "httpRequest.status", "DownstreamStatus"},
           {.path = {}, .role = kHttpStatus});
  }

  // Of the formats that collectors and `carillon load` parse.
  void AddOwnFormats() {
    // W3C logs. IIS writes milliseconds, where CloudFront and the standard have seconds.
    Add({.path = "sc-status", .role = kHttpStatus});
    Add({.path = "time-taken", .role = kDuration, .beside = "x-edge-location", .unit_ms = 1e3});
    for (const std::string_view of_iis : {"sc-win32-status", "sc-substatus", "s-sitename"}) {
      Add({.path = "time-taken", .role = kDuration, .beside = of_iis, .unit_ms = 1});
    }
    // Sentry, and PostHog's $exception.
    AddAll({"exception.values", "$exception_list"}, {.path = {}, .role = kExceptions});
    AddAll({"logentry.formatted", "logentry.message", "transaction"},
           {.path = {}, .role = kMessage, .beside = "event_id", .is_outermost = true});
    Add({.path = "name", .role = kMessage, .beside = "is_segment", .is_outermost = true});
    Add({.path = "contexts.trace.trace_id", .role = kTraceId});
    Add({.path = "contexts.response.status_code", .role = kHttpStatus});
    for (const std::string_view end : {"end_timestamp", "timestamp"}) {
      Add({.path = "start_timestamp", .role = kSpanStart, .beside = end, .is_outermost = true});
    }
    // Docker's driver for Splunk.
    Add({.path = "line", .role = kMessage, .beside = "tag", .is_outermost = true});
    Add({.path = "event.line", .role = kMessage, .is_outermost = true});
  }

  std::unordered_map<std::string, MeaningName> names_;
  std::size_t ranks_ = 0;
};

}  // namespace

void AppendPlainName(std::string_view name, std::string* plain) {
  for (const char written : name) {
    const char c = AsciiLower(written);
    // A name in another script must not lose its letters.
    const bool is_beyond_ascii = static_cast<unsigned char>(c) >= 0x80;
    if ((c >= 'a' && c <= 'z') || IsDigit(c) || c == '@' || is_beyond_ascii) plain->push_back(c);
  }
}

const MeaningName* FindMeaningName(const std::string& plain) {
  static const auto* const names = new MeaningNames();
  return names->Find(plain);
}

}  // namespace carillon
