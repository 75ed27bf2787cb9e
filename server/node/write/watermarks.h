#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/model/chunk_info.h"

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
// A writer is live from its first seal until it says that it leaves, and for kWriterLifeSeconds
// after its last seal at most. When none is live, the greatest seal stands. What was complete once
// stays complete: a writer that begins there adds late events. No second is complete before it has
// begun.
//
// A seal may only be heard when everything that it promises is durable. So what a list may call
// complete is what was sealed before its manifests were read: take Known then, and ask MarksAfter
// when all that answered have told their seals.
//
// Pure. Memory: a writer each, at most kMaxWriters a (bucket, dc): then the one heard longest ago
// is forgotten.
class Watermarks {
 public:
  static constexpr std::uint64_t kWriterLifeSeconds = 120;
  static constexpr std::size_t kMaxWriters = 4096;

  using Marks = std::map<std::string, Epoch>;  // by dc: complete up to there

  // What had been sealed at some time.
  struct Known {
    std::map<std::pair<std::string, std::uint64_t>, Epoch> seals;  // by dc and writer
    Marks complete;                                                // said before
  };

  // From now on, a seal that no node would accept at this time promises nothing. If the clock was
  // set back, that also holds for the seals that were heard before.
  void HandleTime(std::uint64_t now_seconds, std::uint64_t max_future_seconds);

  // A seal never goes back: a lesser one only shows that the writer lives.
  void Hear(const HeardSeal& heard);
  // A list was whole and said that seconds of this dc are complete up to `epoch`.
  void HearComplete(const std::string& bucket, const std::string& dc, Epoch epoch);

  Known KnownOf(const std::string& bucket) const;
  // Up to where every writer that is live now had sealed by then. A dc of which nothing had been
  // sealed is missing.
  Marks MarksAfter(const Known& known, const std::string& bucket, std::uint64_t now_seconds) const;
  // By what is known now.
  Marks MarksOf(const std::string& bucket, std::uint64_t now_seconds) const {
    return MarksAfter(KnownOf(bucket), bucket, now_seconds);
  }
  bool HasLiveWriter(const std::string& bucket, const std::string& dc,
                     std::uint64_t now_seconds) const;

  // All that counts of a bucket, for another node: it hears each by Hear.
  std::vector<HeardSeal> SealsOf(const std::string& bucket, std::uint64_t now_seconds) const;

 private:
  struct Writer {
    Epoch sealed;
    std::uint64_t heard_at = 0;
    bool has_left = false;

    void Hear(const Seal& seal, std::uint64_t heard_at);
    bool IsLive(std::uint64_t now_seconds) const {
      return !has_left && heard_at + kWriterLifeSeconds >= now_seconds;
    }
  };
  using Writers = std::map<std::uint64_t, Writer>;

  Writer Find(const std::string& dc, std::uint64_t number, Writer writer) const;
  void ForgetOldest(const std::string& dc, Writers* writers) const;

  std::map<std::pair<std::string, std::string>, Writers> writers_;  // by bucket, dc
  std::map<std::string, Writers> of_all_buckets_;                   // by dc
  std::map<std::pair<std::string, std::string>, Epoch> complete_;   // by bucket, dc
  Epoch horizon_{kMaxEpoch};          // later marks are from a clock that was ahead
  std::uint64_t latest_seconds_ = 0;  // the latest time since the clock was last set back
};

}  // namespace carillon
