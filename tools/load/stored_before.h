#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/model/epoch_set.h"
#include "base/model/event_origin.h"
#include "client/client.h"
#include "tools/load/event_parser.h"
#include "tools/load/input_identities.h"

namespace carillon {

// Passes on the events of an input, except those that an earlier load of that input has stored.
//
// A load derives each chunk's number from the input and the chunk's lines (ChunkNumberOf). The
// number shows the input record at which a stored chunk begins. From that record on, events are
// buffered until they reach that chunk's size. If they yield the same chunk number, they are
// already stored, and are skipped. So the earlier load may have stopped anywhere, and the input may
// have grown.
//
// A chunk from which single events were removed (RemoveEvents) is restored with all of its events.
//
// A chunk may hold the same records as different JSON (stored_form.h). If a chunk begins at a
// record but its number does not match, the chunk is read, and its events are compared one by one.
// Chunks of other inputs can begin there too, so this search ends after kMaxVainReads misses in a
// row.
//
// One caller at a time. Memory: kMaxHeldBytes, and the metadata of kMaxKnownChunks chunks. Cost:
// one list request for each 10,000 chunks that the bucket has in the range of the events.
class StoredBefore {
 public:
  // Lists the bucket's chunks in a range of seconds, for the dc and cell that the load writes to.
  using List = std::function<StatusOr<SecondsPage>(EpochRange)>;
  // Stores all `lines` of a chunk again, after some of its events were deleted. If the whole chunk
  // has been removed meanwhile, it returns an error for which SaysRemoved is true.
  using Restore = std::function<Status(const EventPlace&, std::uint64_t number, ByteSpan lines)>;
  // Repeats the commit of an already stored chunk whose events this load skips. In the key of
  // `chunk`, only the number is set. If the chunk replaced older chunks, `removed` has their
  // numbers, and their removal must be committed with it. `lines`: its events, for the case that it
  // proves lost; empty if it has just been read.
  using Confirm = std::function<Status(const EventPlace&, ChunkInfo chunk,
                                       const std::vector<std::uint64_t>& removed, ByteSpan lines)>;
  // Reads the events of a stored chunk. Null if every load converts this input to the same JSON, so
  // that no chunk has to be read and compared.
  using Read = std::function<StatusOr<Bytes>(const EventPlace&, std::uint64_t number)>;
  using Sink = std::function<Status(const EventOrigin&, const EventPlace&, std::string_view json)>;

  StoredBefore(InputIdentity input, List list, Read read, Restore restore, Confirm confirm,
               Sink sink)
      : source_(input.source),
        former_sources_(std::move(input.former)),
        list_(std::move(list)),
        read_(std::move(read)),
        restore_(std::move(restore)),
        confirm_(std::move(confirm)),
        sink_(std::move(sink)) {}

  // Takes the input's next event, and skips it, buffers it, or passes it to the Sink callback.
  // Errors are those of the constructor's callbacks. FAILED_PRECONDITION: an earlier load converted
  // the same input records to different JSON, and some events of its chunk were deleted since, so
  // it is unknown which records that chunk covered.
  Status Add(std::uint64_t record, const EventPlace& place, std::string_view json);
  // Passes the buffered events of `seconds` to the sink. Add may be called again afterwards.
  Status Flush(EpochRange seconds = kEveryEpoch);
  // The oldest of `seconds` that has buffered events.
  std::optional<Epoch> OldestHeld(EpochRange seconds) const;

  // The number of events that were skipped because an earlier load stored them.
  std::uint64_t events() const { return events_; }

  static constexpr std::size_t kMaxHeldBytes = 64u << 20;
  static constexpr std::size_t kMaxKnownChunks = 500'000;
  static constexpr int kMaxVainReads = 64;

 private:
  // The events of one second, type, and subtype.
  using Stream = std::pair<Epoch, std::uint64_t>;
  struct Known {
    std::uint64_t number = 0;
    std::uint64_t raw_bytes = 0;
    std::uint64_t events = 0;
    std::uint32_t value_bytes = 0;
    std::uint32_t value_crc = 0;
    std::vector<std::uint64_t> removed = {};  // its predecessors, and its restore mark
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

    std::string_view JsonAt(std::size_t index) const;
  };
  using HeldStreams = std::map<Stream, Held>;

  bool IsOfInput(const Known& chunk, std::uint64_t record, ByteSpan lines) const;
  Status Look(Epoch epoch);
  void Learn(const SecondsPage& page);
  Status Pass(std::uint64_t record, const EventPlace& place, std::string_view json);
  Status Hold(HeldStreams::iterator held, std::uint64_t record, std::string_view json);
  StatusOr<bool> FindOtherForm(const Stream& stream, const Held& held);
  bool SkipOtherForm(const Stream& stream, std::string_view json);
  Status Keep(const EventPlace& place, const Known& chunk, ByteSpan lines = {});
  Status Release(HeldStreams::iterator held);
  Held Take(HeldStreams::iterator held);

  const std::uint64_t source_;
  const std::vector<std::uint64_t> former_sources_;
  const List list_;
  const Read read_;
  const Restore restore_;
  const Confirm confirm_;
  const Sink sink_;
  std::map<Epoch, Epoch> looked_;  // the listed ranges: first second, limit
  std::uint64_t look_back_ = 0;    // seconds, for an input that goes back in time
  std::multimap<std::pair<Stream, std::uint64_t>, Known> known_;  // by PlaceOfNumber
  HeldStreams held_;
  // Events that an earlier load stored as different JSON, and that no input record has matched yet.
  std::map<Stream, std::deque<std::string>> other_forms_;
  int vain_reads_ = 0;
  std::size_t held_bytes_ = 0;
  std::uint64_t events_ = 0;
};

}  // namespace carillon
