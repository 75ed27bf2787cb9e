#include "tools/riak/gateway.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>
#include <utility>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/chunk/chunk_rewrite.h"
#include "base/model/listings.h"
#include "base/model/removed_chunk.h"
#include "base/reason.h"
#include "base/text/units.h"
#include "base/time/backoff.h"
#include "carillon/v1/catalog.pb.h"
#include "client/admin/admin_calls.h"
#include "client/read/client_bucket_store.h"
#include "client/transport/conversion.h"
#include "proto/replicated_dc.h"
#include "ring/placement/hash_ring.h"
#include "ring/placement/preference_list.h"

namespace carillon::riak {
namespace {

// A node that hangs delays each get of a missing key. After one such get, lists decide for a while.
constexpr Duration kFirstGetTimeout = std::chrono::seconds(2);
constexpr Duration kPauseAfterSlowGet = std::chrono::seconds(30);
// A list that is older than this, and of a complete second, comes from a backfill.
constexpr std::uint64_t kLiveSeconds = 120;

bool SaysNoSuchChunk(const Status& status) {
  return status.code() == StatusCode::kNotFound && !HasReason(status, ErrorReason::kNoBucket);
}

Status MatchFound() {
  return WithReason(AlreadyExists("{}", kMatchFound), ErrorReason::kMatchFound);
}

bool IsUndecided(const Status& status) {
  return IsRetryable(status) || status.code() == StatusCode::kDeadlineExceeded;
}

ListQuery QueryOfSecond(const std::string& bucket, const ChunkKey& second) {
  return {.bucket = bucket,
          .range = {second.epoch, Epoch(second.epoch.value() + 1)},
          .filter = {.dc = second.dc}};
}

ChunkInfo InfoOfChunk(const ChunkKey& key, ByteSpan value, ByteSpan lines) {
  return {.key = key,
          .events = ForEachEvent(lines, [](std::string_view) { return true; }),
          .raw_bytes = lines.size(),
          .value_bytes = static_cast<std::uint32_t>(value.size()),
          .value_crc = Crc32c(value)};
}

bool IsOld(Epoch epoch) {
  return epoch.value() + kLiveSeconds < WallSeconds(SystemClock().WallNow());
}

// A backfill seals nothing, since its old seals would hold back the seconds of other writers.
bool IsBackfill(const ChunkKey& second, const SecondsPage& page) {
  return IsOld(second.epoch) && std::ranges::any_of(page.watermarks, [&second](const auto& mark) {
           return mark.first == second.dc && mark.second >= second.epoch;
         });
}

std::set<std::string> CellsOfKeys(const std::vector<ChunkKey>& keys) {
  std::set<std::string> cells;
  for (const ChunkKey& key : keys) cells.insert(key.cell);
  return cells;
}

Status CheckMayDelete(AdminCalls* admin, const std::string& bucket, const ChunkKey& key) {
  v1::ListCopiesRequest request;
  request.set_bucket(bucket);
  const auto listed = admin->Call(request);
  RETURN_IF_ERROR(listed.status());
  const std::vector<v1::Copy> copies(listed->copies().begin(), listed->copies().end());
  return CheckNotReplicated(copies, bucket, key.dc, {key.epoch, Epoch(key.epoch.value() + 1)},
                            WallSeconds(SystemClock().WallNow()));
}

}  // namespace

StatusOr<std::unique_ptr<Gateway>> Gateway::Open(Options options) {
  ClientOptions once = options.client;
  once.retry.max_attempts = 1;
  once.timeout = once.attempt_timeout = std::min(once.timeout, kFirstGetTimeout);
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.client));
  ASSIGN_OR_RETURN(auto single_attempts, Client::Connect(std::move(once)));
  ASSIGN_OR_RETURN(auto admin, AdminCalls::Open(options.client, /*any_member=*/true));
  return std::unique_ptr<Gateway>(new Gateway(std::move(options), std::move(client),
                                              std::move(single_attempts), std::move(admin)));
}

Gateway::Gateway(Options options, std::unique_ptr<Client> client,
                 std::unique_ptr<Client> single_attempts, std::unique_ptr<AdminCalls> admin)
    : options_(std::move(options)),
      client_(std::move(client)),
      single_attempts_(std::move(single_attempts)),
      admin_(std::move(admin)),
      decoder_(client_.get(), options_.bucket) {}

Gateway::~Gateway() = default;

StatusOr<Response> Gateway::Answer(const Request& request) {
  StatusOr<Response> response = Dispatch(request);
  // A missing bucket or dictionary must not pass for a missing key.
  if (response.status().code() != StatusCode::kNotFound) return response;
  return FailedPrecondition("{}", Message(response.status()));
}

StatusOr<Response> Gateway::Dispatch(const Request& request) {
  using Kind = Request::Kind;
  Response response;
  switch (request.kind) {
    case Kind::kPing:
    case Kind::kServerInfo:
    case Kind::kGetClientId:
    case Kind::kSetClientId:
    case Kind::kListRoutes:
      break;
    case Kind::kListBuckets:
      response.keys = {std::string(NameOf(Bucket::kData)), std::string(NameOf(Bucket::kMetadata))};
      break;
    case Kind::kProperties:
    case Kind::kSetProperties: {
      ASSIGN_OR_RETURN(response.n_val, ReplicaCount());
      if (request.n_val && *request.n_val != response.n_val) {
        return Unsupported(Feature::kSettingProperties);
      }
      break;
    }
    case Kind::kListKeys:
      return ListKeys(request);
    case Kind::kGet:
      return Get(request);
    case Kind::kPut:
      return Put(request);
    case Kind::kDelete:
      RETURN_IF_ERROR(request.bucket == Bucket::kData ? DeleteData(request.key)
                                                      : DeleteMetadata(request));
      break;
    case Kind::kPreflist:
      return Preflist(request);
  }
  return response;
}

StatusOr<Response> Gateway::Get(const Request& request) {
  if (request.bucket == Bucket::kData) {
    ASSIGN_OR_RETURN(std::optional<Bytes> found, FindValue(request.key));
    if (!found) {
      // In a loss, "not found" proves nothing. Other errors of the list would stop the writers.
      ListQuery query = QueryOfSecond(options_.bucket, request.key);
      query.omit_chunks = true;
      const Status listed = client_->ListSeconds(query).status();
      return listed.code() == StatusCode::kDataLoss ? StatusOr<Response>(listed) : Response();
    }
    const StatusOr<Bytes> value = CommittedValue(request.key, *std::move(found));
    if (SaysRemoved(value.status())) return Response();
    const StatusOr<Bytes> lines = value.ok() ? decoder_.Decode(request.key, *value) : value;
    if (!lines.ok()) return Annotate(lines.status(), request.KeyText());
    return Response{.content = ContentOfEvents(*lines, options_.sereal)};
  }
  ASSIGN_OR_RETURN(const std::vector<ChunkKey> keys, ListedKeys(request.key));
  if (keys.empty()) return Response();
  Content list{.type = "text/plain"};
  for (const ChunkKey& key : keys) list.value += (list.value.empty() ? "" : "|") + ToString(key);
  return Response{.content = std::move(list)};
}

StatusOr<Response> Gateway::Put(const Request& request) {
  RETURN_IF_ERROR(request.bucket == Bucket::kData ? PutData(request) : PutMetadata(request));
  if (request.returns_content) return Get(request);
  return Response();
}

StatusOr<Response> Gateway::ListKeys(const Request& request) {
  Response response;
  if (request.with_properties) {
    ASSIGN_OR_RETURN(response.n_val, ReplicaCount());
  }
  ASSIGN_OR_RETURN(const SecondsPage page,
                   client_->ListSeconds(
                       {.bucket = options_.bucket, .range = {request.from, Epoch(kMaxEpoch + 1)}}));
  for (const Second& second : page.seconds) {
    if (request.bucket == Bucket::kData) {
      for (const ChunkInfo& chunk : second.chunks) response.keys.push_back(ToString(chunk.key));
    } else if (!second.chunks.empty()) {
      response.keys.push_back(ManifestKey(second.epoch, second.dc));
    }
  }
  response.next_from = page.next_from;
  return response;
}

StatusOr<Response> Gateway::Preflist(const Request& request) {
  ASSIGN_OR_RETURN(const auto message, admin_->Call(v1::GetClusterStateRequest()));
  ASSIGN_OR_RETURN(const std::optional<ClusterState> state, FromMessage(message));
  if (!state) return Unavailable("the node has not joined a cluster yet");
  ASSIGN_OR_RETURN(const std::uint32_t n_val, ReplicaCount());
  const PartitionId partition =
      PartitionOf(HashKey(options_.bucket, request.KeyText()), state->partition_bits);
  Response response{.partition = partition.value()};
  const WriteSets sets = WriteSetsOf(state->placement[partition.value()], n_val);
  for (const MemberIndex home : sets.homes) response.replicas.push_back(state->members[home].name);
  return response;
}

StatusOr<std::uint32_t> Gateway::ReplicaCount() {
  ASSIGN_OR_RETURN(const std::vector<NamedBucket> buckets, client_->ListBuckets());
  const auto found = std::ranges::find(buckets, options_.bucket, &NamedBucket::name);
  if (found == buckets.end())
    return WithReason(NotFound("no bucket '{}'", options_.bucket), ErrorReason::kNoBucket);
  return found->properties.n_val;
}

StatusOr<Bytes> Gateway::GetOnce(const ChunkKey& key) {
  const Instant began = SystemClock().Now();
  if (const std::lock_guard lock(mutex_); began < lists_decide_until_) {
    return Unavailable(
        "skipped the direct read of the key, because a node recently did not answer in time");
  }
  StatusOr<Bytes> value = single_attempts_->GetChunk(options_.bucket, key);
  const Instant now = SystemClock().Now();
  if (IsUndecided(value.status()) && now - began >= kFirstGetTimeout) {
    const std::lock_guard lock(mutex_);
    lists_decide_until_ = now + kPauseAfterSlowGet;
  }
  return value;
}

// While a node is down, no get can prove that a chunk does not exist, and Riak's Java client gets
// each key before it puts it. A list needs only a quorum, so it decides in that case.
StatusOr<std::optional<Bytes>> Gateway::FindValue(const ChunkKey& key) {
  StatusOr<Bytes> value = GetOnce(key);
  if (IsUndecided(value.status())) {
    // A partial list counts too: an error here would stop the writers.
    ListQuery query = QueryOfSecond(options_.bucket, key);
    query.handles_partial = true;
    ASSIGN_OR_RETURN(const SecondsPage page, client_->ListSeconds(query));
    const bool is_listed = std::ranges::any_of(page.seconds, [&key](const Second& second) {
      return std::ranges::find(second.chunks, key, &ChunkInfo::key) != second.chunks.end();
    });
    const bool is_removed = std::ranges::find(page.removed, key) != page.removed.end();
    if (is_removed || (!is_listed && !FindRecent(key))) return std::nullopt;
    value = client_->GetChunk(options_.bucket, key);
  }
  if (SaysNoSuchChunk(value.status())) return std::nullopt;
  RETURN_IF_ERROR(value.status());
  return std::optional(*std::move(value));
}

// A Riak client names only the key, and the replica that returned `found` may have kept a value
// that was refused. A value without a commit stays as it is.
StatusOr<Bytes> Gateway::CommittedValue(const ChunkKey& key, Bytes found) {
  const std::uint32_t crc = Crc32c(found);
  if (const auto put = FindRecent(key); put && put->value_crc == crc) return found;
  std::unique_lock lock(mutex_);
  std::optional<ChunkInfo> entry = listed_.Find(key);
  lock.unlock();
  if (!entry) {
    ListQuery query = QueryOfSecond(options_.bucket, key);
    query.allow_partial = true;  // an entry in a partial list is as good as any
    query.handles_partial = true;
    ASSIGN_OR_RETURN(const SecondsPage page, client_->ListSeconds(query));
    if (std::ranges::find(page.removed, key) != page.removed.end()) return IsRemoved(key);
    const Instant now = SystemClock().Now();
    lock.lock();
    for (const Second& second : page.seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        listed_.Add(chunk, now);
        if (chunk.key == key) entry = chunk;
      }
    }
    lock.unlock();
    if (!entry && page.partial) return ListIsPartial();
  }
  if (!entry || entry->value_crc == crc) return found;
  return ReadListedChunk(client_.get(), options_.bucket, *entry);
}

Status Gateway::PutData(const Request& request) {
  if (request.if_none_match) {
    ASSIGN_OR_RETURN(const std::optional<Bytes> stored, FindValue(request.key));
    if (stored) return MatchFound();
  }
  Lease memory(sereal_memory_);
  std::unique_lock turn(large_put_mutex_, std::defer_lock);
  StatusOr<Events> events = EventsOfContent(request.content, options_.sereal, &memory);
  if (events.status().code() == StatusCode::kResourceExhausted) {
    memory = Lease();
    turn.lock();
    events = EventsOfContent(request.content, options_.sereal);
  }
  return events.ok() ? StoreEvents(request, *events) : events.status();
}

Status Gateway::StoreEvents(const Request& request, const Events& events) {
  const ChunkKey& key = request.key;
  const SharedBytes value(EncodeChunkValue(events.lines));
  const ChunkInfo own = InfoOfChunk(key, value.view(), events.lines);
  const auto is_repeat = [&request](ByteSpan stored, ByteSpan lines) {
    return IsRepeatedPut(stored, request.content, lines);
  };
  const StatusOr<ChunkWrites::Outcome> put = Write({.chunks = {{own, value}},
                                                    .keys = ChunkWrites::Keys::kFixed,
                                                    .commits = false,
                                                    .accepts = is_repeat});
  const KeyConflict conflict = KeyConflictOf(put.status());
  if (put.ok() ? put->stored.empty() : conflict == KeyConflict::kRemoved) {
    return AlreadyExists(
        "{} was deleted, alone or with its bucket, and a deleted key stays unused; use another "
        "chunk number",
        ToString(key));
  }
  const bool is_taken = conflict == KeyConflict::kOtherBytes;
  if (request.if_none_match && (put.ok() ? put->stored.front() != own : is_taken)) {
    return MatchFound();
  }
  if (is_taken) {
    return AlreadyExists(
        "the key {} already has other events, which cannot be changed; use another chunk number",
        ToString(key));
  }
  if (!put.ok()) return Annotate(put.status(), ToString(key));
  NoteStored(put->stored.front(), events.why_wrapped);
  // The second of a punctual value waits for its list, also if it is the first of its cell.
  if (key.epoch <= FinishedAt(Epoch(WallSeconds(SystemClock().WallNow())))) return OkStatus();
  std::unique_lock lock(mutex_);
  if (cells_.IsLive(key.dc, key.cell, SystemClock().Now())) return OkStatus();
  lock.unlock();
  (void)SendSeal(key, key.cell, Seal::kNothing);  // best effort: the next put repeats it
  return OkStatus();
}

StatusOr<ChunkWrites::Outcome> Gateway::Write(ChunkWrites::Order order) {
  order.bucket = options_.bucket;
  order.open = [this](const ChunkKey& key, ByteSpan value) { return decoder_.Decode(key, value); };
  ClientBucketStore store(client_.get());
  return WriteChunks(&store, std::move(order));
}

Status Gateway::SendSeal(const ChunkKey& second, const std::string& cell, Epoch epoch) {
  Seal seal = SealOf(WriterNameOf("riak." + cell), epoch);
  seal.process = process_;
  RETURN_IF_ERROR(client_->CommitSecond({.bucket = options_.bucket,
                                         .epoch = second.epoch,
                                         .dc = second.dc,
                                         .seal = std::move(seal)}));
  const std::lock_guard lock(mutex_);
  cells_.Note(second.dc, cell, SystemClock().Now());
  return OkStatus();
}

// The removal of a key that does not exist would forbid its first put.
Status Gateway::DeleteData(const ChunkKey& key) {
  // Also of a missing key: the replication may still bring it.
  RETURN_IF_ERROR(CheckMayDelete(admin_.get(), options_.bucket, key));
  ASSIGN_OR_RETURN(const std::optional<Bytes> value, FindValue(key));
  if (!value) return OkStatus();
  ClientBucketStore store(client_.get());
  ASSIGN_OR_RETURN(const SecondsPage page, List(key));
  const Second second{.epoch = key.epoch,
                      .dc = key.dc,
                      .chunks = {{.key = key}},
                      .revision = page.seconds.empty() ? 0 : page.seconds.front().revision};
  return RemoveWholeChunks(&store, options_.bucket, {&second, 1}).status();
}

StatusOr<SecondsPage> Gateway::List(const ChunkKey& second) {
  return client_->ListSeconds(QueryOfSecond(options_.bucket, second));
}

StatusOr<std::vector<ChunkKey>> Gateway::ListedKeys(const ChunkKey& second) {
  ASSIGN_OR_RETURN(const SecondsPage page, List(second));
  std::vector<ChunkKey> keys;
  for (const Second& listed : page.seconds) {
    for (const ChunkInfo& chunk : listed.chunks) keys.push_back(chunk.key);
  }
  return keys;
}

// The lists of a backfill hold no seal back.
Status Gateway::PutMetadata(const Request& request) {
  const ChunkKey& second = request.key;
  ASSIGN_OR_RETURN(std::vector<ChunkKey> keys, ParseKeyList(request.content.value, second));
  std::set<std::string> cells = CellsOfKeys(keys);
  const bool is_pending = !IsOld(second.epoch);
  const auto writer_of = [&second](const std::string& cell) { return second.dc + ':' + cell; };
  std::unique_lock lock(mutex_);
  if (keys.empty()) {
    if (const auto only = cells_.OnlyCell(second.dc, SystemClock().Now())) cells.insert(*only);
  }
  for (const std::string& cell : cells) {
    if (is_pending) pending_.Begin(writer_of(cell), second.epoch);
  }
  lock.unlock();
  const StatusOr<std::set<std::string>> sealing = CommitList(request, std::move(keys), cells);
  Status status = sealing.status();
  if (cells.empty() && status.ok()) {
    return client_->CommitSecond({.bucket = options_.bucket,
                                  .epoch = second.epoch,
                                  .dc = second.dc,
                                  .seal = SealOf(kEndedWriter, second.epoch, Seal::kLeaves)});
  }
  for (const std::string& cell : cells) {
    const bool seals = sealing.ok() && sealing->contains(cell);
    std::optional<Epoch> due = seals ? std::optional(second.epoch) : std::nullopt;
    lock.lock();
    if (is_pending) due = pending_.End(writer_of(cell), second.epoch, seals);
    lock.unlock();
    if (due && !IsAway(status)) status.Update(SendSeal(second, cell, *due));
  }
  return status;
}

StatusOr<std::set<std::string>> Gateway::CommitList(const Request& request,
                                                    std::vector<ChunkKey> keys,
                                                    const std::set<std::string>& cells) {
  const ChunkKey& second = request.key;
  ListQuery list = QueryOfSecond(options_.bucket, second);
  list.allow_partial = !request.if_none_match;
  list.handles_partial = true;
  ASSIGN_OR_RETURN(const SecondsPage page, client_->ListSeconds(list));
  // A key that is listed needs no fetch. It is committed again all the same, because its first
  // commit may have failed after one replica.
  std::vector<ChunkInfo> chunks;
  std::set<ChunkKey> known(page.removed.begin(), page.removed.end());
  for (const Second& listed : page.seconds) {
    if (request.if_none_match && !listed.chunks.empty()) return MatchFound();
    for (const ChunkInfo& chunk : listed.chunks) {
      if (std::ranges::binary_search(keys, chunk.key)) chunks.push_back(chunk);
      known.insert(chunk.key);
    }
  }
  std::erase_if(keys, [&known](const ChunkKey& key) { return known.contains(key); });
  RETURN_IF_ERROR(Describe(keys, &chunks));
  RETURN_IF_ERROR(Write({.stored = std::move(chunks)}).status());
  if (IsBackfill(second, page)) return std::set<std::string>();
  // A logger may append its keys to the list of other cells, and does not seal for those.
  return keys.empty() ? cells : CellsOfKeys(keys);
}

Status Gateway::DeleteMetadata(const Request& request) {
  ASSIGN_OR_RETURN(const std::vector<ChunkKey> keys, ListedKeys(request.key));
  if (keys.empty()) return OkStatus();
  return FailedPrecondition(
      "the metadata key {} lists {}; delete those keys of data first, or use carillon delete",
      request.KeyText(), Counted(keys.size(), "key"));
}

// A key that was not put here lately is fetched and counted: count(*) trusts the commit.
Status Gateway::Describe(const std::vector<ChunkKey>& keys, std::vector<ChunkInfo>* chunks) {
  for (const ChunkKey& key : keys) {
    if (std::optional<ChunkInfo> recent = FindRecent(key)) {
      chunks->push_back(*std::move(recent));
      continue;
    }
    const StatusOr<Bytes> value = client_->GetChunk(options_.bucket, key);
    if (SaysRemoved(value.status())) continue;
    if (SaysNoSuchChunk(value.status())) {
      return FailedPrecondition(
          "the metadata value lists the key {}, which is not stored; put it into the Riak bucket "
          "data first",
          ToString(key));
    }
    const StatusOr<Bytes> lines = value.ok() ? decoder_.Decode(key, *value) : value;
    if (!lines.ok()) return Annotate(lines.status(), ToString(key));
    chunks->push_back(InfoOfChunk(key, *value, *lines));
  }
  return OkStatus();
}

std::optional<ChunkInfo> Gateway::FindRecent(const ChunkKey& key) {
  const std::lock_guard lock(mutex_);
  return recent_.Find(key);
}

void Gateway::NoteStored(const ChunkInfo& chunk, const std::string& why_wrapped) {
  const Instant now = SystemClock().Now();
  std::unique_lock lock(mutex_);
  recent_.Add(chunk, now);
  if (why_wrapped.empty()) return;
  const std::uint64_t wrapped = ++wrapped_;
  if (!wrapped_warnings_.Take(now)) return;
  lock.unlock();
  options_.warn(fmt::format(
      "SQL cannot look into {}: {} ({} wrapped so far, each stored as one event in base64)",
      ToString(chunk.key), why_wrapped, Counted(wrapped, "value")));
}

}  // namespace carillon::riak
