#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "collector/pipeline/parked_chunks.h"
#include "collector/pipeline/stale_budget.h"

namespace carillon {

struct WindowLimits {
  std::size_t chunks = 30'000;  // loaded, in all lanes together
  std::size_t reserved = 32;    // live chunks, and as many of the backlog, that any lane may load
};

// Decides which waiting chunks of the outbox are *loaded*, and so known to the sender, which costs
// about 1 KB for each. The other chunks are *parked* (ParkedChunks).
//
// The chunks of one tenant and bucket form a lane. A lane may load as many chunks as stay free for
// the other lanes, so a bucket that refuses writes does not hold up the others. Its backlog gets
// only a part of that room, so live chunks (StaleBudget) pass a backlog of any length. A backlog is
// loaded in order of arrival.
//
// Pure. One caller at a time.
class OutboxWindow {
 public:
  struct Lane {
    std::string tenant;
    std::string bucket;
    bool postponed = false;  // the chunks that the sender has given back form a lane of their own
    friend auto operator<=>(const Lane&, const Lane&) = default;
  };

 private:
  struct Use {
    ParkedChunks parked;
    std::size_t live = 0;  // loaded as live chunks
    std::size_t backlog = 0;
  };
  using Lanes = std::map<Lane, Use>;

 public:
  // The room of one loaded chunk. Valid until it is passed to Release.
  class Seat {
   public:
    const Lane& lane() const { return lane_->first; }

   private:
    friend class OutboxWindow;
    Lanes::iterator lane_;
    bool live_ = false;
  };
  // Chunks that are no longer parked. Each has a seat that equals `seat`.
  struct Seated {
    Seat seat;
    ParkedChunks::Chunks chunks;
  };

  explicit OutboxWindow(WindowLimits limits) : limits_(limits) {}

  // Returns a seat for a new chunk, or parks the chunk. `now`: seconds since 1970.
  std::optional<Seat> Admit(const Lane& lane, const ParkedChunk& chunk, std::uint64_t now);
  void Park(const Lane& lane, const ParkedChunk& chunk) { lanes_[lane].parked.Push(chunk); }
  void Release(const Seat& seat);

  // Seats up to one block of parked chunks. The lanes take turns. nullopt: no lane has room.
  std::optional<Seated> SeatNext(std::uint64_t now);
  // Seats one block's records up to `number`, with or without room. nullopt: there is none.
  std::optional<Seated> SeatBlockUpTo(std::uint64_t number);
  // As ParkedChunks::RemoveIf, for all lanes.
  void RemoveIf(const std::function<bool(const Lane&, const ParkedChunk&)>& removes);
  void ForEachLane(const std::function<void(const Lane&, const ParkedChunks&)>& visit) const;

  std::size_t loaded() const { return loaded_; }

 private:
  std::size_t RoomOf(const Use& use, bool live) const;
  Seat Occupy(Lanes::iterator lane, bool live, std::size_t count);
  static bool IsIdle(const Use& use);

  const WindowLimits limits_;
  const StaleBudget stale_{StaleLimits()};  // only for IsLive
  Lanes lanes_;                             // those with a loaded or a parked chunk
  Lane last_;                               // whose turn it was
  std::size_t loaded_ = 0;
};

}  // namespace carillon
