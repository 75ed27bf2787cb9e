#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/http/follow_request.h"

namespace carillon {

// Streams complete seconds: a head line with the number of events, and then those events
// (docs/using/READING.md, "Complete seconds").
//
// The number must be true whatever a writer has committed, and a chunk may vanish before it is
// read. So the stream reads a second before it sends the head. It holds up to kMaxHeldBytes of
// events, and reads a larger second twice. If the two readings differ, the response breaks off.
// For a fresh second whose chunks a node has checked, the manifest replaces the first reading.
//
// Memory: that, and what TailDriver and an EventStream need.
class CompleteStream final : public BodyStream {
 public:
  static constexpr std::size_t kMaxHeldBytes = std::size_t{8} << 20;
  // The commits of a second that is younger than this have just found its chunks. If one is gone
  // all the same, the response breaks off, and a later request counts the chunks that are left.
  static constexpr std::uint64_t kFreshSeconds = 5;
  // Of a longer run of seconds without events, only the last gets a head.
  static constexpr std::uint64_t kMaxEmptyHeads = 60;

  // `context` and all that it names outlive it. Requires: `request.tail.marks->replaces`.
  CompleteStream(const RouteContext& context, FollowRequest request, Lease permit);

  Piece Next(std::function<void()> wake) override;

 private:
  // The chunks that go under one head.
  struct Part {
    enum class Kind : std::uint8_t { kFirst, kLate, kReplacement };
    Epoch epoch;
    Kind kind = Kind::kFirst;
    std::vector<ChunkInfo> chunks = {};
    std::vector<std::string> without = {};  // unless it is the first
    // What the reading has found.
    std::uint64_t events = 0;
    std::vector<SharedBytes> pieces = {};
    bool is_partial = false;
    bool has_lost_chunk = false;  // to a deletion
  };
  enum class Reading : std::uint8_t { kHolding, kCounting, kSending };

  Piece Advance(const std::function<void()>& wake);
  void Take(TailDriver::Step step);
  std::size_t BytesOf(const Part& part) const;
  bool TrustsCountsOf(const Part& part) const;
  void BeginReading();
  void ReadMore();
  std::optional<Piece> Read(const std::function<void()>& wake);
  Part* PartOf(const ChunkKey& key);
  void FinishParts();
  bool QueueOrDrop(const Part& part);
  void QueueEmptySeconds(Epoch limit);
  void QueueHead(const TailMark& mark, Part::Kind kind, std::uint64_t events);
  void FlushHeads();

  const RouteContext& context_;
  const FollowRequest request_;
  const Lease permit_;
  TailDriver driver_;
  Tail& tail_;
  std::deque<Part> parts_;  // listed, and not yet sent; by time

  Reading reading_ = Reading::kHolding;
  std::size_t reading_parts_ = 0;  // the first ones of `parts_`
  std::vector<ChunkInfo> unread_;  // their chunks that `events_` has not been asked for
  std::unique_ptr<EventStream> events_;
  Part* current_ = nullptr;     // of the next piece of `events_`
  std::uint64_t promised_ = 0;  // by the head of a second that is read again
  Lease held_;
  std::size_t held_bytes_ = 0;

  Bytes heads_;                       // they follow `ready_`
  std::deque<SharedBytes> ready_;     // to be sent
  std::vector<std::string> notices_;  // for the next head
  std::optional<Instant> sent_at_;    // nullopt: the response's head is not sent yet
};

}  // namespace carillon
