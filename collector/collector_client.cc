#include "collector/collector_client.h"

#include <charconv>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/checksum.h"
#include "base/model/arrived_error.h"
#include "base/model/epoch_refusal.h"
#include "base/process/log.h"
#include "base/text/controls.h"
#include "collector/dialects/native_chunk.h"
#include "collector/edge/agent_writes.h"

namespace carillon {
namespace {

constexpr char kChunksPath[] = "/v1/chunks/";
constexpr std::size_t kShownBytes = 200;
constexpr int kKeptNotCommitted = 408;  // an HTTP status
constexpr std::size_t kMaxKeepers = 65'536;
constexpr Duration kSealTimeout = std::chrono::seconds(5);

// Takes `before` and the number behind it.
bool TakeNumber(std::string_view before, std::string_view* text, std::uint64_t* number) {
  const std::size_t at = text->find(before);
  if (at == std::string_view::npos) return false;
  text->remove_prefix(at + before.size());
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), *number);
  text->remove_prefix(static_cast<std::size_t>(end - text->data()));
  return error == std::errc();
}

// "epoch N: want A..B": a second that is not near the collector's clock. One of two clocks may be
// off, so that it is no fault of the chunk's.
Status RefusalOf(std::string_view text) {
  std::string_view rest = text;
  std::uint64_t epoch = 0;
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  const bool is_epoch = TakeNumber("epoch ", &rest, &epoch) &&
                        TakeNumber(": want ", &rest, &first) && TakeNumber("..", &rest, &last);
  if (is_epoch && epoch > last) return EpochIsAhead(Epoch(epoch), epoch - last, 0);
  return is_epoch && epoch < first ? OutOfRange("{}", text) : InvalidArgument("{}", text);
}

}  // namespace

Status StatusOfAnswer(const HttpAnswer& answer) {
  // Two answers take a chunk out of the spool. Every release gives them these bodies.
  const bool is_success = answer.status / 100 == 2;
  if (is_success && answer.body.starts_with(R"({"kept":true)")) return OkStatus();
  if (is_success || (answer.status == 400 && !answer.body.starts_with(R"({"error":")"))) {
    return Unavailable(
        "the response with HTTP status {} is not from a collector: check the address and any proxy",
        answer.status);
  }
  const std::string text = answer.body.substr(0, kShownBytes);
  switch (answer.status) {
    case 400:
      return RefusalOf(text);
    case 401:
    case 403:
      return MakeStatus(StatusCode::kPermissionDenied, text);
    case 429:
      return ArrivedError(StatusCode::kResourceExhausted, text);
    default:
      return Annotate(
          ArrivedError(StatusCode::kUnavailable, text),
          fmt::format("the receiving collector returned HTTP status {}", answer.status));
  }
}

StatusOr<std::unique_ptr<CollectorClient>> CollectorClient::Open(const SendConfig& config,
                                                                 std::size_t max_in_flight) {
  for (const std::string& url : config.to) {
    RETURN_IF_ERROR(Annotate(CheckPeerUrl(url), "send: to"));
  }
  ASSIGN_OR_RETURN(std::string key, ReadKeyFile(config.key_file, 1));
  return std::unique_ptr<CollectorClient>(
      new CollectorClient(config, std::move(key), max_in_flight));
}

CollectorClient::CollectorClient(const SendConfig& config, std::string key,
                                 std::size_t max_in_flight)
    : urls_(config.to),
      key_(std::move(key)),
      turn_(config.to.size()),
      seal_turn_(config.to.size()),
      news_(config.to.size()),
      pool_({.ca_file = config.ca_file, .max_under_way = max_in_flight}),
      seal_pool_({.ca_file = config.ca_file, .timeout = kSealTimeout}) {}

CollectorClient::Contact CollectorClient::contact() const {
  const std::lock_guard lock(mutex_);
  return contact_;
}

void CollectorClient::PutChunk(const std::string& /*bucket*/, const ChunkKey& key,
                               SharedBytes value, std::function<void(Status)> done) {
  Status status = CheckTaken(key, value.view());
  if (!status.ok()) return done(std::move(status));
  std::size_t peer = 0;
  {
    const std::lock_guard lock(mutex_);
    const auto keeper = keepers_.extract(key);
    peer = keeper.empty() ? turn_.Next(SystemClock().Now()) : keeper.mapped();
  }
  PoolRequest request{.method = "PUT",
                      .url = urls_[peer] + kChunksPath + ToString(key),
                      .headers = {"Content-Type: application/octet-stream",
                                  "Authorization: " + std::string(kBearer) + key_,
                                  fmt::format("{}: 1", kSealsHeader),
                                  fmt::format("{}: {:08x}", kChunkCrcHeader, Crc32c(value.view()))},
                      .body = std::move(value)};
  pool_.Send(std::move(request),
             [this, peer, key, done = std::move(done)](const StatusOr<HttpAnswer>& answer) {
               done(HandleAnswer(peer, key, answer));
             });
}

void CollectorClient::CommitSecond(const Commit& commit, std::function<void(Status)> done) {
  if (!commit.seal) return done(OkStatus());
  std::unique_lock lock(mutex_);
  const std::size_t peer = seal_turn_.Next(SystemClock().Now());
  lock.unlock();
  PoolRequest request{.method = "POST",
                      .url = urls_[peer] + kAgentSealPath,
                      .headers = {"Content-Type: application/json",
                                  "Authorization: " + std::string(kBearer) + key_},
                      .body = SharedBytes(AgentSealJson(commit))};
  seal_pool_.Send(std::move(request), [this, peer,
                                       done = std::move(done)](const StatusOr<HttpAnswer>& answer) {
    const bool is_sealed =
        answer.ok() && answer->status == 200 && answer->body.starts_with(kSealedBody);
    {
      const std::lock_guard handling(mutex_);
      is_sealed ? seal_turn_.HandleAnswer(peer)
                : seal_turn_.HandleFailure(peer, SystemClock().Now());
    }
    const bool is_refused =
        !is_sealed && answer.ok() && answer->status < 500 && answer->status != kKeptNotCommitted;
    if (is_refused && seal_refusals_.Take(SystemClock().Now())) {
      LogWarning("{} refuses seals, so readers do not wait for this agent: HTTP status {}: {}",
                 urls_[peer], answer->status, EscapeControls(answer->body.substr(0, kShownBytes)));
    }
    done(is_sealed ? OkStatus() : Unavailable("{} has not passed the seal on", urls_[peer]));
  });
}

Status CollectorClient::HandleAnswer(std::size_t peer, const ChunkKey& key,
                                     const StatusOr<HttpAnswer>& answer) {
  const Instant now = SystemClock().Now();
  const Status status = answer.ok() ? StatusOfAnswer(*answer) : answer.status();
  // One that takes nothing now (it stops, its spool is full) is passed over like one that is away.
  const bool failed = status.code() == StatusCode::kUnavailable && !SaysEpochIsAhead(status);
  // A refusal of one chunk says nothing of the others.
  const bool takes_nothing = failed || status.code() == StatusCode::kPermissionDenied;
  PeerNews::Line line = PeerNews::Line::kNone;
  {
    const std::lock_guard lock(mutex_);
    contact_.failing = failed;
    if (answer.ok()) contact_.answered = now;
    if (answer.ok() && answer->status == kKeptNotCommitted && keepers_.size() < kMaxKeepers) {
      keepers_[key] = peer;
    }
    failed ? turn_.HandleFailure(peer, now) : turn_.HandleAnswer(peer);
    line = news_.Handle(peer, takes_nothing, now);
  }
  Log(line, urls_[peer], status);
  return Annotate(status, urls_[peer]);
}

}  // namespace carillon
