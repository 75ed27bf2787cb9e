#pragma once

#include <deque>
#include <future>
#include <optional>

#include "base/model/second_read.h"
#include "base/model/shortfall.h"
#include "client/client.h"
#include "client/read/chunk_feed.h"
#include "client/transport/unary_calls.h"

namespace carillon {

// A range read by a client that knows the ring: pages of manifests from any node, and chunks from
// their primaries, so that no chunk's bytes go from node to node. Gives what the plain read gives.
//
// The next page is fetched while the chunks of one are read. Memory: two pages and a ChunkFeed.
class RingRangeStream final : public RangeStream {
 public:
  static constexpr std::uint32_t kPageChunks = 2000;

  // `calls` must outlive the stream. `expiry`: of the stream that this one continues.
  RingRangeStream(UnaryCalls* calls, const ClientOptions& options, RangeQuery query,
                  ExpiryWatch expiry = {});

  StatusOr<std::optional<RangeItem>> Next() override;
  bool partial() const override { return partial_; }

 private:
  StatusOr<std::optional<RangeItem>> NextItem();
  std::future<StatusOr<SecondsPage>> AskForList(EpochRange range);
  void AskForPage(Epoch from);
  Status TakePage();
  bool HasWholePageWaiting() const;
  StatusOr<RangeItem> NextChunk(ChunkInfo chunk);
  RangeItem EndSecond();
  Status TakeReplacements();
  Status HandleExpiry(Epoch first);

  UnaryCalls* const calls_;
  const ClientOptions options_;
  const RangeQuery query_;
  ChunkFeed feed_;
  std::optional<std::future<StatusOr<SecondsPage>>> page_;  // on its way; nullopt: it was the last
  std::deque<Second> seconds_;
  std::size_t next_chunk_ = 0;  // of the first second
  SecondRead read_;             // of that second
  // What took their place, from `late_from_` on: a deletion of single events does that.
  std::optional<ChunkFeed> late_feed_;
  std::size_t late_from_ = 0;
  std::uint64_t events_ = 0;  // of the seconds taken
  ExpiryWatch expiry_;
  Epoch page_first_;  // of `page_`
  bool partial_ = false;
  Status failure_;
};

}  // namespace carillon
