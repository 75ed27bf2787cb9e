#include "feed/services/cluster/send_refill.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "base/model/arrived_error.h"
#include "base/process/environment.h"
#include "carillon/v1/cluster.pb.h"
#include "carillon/v1/jobs.pb.h"
#include "client/admin/catalog.h"
#include "feed/services/copy/bandwidth.h"

namespace carillon {
namespace {

// Keeps the calls within the bucket's quota once that has refused a chunk. Otherwise each call
// would send all waiting chunks, and store one.
class RefillPace {
 public:
  RefillPace(Environment* environment, Catalog* catalog, std::string bucket)
      : environment_(environment), catalog_(catalog), bucket_(std::move(bucket)) {}

  // Waits until the next call is due, and returns the most bytes that it should have.
  std::size_t AwaitTurn() {
    constexpr Duration kReadEvery = std::chrono::seconds(10);
    if (!is_refused_) return kMaxRefillBytes;
    const Instant now = environment_->Now();
    if (!read_at_ || now - *read_at_ >= kReadEvery) {
      read_at_ = now;
      quota_ = Bandwidth(ReadQuota());
    }
    if (now < quota_.free_at()) environment_->Sleep(quota_.free_at() - now);
    const std::uint64_t bytes = quota_.bytes_per_second();
    return bytes == 0 ? kMaxRefillBytes : std::min<std::uint64_t>(bytes, kMaxRefillBytes);
  }
  void HandleStored(std::size_t bytes) {
    if (is_refused_) quota_.Use(bytes, environment_->Now());
  }
  void HandleRefused() { is_refused_ = true; }

 private:
  // 0: there is none, or it cannot be read.
  std::uint64_t ReadQuota() {
    v1::ListBucketsRequest request;
    request.set_name(bucket_);
    const auto listed = catalog_->Call(request);
    if (!listed.ok()) return 0;
    const auto found = std::ranges::find(listed->buckets(), bucket_, &v1::Bucket::name);
    return found == listed->buckets().end() ? 0 : found->properties().quota_bytes_per_second();
  }

  Environment* const environment_;
  Catalog* const catalog_;
  const std::string bucket_;
  bool is_refused_ = false;
  std::optional<Instant> read_at_;
  Bandwidth quota_;
};

// The chunks of the next call. A call must end well within an attempt's timeout, also on a busy
// node, because a repeat would run beside it.
std::size_t NextRefillSize(std::size_t chunks, Duration last_call) {
  if (last_call < std::chrono::seconds(1)) return std::min(4 * chunks, kMaxRefillChunks);
  return last_call < std::chrono::seconds(3) ? chunks : std::max<std::size_t>(chunks / 2, 1);
}

// Has the first of the chunks whose indexes are in `waiting`.
v1::RefillChunksRequest NextRefillCall(const RefillRequest& request,
                                       std::span<const OldChunk> chunks,
                                       const std::deque<std::size_t>& waiting,
                                       std::size_t max_chunks, std::size_t max_bytes) {
  auto call = RequestFor<v1::RefillChunksRequest>(request.bucket);
  if (request.as_of) call.set_as_of(*request.as_of);
  if (request.source == RefillRequest::Source::kFile) call.set_source(v1::REFILL_SOURCE_FILE);
  if (request.source == RefillRequest::Source::kUnsent) call.set_source(v1::REFILL_SOURCE_UNSENT);
  if (request.source == RefillRequest::Source::kFollowed) {
    call.set_source(v1::REFILL_SOURCE_FOLLOWED);
  }
  std::size_t bytes = 0;
  for (const std::size_t index : waiting) {
    const OldChunk& chunk = chunks[index];
    bytes += chunk.value.size();
    const bool is_full = bytes > max_bytes || std::cmp_equal(call.chunks_size(), max_chunks);
    if (is_full && call.chunks_size() > 0) break;
    v1::OldChunk* const message = call.add_chunks();
    message->set_key(ToString(chunk.info.key));
    message->set_raw_bytes(chunk.info.raw_bytes);
    message->set_value_crc(chunk.info.value_crc);
    message->set_value(Bytes(chunk.value.view()));
    message->set_written_at(chunk.written_at);
  }
  return call;
}

}  // namespace

// The loop ends, because a call fails as a whole unless it settles a chunk.
std::vector<StatusOr<Refilled>> SendRefill(Environment* environment, Catalog* catalog,
                                           const RefillRequest& request,
                                           std::span<const OldChunk> chunks) {
  std::vector<StatusOr<Refilled>> results(chunks.size(), Refilled());
  std::deque<std::size_t> waiting;
  for (std::size_t i = 0; i < chunks.size(); ++i) waiting.push_back(i);
  std::size_t max_chunks = 8;
  RefillPace pace(environment, catalog, request.bucket);
  while (!waiting.empty()) {
    const v1::RefillChunksRequest call =
        NextRefillCall(request, chunks, waiting, max_chunks, pace.AwaitTurn());
    const Instant began = environment->Now();
    StatusOr<v1::RefillChunksResponse> response = catalog->Call(call);
    max_chunks =
        NextRefillSize(static_cast<std::size_t>(call.chunks_size()), environment->Now() - began);
    if (response.ok() && response->chunks_size() != call.chunks_size()) {
      response = Internal("the node's answer is malformed");
    }
    if (!response.ok()) {
      for (const std::size_t index : waiting) results[index] = response.status();
      break;
    }
    for (const v1::RefilledChunk& chunk : response->chunks()) {
      const std::size_t index = waiting.front();
      waiting.pop_front();
      const Status status =
          ArrivedError(static_cast<StatusCode>(chunk.error_code()), chunk.error());
      if (MayPassInRefill(status)) {
        if (status.code() == StatusCode::kResourceExhausted) pace.HandleRefused();
        waiting.push_back(index);
      } else if (status.ok()) {
        pace.HandleStored(chunks[index].value.size());
        results[index] = Refilled{.deleted_events = chunk.deleted_events()};
      } else {
        results[index] = status;
      }
    }
  }
  return results;
}

}  // namespace carillon
