#include "server/access/request_trace.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "base/text/units.h"
#include "server/access/request_log.h"

namespace carillon {
namespace {

constexpr Duration kShortest = std::chrono::milliseconds(10);  // worth a word

std::string DurationText(Duration time) {
  return FormatSeconds(std::chrono::duration<double>(time).count());
}

// While any of them went on.
Duration TimeOf(std::vector<RequestWait> waits) {
  std::sort(waits.begin(), waits.end(),
            [](const auto& a, const auto& b) { return a.began < b.began; });
  Duration time{};
  Instant counted{};
  for (const RequestWait& wait : waits) {
    const Instant from = std::max(wait.began, counted);
    if (wait.ended > from) time += wait.ended - from;
    counted = std::max(counted, wait.ended);
  }
  return time;
}

}  // namespace

std::string ToText(const RequestReport& report) {
  std::string text(report.call);
  for (const std::string& part : {report.object, report.subject}) {
    if (!part.empty()) text += " " + part;
  }
  if (report.bytes > 0) text += fmt::format(" ({})", FormatBytes(report.bytes));
  text += " from ";
  if (!report.who.empty()) text += report.who + " at ";
  text += fmt::format("{} took {}", report.address, DurationText(report.took));
  const std::string waited = WaitsText(report);
  return waited.empty() ? text : text + ": " + waited;
}

std::string WaitsText(const RequestReport& report) {
  std::map<std::string, std::vector<RequestWait>> by_what;
  for (const RequestWait& wait : report.waits) by_what[wait.what].push_back(wait);
  std::vector<std::pair<Duration, std::string>> parts;
  for (const auto& [what, waits] : by_what) {
    const bool goes_on =
        std::any_of(waits.begin(), waits.end(), [](const auto& wait) { return wait.goes_on; });
    const Duration time = TimeOf(waits);
    parts.emplace_back(time, fmt::format("{} for {}{}", DurationText(time), what,
                                         goes_on ? ", without an answer" : ""));
  }
  const Duration rest = report.took - TimeOf(report.waits);
  if (!report.is_open_ended && rest >= kShortest && 2 * rest >= report.took) {
    parts.emplace_back(rest, DurationText(rest) + " in the node itself");
  }
  std::stable_sort(parts.begin(), parts.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  std::string text;
  for (const auto& [time, part] : parts) text += (text.empty() ? "" : ", ") + part;
  return text;
}

RequestTrace::RequestTrace(RequestLog* log, const Visit& visit, Instant began)
    : log_(log),
      caller_(visit.caller),
      call_(visit.call),
      address_(visit.address),
      began_(began),
      object_(visit.object) {}

RequestTrace::~RequestTrace() {
  log_->End(*this);
}

void RequestTrace::SetObject(std::string_view object) {
  const std::lock_guard lock(mutex_);
  if (object_ != object) object_ = object;
}

std::string RequestTrace::object() const {
  const std::lock_guard lock(mutex_);
  return object_;
}

std::string BucketOf(const Visit& visit) {
  return visit.trace == nullptr ? visit.object : visit.trace->object();
}

void RequestTrace::SetSubject(std::string_view subject) {
  const std::lock_guard lock(mutex_);
  if (subject_.empty()) subject_ = subject;
}

void RequestTrace::SetSubject(const EpochRange& range) {
  const std::lock_guard lock(mutex_);
  range_ = range;
}

void RequestTrace::AddWrittenSecond(Epoch second) {
  const std::lock_guard lock(mutex_);
  if (!written_second_ || second > *written_second_) written_second_ = second;
}

void RequestTrace::AddWork(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  if (id != work_.last + 1) work_.first = id;
  work_.last = id;
}

void RequestTrace::AddWait(RequestWait wait) {
  const std::lock_guard lock(mutex_);
  const auto begun = std::find_if(waits_.begin(), waits_.end(), [&](const RequestWait& known) {
    return known.goes_on && known.what == wait.what && known.began == wait.began;
  });
  if (begun == waits_.end()) {
    waits_.push_back(std::move(wait));
  } else {
    *begun = std::move(wait);
  }
}

std::function<void(const std::string& what, Instant began, std::optional<Instant> ended)> WaitsInto(
    std::shared_ptr<RequestTrace> trace) {
  if (trace == nullptr) return nullptr;
  return [trace = std::move(trace)](const std::string& what, Instant began,
                                    std::optional<Instant> ended) {
    trace->AddWait(
        {.what = what, .began = began, .ended = ended.value_or(began), .goes_on = !ended});
  };
}

}  // namespace carillon
