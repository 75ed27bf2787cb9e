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
//   and again after a long time without contact, in which the cluster may have given the writer up.
// * A *beat* seals all announced buckets with one commit, once a second. It has the least seal.
// * A *raise* seals one bucket that is ahead of the beat, because another bucket is stuck.
// * A *sign-off* ends a former writer number of this spool. It follows the announcements in the
//   buckets that were used before the first Tick, so no second completes between the two writers.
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
  // A bucket that is missing or forbidden is forgotten when it has not been used for so long.
  static constexpr Duration kRefusedKept = std::chrono::seconds(60);

  SealSchedule(std::uint64_t number, std::vector<std::uint64_t> former)
      : number_(number), former_(std::move(former)) {}

  // The collector has, or expects, events of `bucket`. Returns whether the answer to its first
  // announcement is outstanding.
  bool Use(std::string_view bucket, Instant now);
  // Whether that holds for any bucket.
  bool HasNewBuckets() const { return new_buckets_ > 0; }
  // The seals of the present number promise too much: another writer takes its place.
  void Renumber(std::uint64_t number);

  // Returns the seals to send now. `is_beat` is true once a second; only then are failed seals
  // repeated. Answer each with Handle.
  std::vector<SealToSend> Tick(const BucketSeals& sealed, bool is_beat, Instant now);
  void Handle(const SealToSend& sent, const Status& status, Instant now);

  // The collector stops, with punctual events of the `uncommitted` buckets. If there are none,
  // returns the sign-offs of all its numbers; else, a sign-off in each other bucket. Answer each
  // with Handle, and call Tick no more.
  std::vector<SealToSend> Leave(const BucketSeals& sealed,
                                const std::set<std::string>& uncommitted = {});
  // The numbers for which the cluster may still wait.
  std::vector<std::uint64_t> Unfinished() const;

  std::uint64_t number() const { return number_; }

 private:
  enum class State : std::uint8_t { kDue, kSent, kFailed, kAnnounced };
  struct Bucket {
    State state = State::kDue;
    bool is_new = true;          // no announcement was answered
    bool is_inherited = false;   // a former writer may hold its seconds open
    bool is_refused = false;     // the last answer said that it is missing or forbidden
    bool carries_beats = false;  // an announcement has succeeded, and the bucket still exists
    bool is_raising = false;     // a raise is queued or under way
    Epoch raised = {};           // by the last raise that succeeded
    Instant used_at = {};
  };

  void Announce(const BucketSeals& sealed, std::vector<SealToSend>* seals);
  void QueueRaises(const BucketSeals& sealed);
  void Raise(const BucketSeals& sealed, std::vector<SealToSend>* seals);
  void PrepareRetries(Instant now);
  void HandleAnnouncement(const Status& status, Bucket* bucket);
  // The bucket that carries the seals of all buckets; null: there is none.
  const std::string* FindCarrier() const;

  std::uint64_t number_;
  std::vector<std::uint64_t> former_;
  std::map<std::string, Bucket, std::less<>> buckets_;
  std::size_t new_buckets_ = 0;
  std::size_t announcing_ = 0;
  std::deque<std::string> raises_;  // the buckets whose raise is queued
  std::size_t raising_ = 0;
  std::string failed_carrier_;  // the next bucket after it takes over
  Instant heard_at_ = {};       // when a seal last succeeded
  bool has_ticked_ = false;
  bool is_live_ = false;  // the cluster may have heard an announcement, and no sign-off
};

}  // namespace carillon
