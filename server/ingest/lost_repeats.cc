#include "server/ingest/lost_repeats.h"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "base/process/work.h"
#include "feed/jobs/refill.h"

namespace carillon {

LostRepeats::~LostRepeats() {
  if (pool_) pool_->join();
}

bool LostRepeats::Covers(const std::string& bucket, Epoch epoch) const {
  constexpr std::uint64_t kLiveSeconds = 60;
  const BucketEdges edges = store_.Edges(bucket);
  if (epoch < edges.closed_before) return true;
  return std::ranges::any_of(edges.losses, [&](const BucketLoss& loss) {
    return !loss.is_closed && loss.seconds.first <= epoch && epoch < loss.seconds.limit &&
           (loss.IsDated() || epoch.value() + kLiveSeconds <= store_.NowSeconds());
  });
}

void LostRepeats::Check(std::string bucket, ChunkToWrite chunk, std::uint64_t written_at,
                        std::function<void(StatusOr<std::uint64_t>)> done) {
  constexpr std::size_t kThreads = 8;
  constexpr auto kLongestWait = std::chrono::seconds(20);
  std::call_once(started_, [&] { pool_ = std::make_unique<boost::asio::thread_pool>(kThreads); });
  RefillRequest request{.bucket = std::move(bucket), .source = RefillRequest::Source::kRepeat};
  OldChunk old{
      .info = std::move(chunk.info), .value = std::move(chunk.value), .written_at = written_at};
  boost::asio::post(*pool_, [this, request = std::move(request), old = std::move(old),
                             done = std::move(done), end = SystemClock().Now() + kLongestWait] {
    ClassifyThread(WorkKind::kWrites, "ingest-repeats");
    if (SystemClock().Now() > end) return done(Unavailable("too many repeats wait for a check"));
    const StatusOr<Refilled> result = Refill(&store_, request, {&old, 1}).front();
    if (result.ok()) return done(result->deleted_events);
    // The writer's own put finds the answer to a conflict.
    if (result.status().code() == StatusCode::kAlreadyExists) return done(std::uint64_t{0});
    done(result.status());
  });
}

}  // namespace carillon
