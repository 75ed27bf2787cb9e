#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/chunk/dictionary_cache.h"
#include "base/model/shortfall.h"
#include "query/events/event_lines.h"
#include "server/http/dictionary_fetch.h"
#include "server/http/http_message.h"
#include "server/http/router.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// The first `max_events` lines of `ndjson`, each ending in '\n', and how many lines there are in
// them. Empty lines are not events, and are kept.
struct FirstEvents {
  ByteSpan lines;
  std::uint64_t events = 0;
};
FirstEvents TakeEvents(ByteSpan ndjson, std::uint64_t max_events);

// The events of a stream of chunks as NDJSON, one piece a chunk. The body fails at a chunk that is
// lost, damaged, or no events at all, unless Wishes::passes_over_unreadable. A range that allows a
// partial result gets the mark kPartialField: as a header if that is known in time, and otherwise
// as a trailer. Decodes on the thread of whoever asks for pieces, and gives way to others after
// kMostAtOnce bytes without a piece. A dictionary that a chunk needs is asked of the node when it
// is not among those at hand; the stream waits for it.
//
// Memory: kWindowItems values of the node, and one decoded chunk: the node is given credit for the
// next only when the client has taken one. These and what the node reads ahead are charged to the
// budget for responses; the body fails with that budget's refusal if they do not fit.
class EventStream final : public BodyStream {
 public:
  static constexpr std::uint32_t kWindowItems = 4;
  static constexpr std::size_t kMostAtOnce = std::size_t{4} << 20;
  static constexpr char kPartialField[] = "X-Carillon-Partial";

  struct Wishes {
    std::uint64_t max_events = 0;  // it ends after so many; 0: no limit
    EventLines lines = {};
    bool passes_over_unreadable = false;
    bool is_listed = true;          // false: a caller has named the chunk, and gets its own error
    bool compresses = false;        // the pieces are zstd frames (zstd_body.h)
    NodeLoop::TraceRef trace = {};  // as NodeLoop::Open
    // If set, it hears of each chunk that was deleted since it was listed, within Next.
    std::function<void(const ChunkKey&)> on_removed = {};
    // The same for each chunk that is passed over.
    std::function<void(const ChunkKey&)> on_unreadable = {};
    // If set, the events are CheckedLines, and it hears their number before each chunk's piece.
    std::function<void(const ChunkKey&, std::uint64_t)> on_counted = {};
    bool only_counts = false;  // with that: there are no pieces
    // For a GetChunksInput: the events of those chunks whose entries are checked, by their keys.
    std::unordered_map<std::string, std::uint64_t> checked = {};
    // If set, the warnings that it holds at the end become trailers.
    std::shared_ptr<const std::vector<std::string>> warnings = {};
  };
  // `input`, a ReadRangeInput or GetChunksInput, has the id `request`. It holds `permit` to its
  // end.
  EventStream(const RouteContext& context, RequestId request, Input input, Wishes wishes,
              Lease permit);
  ~EventStream() override;  // cancels the request
  EventStream(const EventStream&) = delete;
  EventStream& operator=(const EventStream&) = delete;

  Piece Next(std::function<void()> wake) override;
  // Of Wishes::max_events.
  std::uint64_t events_left() const { return events_left_; }
  // A sentence on the chunks that were passed over so far; empty: none.
  std::string DescribeUnreadable() const;

 private:
  class Inbox;
  // A piece, unless a dictionary has to be fetched first.
  std::optional<Piece> Look(StreamItem item);
  Piece Resume(StatusOr<Bytes> fetched);
  Piece Decode(const StreamItem& item, const Dictionary* dictionary);
  std::uint64_t LearnCheck(const StreamItem& item);
  void ReportCount(const StreamItem& item, std::uint64_t events) const;
  using ShortfallOf = Shortfall (*)(std::string_view, const ChunkKey&, const Status&);
  Piece PassOver(const StreamItem& item, const Status& status,
                 ShortfallOf shortfall_of = ShortfallOfChunk);
  Piece Advance(const std::function<void()>& wake);
  Piece End() const;
  bool is_partial() const;
  void ReturnCredit();

  NodeLoop* node_;
  Metrics* metrics_;
  DictionaryCache* dictionaries_;
  CheckedFrames* checked_frames_;
  const std::string bucket_;
  const RequestId request_;
  const Lease permit_;
  Lease decoded_;  // for the largest decoded chunk so far
  const std::shared_ptr<Inbox> inbox_;
  std::uint64_t events_left_;
  bool limited_;
  const EventLines lines_;
  const bool passes_over_;  // what cannot be read
  const bool is_listed_;
  const bool compresses_;
  bool allows_partial_ = false;  // a chunk on unreachable nodes is passed over too
  bool is_filtered_ = false;     // chunks are left out for their keys
  const std::function<void(const ChunkKey&)> on_removed_;
  const std::function<void(const ChunkKey&)> on_unreadable_;
  const std::function<void(const ChunkKey&, std::uint64_t)> on_counted_;
  const bool only_counts_;
  const std::unordered_map<std::string, std::uint64_t> checked_;
  const std::shared_ptr<const std::vector<std::string>> warnings_;
  std::uint64_t unreadable_ = 0;
  std::string first_unreadable_;
  StreamItem waiting_;  // for fetch_, while there is one
  std::optional<DictionaryFetch> fetch_;
  std::size_t decoded_bytes_ = 0;  // since it was asked last
  std::uint32_t credit_owed_ = 0;  // items taken that the node has no new credit for
};

}  // namespace carillon
