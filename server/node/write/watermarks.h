#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/model/chunk_info.h"
#include "server/node/write/outages.h"
#include "server/node/write/writer_status.h"

namespace carillon {

// A seal, and when this node heard it.
struct HeardSeal {
  std::string bucket;
  std::string dc;
  Seal seal;
  std::uint64_t heard_at = 0;  // seconds since 1970
};

// Up to where the seconds of each (bucket, dc) are complete: the least seal of its live writers.
//
// A writer is live from its first seal until it says that it leaves, or is given up. When none is
// live, the greatest seal stands. What was complete once stays complete: a writer that begins there
// adds late events. No second is complete before it has begun.
//
// A writer is given up after kWriterLifeSeconds of silence in which the cluster could have heard
// it. So these do not count:
//
//   * The cluster's Outages.
//   * The time before an attempt that the cluster has failed to store (HearAttempt).
//   * A cut between the cluster and all writers of the dc. The cluster can tell that from their
//     death only afterwards: when one returns, those that fell silent with it get their time again.
//
// A seal may only be heard when everything that it promises is durable. So what a list may call
// complete is what was sealed before its manifests were read: take Known then, and ask MarksAfter
// when all that answered have told their seals.
//
// Pure. Memory: a (bucket, dc) has about kMaxWriters live and kMaxFormerWriters other writers at
// most. Cost of a question about a bucket: linear in its writers.
class Watermarks {
 public:
  static constexpr std::uint64_t kWriterLifeSeconds = 120;
  // WritersOf has a writer that is not live until this much listening time after its last seal.
  static constexpr std::uint64_t kListedSeconds = kWriterLifeSeconds + 900;
  // All writers of a dc may be cut off if a list finds them silent for this long.
  static constexpr std::uint64_t kQuietSeconds = 45;
  // Beyond this number, one entry stands for many live writers until they would be given up.
  static constexpr std::size_t kMaxWriters = 65'536;
  static constexpr std::size_t kMaxFormerWriters = 4096;
  // The numbers from this one on belong to no writer.
  static constexpr std::uint64_t kReservedNumbers = Seal::kMarks - 3;

  using Marks = std::map<std::string, Epoch>;  // by dc: complete up to there

  // What had been sealed in a dc at some time.
  struct KnownOfDc {
    // By writer. One that had left lately has sealed every epoch.
    std::vector<std::pair<std::uint64_t, Epoch>> seals;
    Epoch greatest;
    std::optional<Epoch> complete;  // said before
  };
  using Known = std::map<std::string, KnownOfDc>;

  // From now on, a seal that no node would accept at this time promises nothing. If the clock was
  // set back, that also holds for the seals that were heard before.
  void HandleTime(std::uint64_t now_seconds, std::uint64_t max_future_seconds);
  // This node could not hear writers in these seconds.
  void HandleOutage(const EpochRange& seconds) { outages_.Add(seconds); }

  // A seal never goes back: a lesser one only shows that the writer lives. `origin`: of the
  // request, if this node has coordinated it.
  void Hear(const HeardSeal& heard, const WriterOrigin& origin = {});
  // The writer has tried to send this seal. That promises nothing, and announces no writer.
  void HearAttempt(const HeardSeal& attempt);
  // A list was whole, and said that the seconds of the bucket are complete up to `marks`.
  void HandleListed(const std::string& bucket, const Marks& marks, std::uint64_t now_seconds);

  Known KnownOf(const std::string& bucket, std::uint64_t now_seconds) const;
  // Up to where every writer that is live now, or has left since, had sealed by then. A dc of which
  // nothing had been sealed is missing.
  Marks MarksAfter(const Known& known, const std::string& bucket, std::uint64_t now_seconds) const;
  // By what is known now.
  Marks MarksOf(const std::string& bucket, std::uint64_t now_seconds) const {
    return MarksAfter(KnownOf(bucket, now_seconds), bucket, now_seconds);
  }
  bool HasLiveWriter(const std::string& bucket, const std::string& dc,
                     std::uint64_t now_seconds) const;
  // The live writers, and those heard within kListedSeconds, by dc and number.
  std::vector<WriterStatus> WritersOf(const std::string& bucket, std::uint64_t now_seconds) const;

  // All that counts of a bucket, for another node: it hears each by Hear.
  std::vector<HeardSeal> SealsOf(const std::string& bucket, std::uint64_t now_seconds) const;

 private:
  struct Heard {
    Epoch sealed;
    std::uint64_t at = 0;
    bool has_left = false;
    EpochRange silence = {};  // its last one of kQuietSeconds or more that has ended

    void HandleSign(std::uint64_t heard_at);
  };
  struct Writer {
    Heard heard;
    std::unique_ptr<WriterOrigin> origin;
  };
  struct Writers {
    std::map<std::uint64_t, Writer> by_number;
    std::size_t trim_at = 0;        // at this size
    std::optional<Epoch> complete;  // said by a list
    std::uint64_t quiet_since = 0;  // the last sign before the latest silence of all; 0: none
  };
  // A writer of a bucket, with what it has said for all its buckets.
  struct Joined {
    std::uint64_t number = 0;
    Heard heard;
    const Writer* of_bucket = nullptr;
    const Writer* of_all = nullptr;  // null: it has said nothing
    bool is_recent = false;          // not silent for too long

    bool is_live() const { return is_recent && !heard.has_left; }
  };

  Writers& WritersFor(const HeardSeal& heard);
  void HearComplete(const std::string& bucket, const std::string& dc, Epoch epoch);
  // By number. They are valid until the next change.
  std::vector<Joined> Join(const std::string& dc, const Writers& writers,
                           std::uint64_t now_seconds) const;
  // Calls visit(dc, writers) for each dc of the bucket.
  template <typename Visit>
  void ForEachDc(const std::string& bucket, const Visit& visit) const;
  void Trim(const HeardSeal& heard, Writers* writers) const;
  static void Fold(std::vector<Joined> live, Writers* writers);

  std::map<std::string, std::map<std::string, Writers>> writers_;  // by bucket, dc
  std::map<std::string, Writers> of_all_buckets_;                  // by dc
  Outages outages_;
  Epoch horizon_{kMaxEpoch};          // later marks are from a clock that was ahead
  std::uint64_t latest_seconds_ = 0;  // the latest time since the clock was last set back
};

}  // namespace carillon
