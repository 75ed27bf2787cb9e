#pragma once

#include <cstdint>
#include <functional>
#include <future>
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
#include "collector/pipeline/seals_file.h"

namespace carillon {

struct SealerOptions {
  ChunkStore* store = nullptr;
  const Clock* clock = nullptr;
  std::string dc;
  Duration lateness{0};
  std::string name;             // the same for each process of the spool; any text
  bool has_one_bucket = false;  // as of SealSchedule
  FileSystem* files = nullptr;
  std::string directory;  // of the spool
};

// Tells the cluster which seconds this collector has committed, so that they become complete.
//
// A punctual event that is not committed holds back the seal of its bucket (BucketSeals). Such an
// event is in one of two places: PunctualEvents counts it from its arrival until it is in the
// outbox, and the outbox has it until its commit. SealSchedule decides when and where seals are
// sent.
//
// The writer outlives the process: the next one has the same name, and finds its buckets in the
// SealsFile. After the clock was set back, the writer is NAME.1, then NAME.2, and so on.
//
// Threads: any, at once; one of its own. What the options point to, and the outbox, outlive it.
class Sealer {
 public:
  // How long Stop waits for the cluster to hear that this collector has left.
  static constexpr Duration kGoodbyeTime = std::chrono::seconds(2);
  // How long an answer waits for the announcement in a new bucket.
  static constexpr Duration kAnnounceTime = std::chrono::milliseconds(500);

  // The punctual events of a request that has arrived.
  struct Arrival {
    PunctualEvents::Runs runs;
    bool has_new_bucket = false;
  };

  // `saved`: from ReadSealsFile.
  Sealer(SealerOptions options, SealsFile saved);
  ~Sealer();  // ends the thread, and does not leave

  // Before Start: a request that an earlier process has left in the intake. Its seconds stay open
  // until HandleReplayed has seen all such requests, and FinishReplay is called.
  void HandleFound(const IntakeRequest& request);
  void Start(const OutboxLog* outbox);
  // Leaves the buckets whose punctual events are all committed. Call it after the sender has
  // stopped, and after the last Probe.
  void Stop();

  // Announces the collector in a bucket for which it has events.
  void Announce(std::string_view bucket);
  // Sends an announcement that seals nothing, to find out whether the bucket takes commits.
  void Probe(const std::string& bucket, std::function<void(Status)> done);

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
  using Message = std::optional<Answer>;  // nullopt: an announcement is due

  void Loop();
  void Advance();
  Duration ReleaseAnswers(bool all);
  void Send(const SealToSend& seal, const std::shared_ptr<Mailbox<Message>>& answers);
  void Send(const std::string& bucket, Seal seal, std::function<void(Status)> done);
  void Save();
  std::vector<SealToSend> Leave();
  void SayGoodbye();
  std::int64_t NowUs() const;
  std::int64_t SteadyUs() const;
  std::int64_t SavedClockUs() const;
  // These need mutex_ held.
  bool UseBucket(std::string_view bucket);
  bool UseBuckets(const IntakeRequest& request);
  Epoch ClosedAtArrival(const IntakeRequest& request) const;

  const SealerOptions options_;
  const OutboxLog* outbox_ = nullptr;
  const std::uint32_t process_;  // Seal::process
  // The thread's own.
  BucketSeals sealed_;
  SealsFile saved_;  // as it is on the disk
  std::uint64_t set_backs_;
  Epoch inherited_;  // no earlier process has sealed a later second under the present name
  // Each call holds a copy of `calls_`. The last copy that goes makes `calls_ended_` ready.
  std::shared_ptr<std::promise<void>> calls_ = std::make_shared<std::promise<void>>();
  std::future<void> calls_ended_ = calls_->get_future();

  mutable std::mutex mutex_;  // guards what follows
  PunctualEvents punctual_;
  std::optional<Epoch> unreplayed_;  // the oldest punctual second that HandleFound has seen
  SealSchedule schedule_;
  std::vector<std::function<void()>> answers_;
  std::optional<Instant> answers_due_;  // by the machine's clock; nullopt: no bucket is new
  bool is_woken_ = false;               // the thread will look for due announcements
  bool stopped_ = false;

  MailboxThread<Message> thread_;  // last: it uses all of the above
};

}  // namespace carillon
