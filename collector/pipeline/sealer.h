#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/process/mailbox_thread.h"
#include "base/time/clock.h"
#include "collector/pipeline/bucket_seals.h"
#include "collector/pipeline/chunk_store.h"
#include "collector/pipeline/outbox_log.h"
#include "collector/pipeline/punctual_events.h"
#include "collector/pipeline/seal_schedule.h"

namespace carillon {

struct SealerOptions {
  ChunkStore* store = nullptr;
  const Clock* clock = nullptr;
  std::string dc;
  Duration lateness{0};
  std::vector<std::uint64_t> former_writers = {};  // what Stop returned in the previous process
};

// Tells the cluster which seconds this collector has committed, so that they become complete.
//
// A punctual event that is not committed holds back the seal of its bucket (BucketSeals). Such an
// event is in one of two places: PunctualEvents counts it from its arrival until it is in the
// outbox, and the outbox has it until its commit. SealSchedule decides when and where seals are
// sent.
//
// Threads: any, at once; one of its own. What the options point to, and the outbox, outlive it.
class Sealer {
 public:
  // How long Stop waits for the cluster to hear that this collector has left.
  static constexpr Duration kGoodbyeTime = std::chrono::seconds(2);
  // How long an answer waits for the announcement in a new bucket.
  static constexpr Duration kAnnounceTime = std::chrono::milliseconds(500);
  // An agent sends a chunk when its own lateness has passed. This is the time for its way.
  static constexpr Duration kAgentLateness = std::chrono::seconds(2);

  // The punctual events of a request that has arrived.
  struct Arrival {
    PunctualEvents::Runs runs;
    bool has_new_bucket = false;
  };

  explicit Sealer(SealerOptions options);
  ~Sealer();  // ends the thread, and does not sign off

  // Before Start: a request that an earlier process has left in the intake. Its seconds stay open
  // until HandleReplayed has seen all such requests, and FinishReplay is called.
  void HandleFound(const IntakeRequest& request);
  void Start(const OutboxLog* outbox);
  // Signs off in the buckets whose punctual events are all committed. Call it after the sender has
  // stopped. Returns the writers for which the cluster may still wait.
  std::vector<std::uint64_t> Stop();

  // Announces the collector in a bucket for which it has events.
  void Announce(std::string_view bucket);
  // The same for a bucket to which an agent sends. From now on, seconds wait kAgentLateness longer.
  void ExpectAgent(std::string_view bucket);

  // Pass the result to HandleKept or End.
  Arrival Begin(const IntakeRequest& request);
  Arrival Begin(const PackedChunk& chunk);
  // The request is record `number` of the intake. HandleWritten ends its events.
  void HandleKept(const Arrival& arrival, std::uint64_t number);
  // The request was refused, or the packed chunk is in the outbox.
  void End(const Arrival& arrival);
  // As PunctualEvents::HandleWritten. Call it after the outbox has the events.
  void HandleWritten(std::span<const CoveredEvent> events);
  void HandleReplayed(std::uint64_t number, const IntakeRequest& request,
                      std::span<const EventFate> fates);
  void FinishReplay();

  // Calls `answer` when the new buckets are announced, or kAnnounceTime after the first of them
  // came. So the cluster waits for an event that was acknowledged. `answer` must not block.
  void AfterAnnouncements(std::function<void()> answer);

  // Seal::number of this collector. It changes when the clock is set back.
  std::uint64_t writer() const;

 private:
  struct Answer {
    SealToSend sent;
    Status status;
  };
  using Message = std::optional<Answer>;  // nullopt: there is a new bucket

  void Loop();
  void Advance();
  Duration ReleaseAnswers(bool all);
  void Send(const SealToSend& seal, const std::shared_ptr<Mailbox<Message>>& answers);
  std::vector<SealToSend> Leave();
  void SayGoodbye();
  std::int64_t NowUs() const;
  // These need mutex_ held.
  bool UseBucket(std::string_view bucket);
  bool UseBuckets(const IntakeRequest& request);
  Epoch ClosedAtArrival(const IntakeRequest& request) const;

  const SealerOptions options_;
  const OutboxLog* outbox_ = nullptr;
  BucketSeals sealed_;  // the thread's own

  mutable std::mutex mutex_;  // guards what follows
  Duration lateness_;
  PunctualEvents punctual_;
  std::optional<Epoch> unreplayed_;  // the oldest punctual second that HandleFound has seen
  SealSchedule schedule_;
  std::vector<std::function<void()>> answers_;
  std::optional<Instant> answers_due_;  // by the machine's clock; nullopt: no bucket is new
  bool is_woken_ = false;               // the thread will look for new buckets
  bool stopped_ = false;

  MailboxThread<Message> thread_;  // last: it uses all of the above
};

}  // namespace carillon
