#include "collector/edge/agent_writes.h"

#include <simdjson.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "base/ingest/json_text.h"
#include "base/random.h"

namespace carillon {
namespace {

// After so long without a commit, a repeat of a chunk is spooled again.
constexpr Duration kMaxChunkWait = std::chrono::hours(24);

struct AgentSeal {
  std::string writer;
  std::string dc;
  std::uint64_t epoch = 0;
  std::uint64_t process = 0;
  bool leaves = false;
};

StatusOr<AgentSeal> ParseAgentSeal(std::string_view json) {
  constexpr std::size_t kMaxBytes = 1024;
  simdjson::dom::parser parser(kMaxBytes);
  simdjson::dom::object root;
  std::string_view writer;
  std::string_view dc;
  AgentSeal seal;
  if (parser.parse(json.data(), json.size()).get(root) != simdjson::SUCCESS ||
      root["writer"].get(writer) != simdjson::SUCCESS || root["dc"].get(dc) != simdjson::SUCCESS ||
      root["epoch"].get(seal.epoch) != simdjson::SUCCESS ||
      root["process"].get(seal.process) != simdjson::SUCCESS ||
      root["leaves"].get(seal.leaves) != simdjson::SUCCESS) {
    return InvalidArgument("the body must be an agent's seal, of at most {} bytes", kMaxBytes);
  }
  RETURN_IF_ERROR(CheckName("writer", writer));
  RETURN_IF_ERROR(CheckName("dc", dc));
  seal.writer = writer;
  seal.dc = dc;
  return seal;
}

// The digest is cryptographic, because the agent chooses `own`, and must not reach another writer
// by a collision of names or of their numbers.
std::string NameOfAgent(const Tenant& tenant, const TenantKey* key, const std::string& own) {
  constexpr std::size_t kDigits = 16;
  const std::string holder = ToHex(key != nullptr ? key->hash : KeyHash());
  const std::string digest = ToHex(HashOf(fmt::format("{} {} {}", holder, own, tenant.name)));
  const std::string shown = WriterNameOf(fmt::format("agent.{}.{}", tenant.name, own));
  return shown.substr(0, kMaxNameBytes - kDigits - 1) + "." + digest.substr(0, kDigits);
}

}  // namespace

std::string AgentSealJson(const Commit& commit) {
  const Seal& seal = *commit.seal;
  std::string json;
  JsonObjectWriter object(&json);
  object.AddText("writer", seal.name.empty() ? std::to_string(seal.number()) : seal.name);
  object.AddText("dc", commit.dc);
  object.Add("epoch", std::to_string(seal.epoch.value()));
  object.Add("process", std::to_string(seal.process));
  object.Add("leaves", seal.leaves() ? "true" : "false");
  object.End();
  return json;
}

// The calls of the pipeline and the store that have not ended, and the requests that wait for them.
class AgentWrites::Calls {
 public:
  // Returns whether the caller must make the call, and pass its result to End. `tenant` is that of
  // a chunk, whose call outlasts its requests; it is empty for a seal.
  bool Join(const std::string& id, std::string_view tenant, Instant deadline, Done done) {
    std::unique_lock lock(mutex_);
    Status status;
    if (is_stopped_) {
      status = Unavailable("the collector is stopping");
    } else if (const auto call = calls_.find(id); call != calls_.end()) {
      call->second.requests.push_back({deadline, std::move(done)});
      return false;
    } else if (ended_.contains(id)) {
      status = OkStatus();
    } else if (const auto overdue = overdue_.find(tenant);
               overdue != overdue_.end() && overdue->second >= kMaxOverdue) {
      status = ResourceExhausted("{} chunks of agents wait for their commit", overdue->second);
    } else {
      calls_[id] = {.tenant = std::string(tenant), .requests = {{deadline, std::move(done)}}};
      return true;
    }
    lock.unlock();
    done(status);
    return false;
  }

  void End(const std::string& id, const Status& status) {
    std::unique_lock lock(mutex_);
    const auto call = calls_.extract(id);
    if (call.empty()) return;
    if (status.ok() && call.mapped().requests.empty() && ended_.insert(id).second) {
      ended_order_.push_back(id);
      if (ended_order_.size() > kMaxEnded) {
        ended_.erase(ended_order_.front());
        ended_order_.pop_front();
      }
    }
    has_ended_.notify_all();
    lock.unlock();
    for (const Request& request : call.mapped().requests) request.done(status);
  }

  void Expire(Instant now) {
    std::vector<Done> expired;
    std::unique_lock lock(mutex_);
    overdue_.clear();
    for (auto at = calls_.begin(); at != calls_.end();) {
      Call& call = at->second;
      while (!call.requests.empty() && call.requests.front().deadline <= now) {
        expired.push_back(std::move(call.requests.front().done));
        call.requests.erase(call.requests.begin());
        call.is_overdue = true;
      }
      const bool is_seal = call.tenant.empty();
      if (call.is_overdue && !is_seal) ++overdue_[call.tenant];
      at = call.is_overdue && is_seal ? calls_.erase(at) : std::next(at);
    }
    lock.unlock();
    for (const Done& done : expired) done(DeadlineExceeded("the cluster has not committed it yet"));
  }

  void Stop(Duration grace) {
    std::unique_lock lock(mutex_);
    is_stopped_ = true;
    has_ended_.wait_for(lock, grace, [this] {
      return std::ranges::all_of(calls_,
                                 [](const auto& one) { return one.second.requests.empty(); });
    });
    lock.unlock();
    Expire(Instant::max());
  }

 private:
  struct Request {
    Instant deadline;
    Done done;
  };
  struct Call {
    std::string tenant;
    std::vector<Request> requests;  // the oldest first
    bool is_overdue = false;
  };

  std::mutex mutex_;  // guards what follows
  std::condition_variable has_ended_;
  std::map<std::string, Call> calls_;
  std::map<std::string, std::size_t, std::less<>> overdue_;  // by tenant, as of the last Expire
  std::set<std::string> ended_;
  std::deque<std::string> ended_order_;
  bool is_stopped_ = false;
};

AgentWrites::AgentWrites(ChunkIntake* chunks, ChunkStore* store, const Clock* clock, std::string dc)
    : chunks_(chunks),
      store_(store),
      clock_(clock),
      dc_(std::move(dc)),
      calls_(std::make_shared<Calls>()) {}

void AgentWrites::KeepChunk(const PackedChunk& chunk, Done done) {
  if (!chunk.is_sealed_by_sender) return chunks_->KeepChunk(chunk, std::move(done));
  const std::string id = fmt::format("{} {} {} {}", chunk.tenant, chunk.bucket,
                                     ToString(chunk.info.key), chunk.info.value_crc);
  if (!calls_->Join(id, chunk.tenant, clock_->Now() + kPatience, std::move(done))) return;
  PackedChunk awaited = chunk;
  awaited.ack = {.level = AckLevel::kStored, .timeout = kMaxChunkWait};
  chunks_->KeepChunk(awaited, [calls = calls_, id](const Status& status) {
    calls->End(id, status.code() == StatusCode::kAborted ? OkStatus() : status);
  });
}

void AgentWrites::PassSeal(const Tenant& tenant, const TenantKey* key, std::string_view json,
                           Done done) {
  const StatusOr<AgentSeal> sent = ParseAgentSeal(json);
  if (!sent.ok()) return done(sent.status());
  if (sent->dc != dc_) {
    return done(InvalidArgument("the agent has dc '{}', and this collector '{}'", sent->dc, dc_));
  }
  const std::string id = std::to_string(RandomSeed());
  if (!calls_->Join(id, {}, clock_->Now() + kPatience, std::move(done))) return;
  // A seal ahead of the clock would stand for all writers once the last one has left.
  const std::uint64_t now = WallSeconds(clock_->WallNow());
  Seal seal = SealOf(NameOfAgent(tenant, key, sent->writer), Epoch(std::min(sent->epoch, now - 1)),
                     sent->leaves ? Seal::kLeaves : 0);
  seal.process = static_cast<std::uint32_t>(sent->process);
  store_->CommitSecond(
      {.bucket = tenant.bucket, .epoch = Epoch(now), .dc = dc_, .seal = std::move(seal)},
      [calls = calls_, id](const Status& status) { calls->End(id, status); });
}

void AgentWrites::Tick() {
  calls_->Expire(clock_->Now());
}

void AgentWrites::Stop(Duration grace) {
  calls_->Stop(grace);
}

}  // namespace carillon
