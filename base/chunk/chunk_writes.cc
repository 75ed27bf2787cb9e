#include "base/chunk/chunk_writes.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/chunk/basic_bucket_store.h"
#include "base/chunk/chunk_codec.h"
#include "base/contains.h"
#include "base/model/epoch_refusal.h"
#include "base/model/event_origin.h"
#include "base/model/removed_chunk.h"
#include "base/model/retry_hint.h"
#include "base/time/backoff.h"

namespace carillon {
namespace {

// The pause grows, because each put counts in the bucket's quota.
constexpr Duration kFirstWritePause = std::chrono::milliseconds(250);
constexpr Duration kLongestWritePause = std::chrono::seconds(1);
constexpr Duration kShortestBusyPause = std::chrono::milliseconds(100);
constexpr std::string_view kUseNextChunk =
    "send further events of this second under the next chunk number";

// Such a number contains no writer id, so fallbacks do not count (StatRounds).
bool HasSmallNumber(const ChunkKey& key) {
  return key.number >> 32 == 0;
}

bool SaysSecondExpired(const Status& status) {
  return status.code() == StatusCode::kOutOfRange && !SaysEpochIsAhead(status);
}

bool IsBusyRefusal(const Status& status) {
  return status.code() == StatusCode::kResourceExhausted && RetryHintOf(status).has_value();
}

// No attempt of this caller would get another answer.
bool IsCallersFault(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument ||
         status.code() == StatusCode::kPermissionDenied ||
         status.code() == StatusCode::kUnauthenticated;
}

ChunkWrites::Result CallStore(BasicBucketStore* store, const std::string& bucket,
                              const ChunkWrites::Call& call) {
  if (const auto* put = std::get_if<ChunkWrites::Put>(&call)) {
    return {.status = store->PutChunk(bucket, put->chunk.info.key, Bytes(put->chunk.value.view()))};
  }
  if (const auto* get = std::get_if<ChunkWrites::Get>(&call)) {
    StatusOr<SharedBytes> value = store->GetChunks(bucket, {get->chunk})->Next();
    if (!value.ok()) return {.status = value.status()};
    return {.value = *std::move(value)};
  }
  if (const auto* list = std::get_if<ChunkWrites::List>(&call)) {
    const ChunkKey& key = list->key;
    StatusOr<SecondsAnswer> page = store->ListSeconds(
        bucket, EpochsFrom(key.epoch.value(), key.epoch.value() + 1),
        {.dc = key.dc, .cell = key.cell, .type = key.type, .allow_partial = true});
    if (!page.ok()) return {.status = page.status()};
    return {.page = *std::move(page)};
  }
  return {.status = store->CommitSecond(std::get<Commit>(call))};
}

}  // namespace

ChunkToWrite MakeChunkToWrite(ChunkKey key, SharedBytes value, std::uint64_t events,
                              std::uint64_t raw_bytes) {
  ChunkInfo info{.key = std::move(key),
                 .events = events,
                 .raw_bytes = raw_bytes,
                 .value_bytes = static_cast<std::uint32_t>(value.size()),
                 .value_crc = Crc32c(value.view())};
  return {.info = std::move(info), .value = std::move(value)};
}

ChunkWrites::ChunkWrites(Order order)
    : order_(std::move(order)), owes_last_(order_.last.seal || !order_.last.chunks.empty()) {
  for (ChunkToWrite& chunk : std::exchange(order_.chunks, {})) {
    items_.push_back({.chunk = std::move(chunk)});
  }
  for (ChunkInfo& chunk : std::exchange(order_.stored, {})) {
    items_.push_back({.chunk = {.info = std::move(chunk), .value = {}},
                      .step = Step::kCommit,
                      .has_value = false});
  }
  order_.last.bucket = order_.bucket;
}

std::vector<ChunkWrites::Call> ChunkWrites::NextRound() {
  round_.clear();
  std::vector<Call> calls = NextOfChunks();
  is_committing_ = calls.empty();
  if (!is_committing_) return calls;
  if (order_.commits) return NextCommits();
  for (Item& item : items_) {
    if (std::exchange(item.step, Step::kDone) == Step::kCommit) {
      outcome_.stored.push_back(item.chunk.info);
    }
  }
  return {};
}

std::vector<ChunkWrites::Call> ChunkWrites::NextOfChunks() {
  std::vector<Call> calls;
  std::size_t bytes = 0;
  for (Item& item : items_) {
    if (calls.size() == kMaxRoundCalls || bytes >= kMaxRoundBytes) break;
    if (item.step == Step::kPut) {
      calls.emplace_back(Put{.chunk = item.chunk});
    } else if (item.step == Step::kPutRival) {
      calls.emplace_back(
          Put{.chunk = MakeChunkToWrite(item.key(), item.rival, 0, 0), .is_rival = true});
    } else if (item.step == Step::kGet) {
      calls.emplace_back(Get{item.listed.value_or(ChunkInfo{.key = item.key()})});
    } else if (item.step == Step::kList) {
      calls.emplace_back(List{item.key()});
    } else {
      continue;
    }
    bytes += item.chunk.value.size();
    round_.push_back({&item});
  }
  return calls;
}

std::vector<ChunkWrites::Call> ChunkWrites::NextCommits() {
  for (Item& item : items_) {
    if (!item.awaits_commit()) continue;
    if (round_.empty() || round_.back().size() == kMaxChunksPerCommit ||
        round_.back().front()->key().epoch != item.key().epoch) {
      if (round_.size() == kMaxRoundCalls) break;
      round_.emplace_back();
    }
    round_.back().push_back(&item);
  }
  if (round_.empty() && owes_last_) round_.emplace_back();
  sends_last_ = owes_last_ && round_.size() == 1 &&
                round_.front().size() + order_.last.chunks.size() <= kMaxChunksPerCommit;
  std::vector<Call> calls;
  calls.reserve(round_.size());
  for (const Items& items : round_) {
    Commit commit = sends_last_ ? order_.last : Commit{.bucket = order_.bucket};
    for (const Item* item : items) {
      commit.epoch = item->key().epoch;
      commit.dc = item->key().dc;
      commit.chunks.push_back(item->chunk.info);
    }
    calls.emplace_back(std::move(commit));
  }
  return calls;
}

std::optional<Commit> ChunkWrites::CommitToShare() const {
  const auto is_new = [this](const Item& item) {
    return item.step == Step::kCommit && !item.has_sent_commit && item.was_key_used == false &&
           item.key().epoch == items_.front().key().epoch;
  };
  if (items_.empty() || !order_.last.chunks.empty() || !std::ranges::all_of(items_, is_new)) {
    return std::nullopt;
  }
  const ChunkKey& first = items_.front().key();
  Commit commit{.bucket = order_.bucket, .epoch = first.epoch, .dc = first.dc};
  for (const Item& item : items_) commit.chunks.push_back(item.chunk.info);
  return commit;
}

void ChunkWrites::HandleShared(bool is_committed) {
  for (Item& item : items_) {
    item.has_sent_commit = true;
    if (is_committed) item.step = Step::kDone;
  }
  outcome_.has_new_chunks = is_committed;
}

StatusOr<Duration> ChunkWrites::Handle(const std::vector<Result>& results, bool may_wait) {
  CHECK(!results.empty() && results.size() == round_.size());
  const bool had_begun = has_begun();
  std::vector<std::tuple<Status, Step, const Items*>> failures;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Items& items = round_[i];
    const Step step = is_committing_ ? Step::kCommit : items.front()->step;
    if (step == Step::kDone) continue;  // an earlier result has dropped the item
    Status status =
        is_committing_ ? HandleCommit(results[i], items) : HandleOfChunk(results[i], items.front());
    if (!status.ok()) failures.emplace_back(std::move(status), step, &items);
  }
  Duration pause{};
  for (const auto& [error, step, items] : failures) {
    RETURN_IF_ERROR(Judge(error, step, *items, had_begun, may_wait));
    for (Item* item : *items) item->step = item->is_dropped ? Step::kDone : Step::kPut;
    const Duration grown = std::max(2 * pause_, kFirstWritePause);
    const Duration wanted = IsBusyRefusal(error) ? *RetryHintOf(error) : grown;
    pause = std::max(pause, std::clamp(wanted, kShortestBusyPause, kLongestWritePause));
  }
  if (!failures.empty()) pause_ = pause;
  return pause;
}

// OK: the items begin again. Loggers without a retry rely on the wait of a small number.
Status ChunkWrites::Judge(const Status& error, Step step, const Items& items, bool had_begun,
                          bool may_wait) const {
  const bool is_final = !items.empty() && items.front()->is_lost;
  if (is_final || !std::ranges::all_of(items, &Item::has_value)) return error;
  if (IsCallersFault(error)) return error;
  const bool is_exhausted = error.code() == StatusCode::kResourceExhausted;
  if (step != Step::kPut && !is_exhausted) {
    if (may_wait && !items.empty()) return OkStatus();
    // The chunks may be committed by now, so no code may claim that nothing is stored.
    return Unavailable("{}", Message(error));
  }
  if (items.empty()) return error;
  const bool is_small = order_.keys == Keys::kFixed && HasSmallNumber(items.front()->key());
  if (!IsAway(error)) {
    return may_wait && IsBusyRefusal(error) && has_begun() ? OkStatus() : error;
  }
  if (may_wait && (had_begun || is_small)) return OkStatus();
  if (!is_small) return error;
  return Unavailable(
      "{}; a chunk number below 2^32 cannot use fallback nodes. Repeat this blob unchanged, and "
      "give new blobs a random number of at least 4294967296",
      Message(error));
}

Status ChunkWrites::HandleOfChunk(const Result& result, Item* item) {
  if (!item->has_value) {
    HandleOtherBytes(result, item);
    return OkStatus();
  }
  if (order_.keys == Keys::kOwn && KeyConflictOf(result.status) != KeyConflict::kNone) {
    if (KeyConflictOf(result.status) == KeyConflict::kOtherBytes) return Move(item);
    outcome_.deleted_events += item->chunk.info.events;
    item->step = Step::kDone;
    return OkStatus();
  }
  if (KeyConflictOf(result.status) == KeyConflict::kRemoved ||
      (item->step == Step::kGet && HasReason(result.status, ErrorReason::kChunkRemoved))) {
    item->is_removed = true;
    item->step = Step::kList;
    return OkStatus();
  }
  if (item->step == Step::kPut) return HandlePut(result, item);
  // Other bytes that this user cannot read, or that are gone, cannot stand for the events.
  const StatusCode code = result.status.code();
  const bool is_unreadable = code == StatusCode::kPermissionDenied ||
                             (code == StatusCode::kNotFound && item->step == Step::kGet);
  if (is_unreadable && order_.keys == Keys::kRestoring && !order_.commits) return Move(item);
  // Bytes that need a removed dictionary are refused, and still keep their key.
  if (item->step == Step::kPutRival && code == StatusCode::kInvalidArgument) return Lose(item);
  RETURN_IF_ERROR(result.status);
  if (item->step == Step::kList) return HandleList(result.page, item);
  if (item->step == Step::kGet) return HandleValue(result.value, item);
  return Lose(item);
}

Status ChunkWrites::HandlePut(const Result& result, Item* item) {
  const Status& status = result.status;
  if (result.refilled_without > 0 || (order_.skips_expired && SaysSecondExpired(status))) {
    outcome_.refused_events += result.refilled_without;
    item->step = Step::kDone;
  } else if (status.ok() || KeyConflictOf(status) == KeyConflict::kOtherBytes) {
    if (!item->was_key_used) item->was_key_used = !status.ok() || result.already_stored;
    item->step = status.ok() ? Step::kCommit : Step::kList;
  } else {
    return status;
  }
  has_stored_ = true;
  return OkStatus();
}

Status ChunkWrites::HandleList(const SecondsAnswer& page, Item* item) {
  if (item->is_removed || Contains(page.removed, item->key())) return HandleRemoved(page, item);
  for (const Second& second : page.seconds) {
    const auto entry = std::ranges::find(second.chunks, item->key(), &ChunkInfo::key);
    if (entry != second.chunks.end()) item->listed = *entry;
  }
  item->step = item->listed || !order_.commits ? Step::kGet : Step::kTryCommit;
  return OkStatus();
}

// Only the CRC of the deleted bytes is left. A lost manifest has taken that too, but a refill may
// have stored the remainder since.
Status ChunkWrites::HandleRemoved(const SecondsAnswer& page, Item* item) {
  if (order_.keys == Keys::kRestoring) return Move(item);
  const ChunkInfo& info = item->chunk.info;
  std::optional<std::uint32_t> crc;
  if (page.removed_crcs.contains(info.key)) crc = page.removed_crcs.at(info.key);
  bool has_remainder = false;
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (chunk.key == info.key) crc = chunk.value_crc;
      has_remainder = has_remainder ||
                      (chunk.raw_bytes == info.raw_bytes && IsRemainderOf(chunk.key, info.key));
    }
  }
  const bool is_fixed = order_.keys == Keys::kFixed;
  const bool is_in_loss = info.key.epoch < order_.whole_from;
  if (!crc && page.partial && (is_fixed || !is_in_loss)) return ListIsPartial();
  if (is_fixed) {
    ASSIGN_OR_RETURN(const Bytes lines, Open(*item, item->chunk.value.view()));
    const bool is_repeat = crc ? crc == info.value_crc || crc == order_.other_crc ||
                                     crc == Crc32c(EncodeChunkValue(lines))
                               : has_remainder;
    item->is_lost = !is_repeat;
    if (item->is_lost) {
      const Status removed = IsNumberOfRemoved(info.key);
      return Restate(removed, removed.code(),
                     fmt::format("chunk {}; {}", Message(removed), kUseNextChunk));
    }
  } else if (!crc && !is_in_loss && Contains(page.removed, info.key)) {
    return Move(item);  // it was never committed
  }
  outcome_.deleted_events += info.events;
  item->step = Step::kDone;
  if (crc == info.value_crc) return OkStatus();
  // Nobody knows where the deleted piece ended. Its commit had the later ones too.
  for (Item* later : LaterPieces(*item)) Drop(later);
  return OkStatus();
}

StatusOr<Bytes> ChunkWrites::Open(const Item& item, ByteSpan value) const {
  return order_.open ? order_.open(item.key(), value) : DecodeChunkValue(value);
}

ChunkWrites::Items ChunkWrites::LaterPieces(const Item& item) {
  Items later;
  if (!order_.recut) return later;
  for (Item& other : items_) {
    const bool is_of_run =
        other.key().type == item.key().type && other.key().subtype == item.key().subtype;
    if (is_of_run && !other.is_dropped && item.key() < other.key()) later.push_back(&other);
  }
  std::ranges::sort(later, {}, [](const Item* one) { return one->key().number; });
  return later;
}

void ChunkWrites::Drop(Item* item) {
  item->is_dropped = true;
  item->step = Step::kDone;
}

// If `stored` is an earlier attempt's piece, the item becomes that piece, and the rest is cut anew.
StatusOr<bool> ChunkWrites::TakeOtherCut(ByteSpan stored, Bytes own, Item* item) {
  if (!order_.recut || !stored.ends_with('\n')) return false;
  const Items later = LaterPieces(*item);
  for (const Item* piece : later) {
    ASSIGN_OR_RETURN(const Bytes lines, Open(*piece, piece->chunk.value.view()));
    own += lines;
  }
  if (!own.starts_with(stored)) return false;
  for (Item* piece : later) Drop(piece);
  if (own.size() == stored.size()) return true;
  for (ChunkToWrite& chunk : order_.recut(item->key(), ByteSpan(own).substr(stored.size()))) {
    items_.push_back({.chunk = std::move(chunk)});
  }
  return true;
}

Status ChunkWrites::HandleValue(const SharedBytes& value, Item* item) {
  ASSIGN_OR_RETURN(Bytes own, Open(*item, item->chunk.value.view()));
  const StatusOr<Bytes> stored = Open(*item, value.view());
  if (IsAway(stored.status())) return stored.status();
  bool is_own = stored.ok() && (*stored == own || (order_.accepts && order_.accepts(*stored, own)));
  if (stored.ok() && !is_own) {
    ASSIGN_OR_RETURN(is_own, TakeOtherCut(*stored, std::move(own), item));
  }
  if (!is_own) {
    if (item->listed) return Lose(item);
    item->rival = value;
    item->step = Step::kPutRival;
    return OkStatus();
  }
  const std::size_t events = ForEachEvent(*stored, [](std::string_view) { return true; });
  item->chunk = MakeChunkToWrite(item->key(), value, events, stored->size());
  item->chunk.info.lines_crc = LinesCrcOf(*stored);
  if (!item->listed && std::exchange(item->has_adopted, true)) {
    return Unavailable("the replicas of chunk {} disagree", ToString(item->key()));
  }
  item->step = item->listed ? Step::kCommit : Step::kPut;  // a listed commit may lack replicas
  return OkStatus();
}

// Unless the stored bytes hold the item's events, its commit is refused again.
void ChunkWrites::HandleOtherBytes(const Result& result, Item* item) const {
  item->step = Step::kCommit;
  if (!result.status.ok()) return;
  ChunkInfo& info = item->chunk.info;
  const StatusOr<Bytes> lines = Open(*item, result.value.view());
  if (!lines.ok() || !ListsLines(info, *lines)) return;
  info.value_bytes = static_cast<std::uint32_t>(result.value.size());
  info.value_crc = Crc32c(result.value.view());
}

Status ChunkWrites::Lose(Item* item) const {
  if (order_.keys != Keys::kFixed) return Move(item);
  item->is_lost = true;
  return AlreadyExists("chunk {} holds other events; {}", ToString(item->key()), kUseNextChunk);
}

Status ChunkWrites::Move(Item* item) {
  if (item->moves == kMaxNextNumbers) {
    item->is_lost = true;
    return Aborted("chunk {} and the {} numbers before it are taken", ToString(item->key()),
                   kMaxNextNumbers);
  }
  *item = {.chunk = std::move(item->chunk), .moves = item->moves + 1};
  item->chunk.info.key.number = NextChunkNumber(item->key().number);
  return OkStatus();
}

Status ChunkWrites::HandleCommit(const Result& result, const Items& items) {
  const Status& status = result.status;
  if (status.ok() || (order_.skips_expired && SaysSecondExpired(status))) {
    for (Item* item : items) {
      // This request's own failed commit may have stored it.
      const bool is_own_doing = item->has_sent_commit && item->was_key_used == false;
      if (!result.already_stored || is_own_doing) outcome_.has_new_chunks = true;
      item->step = Step::kDone;
    }
    outcome_.is_late = outcome_.is_late || result.is_late;
    owes_last_ = owes_last_ && !sends_last_;
    return OkStatus();
  }
  const bool names_removed = KeyConflictOf(status) == KeyConflict::kRemoved;
  const std::string removed = names_removed ? FactsOf(status).subject : std::string();
  bool goes_on = false;
  for (Item* item : items) {
    item->has_sent_commit = true;
    if (names_removed && (items.size() == 1 || ToString(item->key()) == removed)) {
      item->is_removed = goes_on = true;
      item->step = item->has_value ? Step::kList : Step::kDone;
      if (!item->has_value) outcome_.deleted_events += item->chunk.info.events;
    } else if (!names_removed && item->step == Step::kTryCommit) {
      goes_on = true;
      item->step = Step::kGet;
    } else if (HasReason(status, ErrorReason::kChunkDiffers) &&
               (item->has_value || item->chunk.info.lines_crc != 0) &&
               !std::exchange(item->has_differed, true)) {
      // A fallback has taken the put while a replica was slow.
      goes_on = true;
      item->step = item->has_value ? Step::kList : Step::kGet;
    }
  }
  return goes_on ? OkStatus() : status;
}

StatusOr<ChunkWrites::Outcome> WriteChunks(BasicBucketStore* store, ChunkWrites::Order order) {
  ChunkOpener opener(store);
  const std::string bucket = order.bucket;
  if (!order.open) {
    order.open = [&](const ChunkKey& key, ByteSpan value) {
      return opener.Open(bucket, key, value);
    };
  }
  ChunkWrites writes(std::move(order));
  for (auto calls = writes.NextRound(); !calls.empty(); calls = writes.NextRound()) {
    std::vector<ChunkWrites::Result> results;
    results.reserve(calls.size());
    for (const ChunkWrites::Call& call : calls) results.push_back(CallStore(store, bucket, call));
    RETURN_IF_ERROR(writes.Handle(results, /*may_wait=*/false).status());
  }
  return writes.outcome();
}

}  // namespace carillon
