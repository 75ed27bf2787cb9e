#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "base/ids.h"

namespace carillon {

// Computes the last second for which a collector has committed all punctual events. An event is
// punctual if it arrives no later than the allowed lateness after the end of its second. A late
// event is still stored under its own second, but does not delay the seal.
//
// A request is in flight from Begin until its events are added to open batches (HandlePacked). A
// batch is written once its second's lateness has passed. It then waits in the outbox, the spool's
// log of chunks to send, to be committed. Times are wall clock times, in milliseconds since 1970.
//
// Pure. One caller at a time. Memory: two words for each request in flight.
class SealBounds {
 public:
  explicit SealBounds(std::int64_t lateness_ms) : lateness_ms_(lateness_ms) {}

  using Token = std::multiset<std::int64_t>::const_iterator;
  // Records that a request has arrived and is in flight. Pass the token to End or HandleKept.
  Token Begin(std::int64_t now_ms) { return on_the_way_.insert(now_ms); }
  // Ends a request that Begin has recorded, so that it does not hold back the seal. Call it when
  // the request was refused, or waits only for its commit.
  void End(Token token) { on_the_way_.erase(token); }
  // HandleKept records that the request is in the spool as record `number`. It keeps holding back
  // the seal until HandlePacked(number) reports that its events are in batches. HandlePacked
  // ignores an unknown number.
  void HandleKept(Token token, std::uint64_t number) { kept_.emplace(number, token); }
  void HandlePacked(std::uint64_t number);

  // Returns the last second that may be sealed. It decreases only when the clock was set back.
  // `written_ms`: every batch of events that had to be written by that time is in the outbox.
  // `waiting`: the first second after sealed() with an uncommitted chunk in the outbox.
  Epoch Advance(std::int64_t written_ms, std::optional<Epoch> waiting);
  Epoch sealed() const { return sealed_; }

 private:
  const std::int64_t lateness_ms_;
  std::multiset<std::int64_t> on_the_way_;
  std::map<std::uint64_t, Token> kept_;  // by number
  Epoch sealed_{0};
};

}  // namespace carillon
