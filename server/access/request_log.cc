#include "server/access/request_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/model/problem_table.h"
#include "base/process/log.h"
#include "base/text/units.h"

namespace carillon {
namespace {

constexpr auto kShown = std::chrono::milliseconds(10);  // whoever looks is not seen
constexpr std::size_t kMaxSubject = 300;                // bytes of a key or SQL in a line

}  // namespace

void RequestLog::SetWaitsOf(WaitsOf waits_of) {
  const std::lock_guard lock(mutex_);
  waits_of_ = std::move(waits_of);
}

std::shared_ptr<RequestTrace> RequestLog::Begin(const Visit& visit) {
  auto trace = std::make_shared<RequestTrace>(this, visit, options_.clock->Now());
  const std::lock_guard lock(mutex_);
  trace->older_ = newest_;
  (newest_ == nullptr ? oldest_ : newest_->newer_) = trace.get();
  newest_ = trace.get();
  return trace;
}

RequestReport RequestLog::ReportOf(const RequestTrace& trace, Instant now) const {
  RequestReport report{.who = trace.caller_->name,
                       .address = trace.address_,
                       .call = trace.call_,
                       .bytes = trace.bytes_in_ + trace.bytes_out_,
                       .took = now - trace.began_,
                       .is_open_ended = trace.is_open_ended_};
  const std::lock_guard lock(trace.mutex_);
  report.object = trace.object_;
  report.subject = trace.subject_.substr(0, kMaxSubject);
  if (trace.range_.limit.value() > 0) {
    report.subject = fmt::format("{} to {}", trace.range_.first, trace.range_.limit);
  }
  report.waits = trace.waits_;
  for (RequestWait& wait : report.waits) {
    if (wait.goes_on) wait.ended = now;
  }
  return report;
}

void RequestLog::AddWaits(Work work, RequestReport* report) const {
  WaitsOf waits_of;
  {
    const std::lock_guard lock(mutex_);
    waits_of = waits_of_;
  }
  if (!waits_of || work.first == 0) return;
  std::vector<RequestWait> waits = waits_of(work.first, work.last);
  std::move(waits.begin(), waits.end(), std::back_inserter(report->waits));
}

// What names no bucket is of no weight.
void RequestLog::Count(const RequestTrace& trace, bool is_over, Instant now,
                       RequestUses* uses) const {
  const std::lock_guard lock(trace.mutex_);
  if (trace.object_.empty()) return;
  const std::string_view who =
      trace.caller_->name.empty() ? HostOf(trace.address_) : std::string_view(trace.caller_->name);
  const Duration time = trace.is_open_ended_ ? Duration::zero() : now - trace.began_;
  uses->Add({.who = who, .call = trace.call_, .object = trace.object_},
            {.requests = is_over ? 1u : 0u,
             .time = time,
             .answered = is_over ? time : Duration::zero(),
             .bytes_in = trace.bytes_in_,
             .bytes_out = trace.bytes_out_},
            now);
}

void RequestLog::End(const RequestTrace& trace) {
  const Instant now = options_.clock->Now();
  const Duration took = now - trace.began_;
  bool is_example = false;
  {
    const std::lock_guard lock(mutex_);
    (trace.older_ == nullptr ? oldest_ : trace.older_->newer_) = trace.newer_;
    (trace.newer_ == nullptr ? newest_ : trace.newer_->older_) = trace.older_;
    Count(trace, true, now, &uses_);
    if (StoresEvents(trace.call_) && !trace.is_open_ended_) {
      SlowWrites& spell = writes_[trace.call_].spell;
      if (IsSlow(took)) {
        is_example = spell.AddSlow(took, now);
      } else {
        spell.AddFast(now);
      }
      // The trace is being destroyed, so no other thread changes it.
      if (trace.written_second_) {
        late_writes_.Add(trace.object_, {.second = *trace.written_second_, .took = took}, now,
                         options_.clock->WallNow());
      }
    }
  }
  if (is_example) KeepExample(trace, now);
  LogIfSlow(trace, now);
}

void RequestLog::KeepExample(const RequestTrace& trace, Instant now) {
  RequestReport report = ReportOf(trace, now);
  AddWaits(trace.work_, &report);
  const CpuDemand demand = CpuDemandOfWrites();
  const std::lock_guard lock(mutex_);
  WriteCall& call = writes_[trace.call_];
  const Duration waited = demand.waited - call.demand.waited;
  call.lacks_cpu = waited > std::max(demand.ran - call.demand.ran, report.took / 2);
  call.demand = demand;
  call.example = std::move(report);
}

ClusterProblems RequestLog::Problems(const std::string& node) const {
  const auto text_of = [](Duration time) {
    return FormatSeconds(std::chrono::duration<double>(time).count());
  };
  const auto advice = [&node](std::string text) -> ClusterProblems {
    return {{.kind = KnownKind("overloaded"),
             .node = node,
             .text = std::move(text),
             .next = "carillon top"}};
  };
  const Instant now = options_.clock->Now();
  std::unique_lock lock(mutex_);
  for (const auto& [name, call] : writes_) {
    const std::optional<Duration> spell = call.spell.LastingFor(now);
    if (!spell) continue;
    return advice(fmt::format("writes to {} have been slow for {}{}; a recent one took {}: {}",
                              node, text_of(*spell),
                              call.lacks_cpu ? ", and its threads wait for the CPU" : "",
                              text_of(call.example.took), WaitsText(call.example)));
  }
  if (const auto backlog = late_writes_.Longest(now)) {
    return advice(fmt::format("{} is busy with writes, and those to bucket {} are {} behind", node,
                              backlog->bucket, text_of(backlog->behind)));
  }
  // The slowest writes have not ended yet.
  for (const RequestTrace* trace = oldest_; trace != nullptr; trace = trace->newer_) {
    if (now - trace->began_ < SlowWrites::kLasting || !IsSlow(now - trace->began_)) break;
    if (!StoresEvents(trace->call_) || trace->is_open_ended_) continue;
    RequestReport report = ReportOf(*trace, now);
    std::unique_lock of_trace(trace->mutex_);
    const Work work = trace->work_;
    of_trace.unlock();
    lock.unlock();
    AddWaits(work, &report);
    return advice(fmt::format("writes to {} are slow; one has been running for {}: {}", node,
                              text_of(report.took), WaitsText(report)));
  }
  return {};
}

RequestLog::Activity RequestLog::Look(std::size_t most) const {
  const Instant now = options_.clock->Now();
  Activity activity;
  std::vector<Work> works;
  {
    const std::lock_guard lock(mutex_);
    RequestUses uses = uses_;
    for (const RequestTrace* trace = oldest_; trace != nullptr; trace = trace->newer_) {
      Count(*trace, false, now, &uses);
      const bool is_young = now - trace->began_ < kShown;
      if (is_young || trace->is_open_ended_ || works.size() == most) continue;
      activity.requests.push_back(ReportOf(*trace, now));
      const std::lock_guard of_trace(trace->mutex_);
      works.push_back(trace->work_);
    }
    activity.uses = uses.All();
  }
  for (std::size_t i = 0; i < works.size(); ++i) AddWaits(works[i], &activity.requests[i]);
  return activity;
}

void RequestLog::LogIfSlow(const RequestTrace& trace, Instant now) {
  if (!IsSlow(now - trace.began_)) return;
  RequestReport report = ReportOf(trace, now);
  if (report.is_open_ended) {
    AddWaits(trace.work_, &report);
    const bool is_slow = std::any_of(
        report.waits.begin(), report.waits.end(),
        [&](const RequestWait& wait) { return wait.ended - wait.began >= options_.slow; });
    if (!is_slow) return;
  }
  ++slow_requests_;
  std::optional<std::uint64_t> left_out;
  {
    const std::lock_guard lock(mutex_);
    left_out = pace_.Take(now);
  }
  if (!left_out) return;
  if (!report.is_open_ended) AddWaits(trace.work_, &report);
  std::string line = "slow request: " + ToText(report);
  if (*left_out > 0) line += fmt::format("; {} earlier slow requests were not logged", *left_out);
  options_.write ? options_.write(line) : LogWarning("{}", line);
}

}  // namespace carillon
