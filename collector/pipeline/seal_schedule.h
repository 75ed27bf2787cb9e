#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/model/chunk_info.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "collector/pipeline/bucket_seals.h"

namespace carillon {

// A seal, and the bucket whose commit carries it.
struct SealToSend {
  std::string bucket;
  Seal seal;
  bool is_raise = false;
};

// Decides which seals a collector sends (events.proto, Seal). The caller decides their second.
//
// * An *announcement* makes the collector a writer of one bucket. It is repeated until it succeeds,
//   and after a long time without contact. It is also repeated while the bucket gets events, at
//   most once a beat, because a bucket that was removed and created again knows no writer.
// * A *beat* seals all announced buckets with one commit, once a second. It has the least seal.
// * A *raise* seals one bucket that is ahead of the beat, because another bucket is stuck.
// * A *leave* ends a name that the spool had before its clock was set back. It follows the
//   announcements of the new name, so no second completes between the two writers.
//
// Pure. One caller at a time. Memory: an entry for each bucket.
class SealSchedule {
 public:
  static constexpr std::size_t kMaxAnnouncements = 64;  // under way
  static constexpr std::size_t kMaxRaises = 64;         // under way; the buckets take turns
  // A beat is often so many seconds behind, because it meets a commit that is under way.
  static constexpr std::uint64_t kUsualLagSeconds = 1;
  static constexpr std::size_t kMaxFormerWriters = 16;  // the cluster gives older ones up
  static constexpr Duration kAnnounceAgainAfter = std::chrono::seconds(60);
  // The first event after such a pause is announced at once, and not with the next beat.
  static constexpr Duration kPause = std::chrono::seconds(2);
  // A bucket that is missing or forbidden is forgotten when it has not been used for so long.
  static constexpr Duration kRefusedKept = std::chrono::seconds(60);

  // `has_one_bucket`: the store puts the events of all buckets into one, as a collector does with
  // those of an agent. Only the least seal is sent then.
  SealSchedule(std::string name, std::vector<std::string> former, bool has_one_bucket = false)
      : name_(std::move(name)), former_(std::move(former)), has_one_bucket_(has_one_bucket) {}

  // The collector has, or expects, events of `bucket`. Returns whether the answer to its first
  // announcement is outstanding.
  bool Use(std::string_view bucket, Instant now);
  // Whether that holds for any bucket.
  bool HasNewBuckets() const { return new_buckets_ > 0; }
  // Whether Use has made an announcement due since the last Tick.
  bool needs_tick() const { return needs_tick_; }
  // The seals of the present name promise too much, and a seal never goes back.
  void Rename(std::string name);

  // Returns the seals to send now. `is_beat` is true once a second; only then are failed seals
  // repeated. Answer each with Handle.
  std::vector<SealToSend> Tick(const BucketSeals& sealed, bool is_beat, Instant now);
  void Handle(const SealToSend& sent, const Status& status, Instant now);

  // The collector stops, with punctual events of the `uncommitted` buckets. If there are none,
  // returns a leave of each of its names; else, a leave of each other bucket. Answer each with
  // Handle, and call Tick no more.
  std::vector<SealToSend> Leave(const BucketSeals& sealed,
                                const std::set<std::string>& uncommitted = {});

  const std::string& name() const { return name_; }
  const std::vector<std::string>& former() const { return former_; }  // they have not left yet
  std::vector<std::string> Buckets() const;

 private:
  enum class State : std::uint8_t { kDue, kSent, kFailed, kAnnounced };
  struct Bucket {
    State state = State::kDue;
    bool is_new = true;          // no announcement was answered
    bool is_inherited = false;   // only a former name may hold its seconds open
    bool is_refused = false;     // the last answer said that it is missing or forbidden
    bool carries_beats = false;  // an announcement has succeeded, and the bucket still exists
    bool is_raising = false;     // a raise is queued or under way
    Epoch raised = {};           // by the last raise that succeeded
    bool is_used = false;        // since its last announcement was sent
    Instant used_at = {};
    Instant announced_at = {};
  };

  Epoch SealIn(const std::string& bucket, const BucketSeals& sealed) const;
  void Announce(const BucketSeals& sealed, Instant now, std::vector<SealToSend>* seals);
  void QueueRaises(const BucketSeals& sealed);
  void Raise(const BucketSeals& sealed, std::vector<SealToSend>* seals);
  void PrepareRetries(Instant now);
  void HandleAnnouncement(const Status& status, Bucket* bucket);
  // The bucket that carries the seals of all buckets; null: there is none.
  const std::string* FindCarrier() const;

  std::string name_;
  std::vector<std::string> former_;
  const bool has_one_bucket_;
  std::map<std::string, Bucket, std::less<>> buckets_;
  std::size_t new_buckets_ = 0;
  std::size_t announcing_ = 0;
  std::deque<std::string> raises_;  // the buckets whose raise is queued
  std::size_t raising_ = 0;
  std::string failed_carrier_;  // the next bucket after it takes over
  Instant heard_at_ = {};       // when a seal last succeeded
  bool has_ticked_ = false;
  bool needs_tick_ = false;
};

}  // namespace carillon
