#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/model/completeness.h"
#include "base/text/json_writer.h"
#include "base/time/clock.h"

namespace carillon {

// Adds those of the members `unsealed`, `partial`, and `without` that apply.
void AddFlags(const TailMark& mark, JsonWriter* json);

// Decides up to which second a Tail may give a mark, and when it lists to find that out.
//
// A second is complete when the watermark of each dc with a live writer has reached it. As for an
// export, a dc without a live writer holds nothing back. If no dc has one, the reader gets a
// notice, and a second counts as complete when it has settled (base/model/settled.h). A second
// also gets its mark when a list says that nobody waits for its missing writers any longer.
//
// A mark needs a list of its seconds that is not partial, and is not older than the watermark. So
// a mark does not depend on the change log.
//
// No log reports a seal, and only some nodes hear it. The watermark therefore comes from lists of
// the first incomplete second: four a second, and more around the time at which the next advance
// is due. While seconds have many chunks, those lists ask for kEmptySecond instead, and a second is
// listed only once it is complete. Pure. One caller at a time.
class TailMarks {
 public:
  static constexpr Duration kSlowInterval = std::chrono::milliseconds(250);
  static constexpr Duration kFastInterval = std::chrono::milliseconds(25);
  static constexpr std::size_t kManyChunks = 100;
  // No bucket takes events for it, so its list brings only the watermarks.
  static constexpr EpochRange kEmptySecond{.first = Epoch(kMaxEpoch - 1),
                                           .limit = Epoch(kMaxEpoch)};
  // The reader gets a notice when a dc's live writers are this far behind.
  static constexpr std::uint64_t kLagNoticeSeconds = 60;

  // Gives marks for `range`. If `dc` is not empty, only its writers count.
  TailMarks(EpochRange range, std::string dc);

  // The first second without a mark.
  Epoch unmarked() const { return unmarked_; }
  // The seconds before this one were listed when they were complete.
  Epoch listed() const { return listed_; }
  bool has_ended() const { return unmarked_ >= limit_; }

  void HandleTime(Instant now);
  // What to list now. nullopt: nothing before list_at().
  std::optional<EpochRange> Wanted() const;
  Instant list_at() const { return listed_ < limit_ ? list_at_ : Instant::max(); }

  struct List {
    EpochRange range;  // that the page covers
    bool partial = false;
    std::span<const std::pair<std::string, Epoch>> watermarks;
    std::span<const std::string> idle_dcs;
    std::span<const MissingWriter> without;
    Epoch waited_to;
    Epoch second;  // of the wall clock, before the request
    Instant asked_at;
    Instant answered_at;
    std::size_t chunks = 0;
  };
  // Takes each list of the tail, also one that Wanted did not ask for.
  void HandleList(const List& list, std::vector<std::string>* notices);
  // A chunk of this second was listed, but not delivered. The second needs another list.
  void Reopen(Epoch epoch);

  // Returns the next mark before the second `unread`, if there is one.
  std::optional<TailMark> Take(Epoch unread);

 private:
  void Advance(const List& list);
  void HandleWatermarks(const List& list, std::vector<std::string>* notices);
  void HandleNoWriter(const List& list, std::vector<std::string>* notices);
  void HandleSealed(Epoch limit, Instant now);
  Instant NextListAt(const List& list) const;

  const Epoch limit_;
  const std::string dc_;
  // These three are limits of ranges, and ascend.
  Epoch unmarked_;
  Epoch listed_;
  Epoch complete_;
  Epoch sealed_;     // the first second that the watermarks do not cover
  Epoch waited_to_;  // as in the last list
  Epoch passed_to_;  // the seconds before it were listed without waiting for a live writer
  std::vector<MissingWriter> without_;  // of the seconds that are listed, and have no mark

  std::vector<std::string> idle_dcs_;  // in the last list
  std::optional<Instant> idle_since_;  // of all dcs
  bool told_of_no_writer_ = false;
  bool told_of_lag_ = false;

  bool has_many_chunks_ = false;  // the last list of the first incomplete second had
  bool is_due_ = true;
  Instant list_at_;
  Instant advance_at_;  // the earliest time at which the watermark is likely to advance
};

}  // namespace carillon
