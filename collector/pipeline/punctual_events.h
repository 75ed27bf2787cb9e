#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time/clock.h"
#include "collector/pipeline/claim_stage.h"
#include "collector/pipeline/intake.h"
#include "collector/pipeline/spool_format.h"

namespace carillon {

// Counts, by bucket and second, the punctual events that a collector has taken and that are in no
// record of its outbox yet. It does not matter where they wait: for the disk, a copy, claims, or in
// a batch. An event is punctual if it arrives no later than the lateness after the end of its
// second. Late events are not counted, so no stream of them holds back a seal.
//
//   Find --> Add --HandleKept--> HandleWritten, for each event
//             \--> Remove
//
// Pure. One caller at a time. Memory: about 180 bytes for each request that waits, and 32 for each
// change of the second or the bucket within it.
class PunctualEvents {
 public:
  // The events of a request from `first` to before `limit`, all punctual, and of one second and
  // bucket.
  struct Run {
    std::shared_ptr<const std::string> bucket;
    Epoch epoch;
    std::uint32_t first = 0;
    std::uint32_t limit = 1;
  };
  using Runs = std::vector<Run>;  // ascending by place

  // The last second whose lateness had passed at this time, in microseconds since 1970.
  static Epoch LastClosed(std::int64_t wall_us, Duration lateness);
  // The events of `request` after the second `closed`. `fates` is empty, or has one for each event:
  // those that the outbox has covered are left out.
  static Runs Find(const IntakeRequest& request, Epoch closed,
                   std::span<const EventFate> fates = {});

  void Add(const Runs& runs);
  void Remove(const Runs& runs);
  // The request whose `runs` were added is record `request` of the intake.
  void HandleKept(Runs runs, std::uint64_t request);
  // The outbox has these events in a chunk, or as duplicates. Each event is reported once. Events
  // that were not counted are ignored.
  void HandleWritten(std::span<const CoveredEvent> events);

  // For each bucket with a counted event, the first second that has one.
  std::map<std::string, Epoch> Oldest() const;

 private:
  struct Request {
    Runs runs;
    std::size_t left = 0;  // events
  };
  void Subtract(const Run& run, std::uint64_t events);

  std::map<std::string, std::map<Epoch, std::uint64_t>> events_;  // none is empty, or 0
  std::map<std::uint64_t, Request> requests_;                     // by number
};

}  // namespace carillon
