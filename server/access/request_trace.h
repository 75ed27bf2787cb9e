#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time/clock.h"
#include "server/access/caller.h"

namespace carillon {

class RequestLog;

// A wait for another node, or for this node's disks.
struct RequestWait {
  std::string what;  // "node2", "the disk"
  Instant began;
  Instant ended;         // of one that goes on: when it was looked at
  bool goes_on = false;  // or ended without an answer
};

// One request at a moment.
struct RequestReport {
  std::string who;  // the user or node; empty: nobody logs in
  std::string address;
  std::string_view call;
  std::string object;   // a bucket, mostly
  std::string subject;  // what of it: a key, seconds, or SQL
  std::uint64_t bytes = 0;
  Duration took{};
  bool is_open_ended = false;
  std::vector<RequestWait> waits;
};
// Where the time went, the most first: "2.0 s for node2, 30 ms for the disk". Where waits for the
// same thing overlap, they count once. Pure.
std::string WaitsText(const RequestReport& report);
// "PutChunk events KEY (8.2 KB) from ann at 10.0.0.5:4242 took 2.1 s: 2.0 s for node2". Pure.
std::string ToText(const RequestReport& report);

// One request that the gate has let in: what it is about, what it has moved, and what it waits for.
// It is under way as long as somebody has its Visit. Threads: any.
class RequestTrace {
 public:
  // `log` outlives it, and hears of its end.
  RequestTrace(RequestLog* log, const Visit& visit, Instant began);
  ~RequestTrace();
  RequestTrace(const RequestTrace&) = delete;
  RequestTrace& operator=(const RequestTrace&) = delete;

  // What it is about: a bucket, mostly. Instead of what its Visit says.
  void SetObject(std::string_view object);
  // What of it: a key, or SQL; of a batch the first. Or seconds.
  void SetSubject(std::string_view subject);
  void SetSubject(const EpochRange& range);

  // Bytes of chunk values.
  void AddBytesIn(std::uint64_t bytes) { bytes_in_.fetch_add(bytes, std::memory_order_relaxed); }
  void AddBytesOut(std::uint64_t bytes) { bytes_out_.fetch_add(bytes, std::memory_order_relaxed); }

  // It goes on as long as its client reads, or until something happens. So it is slow only if one
  // of its waits is.
  void SetOpenEnded() { is_open_ended_ = true; }

  // The node works on it under this id (RequestId); of several in a row under all.
  void AddWork(std::uint64_t id);
  // A wait that the node does not know of. Say it when it begins, with `goes_on`, and again when it
  // has ended.
  void AddWait(RequestWait wait);

 private:
  friend class RequestLog;
  struct Work {               // ids of the node's requests
    std::uint64_t first = 0;  // 0: none
    std::uint64_t last = 0;
  };

  RequestLog* const log_;
  // Of the log, under its lock: all requests under way.
  RequestTrace* older_ = nullptr;
  RequestTrace* newer_ = nullptr;
  const CallerRef caller_;
  const std::string_view call_;
  const std::string address_;
  const Instant began_;
  std::atomic<std::uint64_t> bytes_in_{0};
  std::atomic<std::uint64_t> bytes_out_{0};
  std::atomic<bool> is_open_ended_{false};
  mutable std::mutex mutex_;  // of what follows
  std::string object_;
  std::string subject_;
  EpochRange range_;  // limit 0: none
  Work work_;
  std::vector<RequestWait> waits_;
};

// As RequestTrace::AddWait, for those who must not know what a trace is; `ended`: nullopt: it goes
// on. Null, if `trace` is.
std::function<void(const std::string& what, Instant began, std::optional<Instant> ended)> WaitsInto(
    std::shared_ptr<RequestTrace> trace);

}  // namespace carillon
