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
  Instant ended;         // for a wait in progress: the time of the report
  bool goes_on = false;  // still waiting, or ended without a response
};

// A snapshot of one request.
struct RequestReport {
  std::string who;  // the user or node; empty: anonymous
  std::string address;
  std::string_view call;
  std::string object;   // a bucket, mostly
  std::string subject;  // a key, a range of seconds, or SQL
  std::uint64_t bytes = 0;
  Duration took{};
  bool is_open_ended = false;
  std::vector<RequestWait> waits;
};
// The waits, longest first: "2.0 s for node2, 30 ms for the disk". Overlapping waits for the same
// thing count once. Pure.
std::string WaitsText(const RequestReport& report);
// "PutChunk events KEY (8.2 KB) from ann at 10.0.0.5:4242 took 2.1 s: 2.0 s for node2". Pure.
std::string ToText(const RequestReport& report);

// The trace of one admitted request: the bucket or view that it accesses, its bytes, and its waits.
// The request is in progress as long as a copy of its Visit (caller.h) exists. Threads: any.
class RequestTrace {
 public:
  // `log` outlives the trace, and is notified of its end.
  RequestTrace(RequestLog* log, const Visit& visit, Instant began);
  ~RequestTrace();
  RequestTrace(const RequestTrace&) = delete;
  RequestTrace& operator=(const RequestTrace&) = delete;

  const Caller& caller() const { return *caller_; }
  const std::string& address() const { return address_; }

  // Sets the name of what the request accesses, usually a bucket. It replaces the name with which
  // the request was admitted (Visit::object).
  void SetObject(std::string_view object);
  std::string object() const;
  // Sets the key, the SQL, or the range of seconds of the request. Of several keys, the first is
  // kept.
  void SetSubject(std::string_view subject);
  void SetSubject(const EpochRange& range);
  // Notes a second to which the request writes. Of several, the newest is kept.
  void AddWrittenSecond(Epoch second);

  // These count the bytes of chunk data that the request brings to the node, or returns.
  void AddBytesIn(std::uint64_t bytes) { bytes_in_.fetch_add(bytes, std::memory_order_relaxed); }
  void AddBytesOut(std::uint64_t bytes) { bytes_out_.fetch_add(bytes, std::memory_order_relaxed); }

  // Marks a request without a fixed end, such as a stream of chunks or a consumer's wait for
  // batches. Its total duration does not make it count as slow; only a single long wait, such as
  // for another node or a disk, does.
  void SetOpenEnded() { is_open_ended_ = true; }

  // Records the RequestId under which this client request was passed to the node's event loop. The
  // node tracks by these ids how long it waits for other nodes and for its disks. Only the latest
  // run of consecutive ids is kept: after 3, 7, 8, those are 7 and 8.
  void AddWork(std::uint64_t id);
  // Records a wait that the node does not track by RequestId, such as a query's wait for another
  // node's result. Call it with `wait.goes_on` set when the wait begins, and again with the same
  // `what` and `began` when it has ended.
  void AddWait(RequestWait wait);

 private:
  friend class RequestLog;
  struct Work {               // ids of the node's requests
    std::uint64_t first = 0;  // 0: none
    std::uint64_t last = 0;
  };

  RequestLog* const log_;
  // Links in the log's list of requests in progress, guarded by the log's lock.
  RequestTrace* older_ = nullptr;
  RequestTrace* newer_ = nullptr;
  const CallerRef caller_;
  const std::string_view call_;
  const std::string address_;
  const Instant began_;
  std::atomic<std::uint64_t> bytes_in_{0};
  std::atomic<std::uint64_t> bytes_out_{0};
  std::atomic<bool> is_open_ended_{false};
  mutable std::mutex mutex_;  // guards what follows
  std::string object_;
  std::string subject_;
  EpochRange range_;  // limit 0: none
  std::optional<Epoch> written_second_;
  Work work_;
  std::vector<RequestWait> waits_;
};

// The bucket or view that a call accesses, as far as it is known by now; may be empty.
std::string BucketOf(const Visit& visit);

// A callback for RequestTrace::AddWait, for code that must not depend on traces. An `ended` of
// nullopt means that the wait continues. Null if `trace` is null.
std::function<void(const std::string& what, Instant began, std::optional<Instant> ended)> WaitsInto(
    std::shared_ptr<RequestTrace> trace);

}  // namespace carillon
