#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/event_origin.h"
#include "client/client.h"
#include "tools/carillon/input/event_parser.h"

namespace carillon {

// Passes on the events of one input that an earlier load of it has not stored.
//
// Chunks of an input are found by their numbers (ChunkNumberOf). Where one begins, events are held
// back until they are as many bytes as it has: then its number says whether it holds these lines.
// So an input may have been cut anywhere, or have grown since.
//
// A chunk from which single events were removed (RemoveEvents) is made whole again, in its place.
//
// One caller at a time. Memory: kMaxHeldBytes, and kMaxKnownChunks of what the lists say. Cost: a
// list for each 10,000 chunks that the bucket has in the range of the events.
class StoredBefore {
 public:
  // What the bucket has in a range, of the events' dc and cell.
  using List = std::function<StatusOr<SecondsPage>(EpochRange)>;
  // Stores the lines of a chunk that has only some of them now. IsRemoved: the chunk is gone.
  using Restore = std::function<Status(const EventPlace&, std::uint64_t number, ByteSpan lines)>;
  using Sink = std::function<Status(const EventOrigin&, const EventPlace&, std::string_view text)>;

  StoredBefore(std::uint64_t source, List list, Restore restore, Sink sink)
      : source_(source),
        list_(std::move(list)),
        restore_(std::move(restore)),
        sink_(std::move(sink)) {}

  // Errors are those of the list and the sink.
  Status Add(std::uint64_t record, const EventPlace& place, std::string_view text);
  // Passes on what is still held back. Events may follow.
  Status Flush();

  // Events that were stored before.
  std::uint64_t events() const { return events_; }

  static constexpr std::size_t kMaxHeldBytes = 64u << 20;
  static constexpr std::size_t kMaxKnownChunks = 500'000;

 private:
  // The events of one second, type, and subtype.
  using Stream = std::pair<Epoch, std::uint64_t>;
  struct Known {
    std::uint64_t number = 0;
    std::uint64_t raw_bytes = 0;
    std::uint64_t events = 0;
  };
  struct Line {
    std::uint64_t record = 0;
    std::size_t end = 0;  // in Held::lines, behind its newline
  };
  struct Held {
    std::string type;
    std::string subtype;
    Bytes lines;
    std::vector<Line> records;
    std::vector<Known> chunks;  // that may hold them, all larger
  };
  using HeldStreams = std::map<Stream, Held>;

  Status Look(Epoch epoch);
  void Learn(const SecondsPage& page);
  Status Pass(std::uint64_t record, const EventPlace& place, std::string_view text);
  Status Hold(HeldStreams::iterator held, std::uint64_t record, std::string_view text);
  Status Release(HeldStreams::iterator held);
  Held Take(HeldStreams::iterator held);

  const std::uint64_t source_;
  const List list_;
  const Restore restore_;
  const Sink sink_;
  std::map<Epoch, Epoch> looked_;  // ranges that were asked for: beginnings, ends
  std::uint64_t look_back_ = 0;    // seconds, for an input that goes back in time
  std::multimap<std::pair<Stream, std::uint64_t>, Known> known_;  // by the place in their number
  HeldStreams held_;
  std::size_t held_bytes_ = 0;
  std::uint64_t events_ = 0;
};

}  // namespace carillon
