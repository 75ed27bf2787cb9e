#include "base/chunk/chunk_rewrite.h"

#include <algorithm>
#include <map>
#include <utility>

#include <zstd.h>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/contains.h"
#include "base/model/event_origin.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "base/model/restore_mark.h"
#include "base/reason.h"
#include "base/text/split.h"

namespace carillon {
namespace {

// Each round but the last is lost to a rival.
constexpr int kMaxRewriteRounds = 2 * kMaxNextNumbers;
// A load commits right after its put. One that has not after this many lists, which take a second
// or more, was interrupted.
constexpr int kMaxWaitsForLoad = 2000;

ChunkKey SuccessorKey(ChunkKey key) {
  key.number = NextChunkNumber(key.number);
  return key;
}

std::uint64_t CountLines(ByteSpan lines) {
  return ForEachEvent(lines, [](std::string_view) { return true; });
}

void Describe(ByteSpan value, std::uint64_t events, ChunkInfo* chunk) {
  chunk->events = events;
  chunk->value_bytes = static_cast<std::uint32_t>(value.size());
  chunk->value_crc = Crc32c(value);
}

// Requires: `listed` is ordered by key.
const ChunkInfo* FindListed(const std::vector<ChunkInfo>& listed, const ChunkKey& key) {
  const auto found = std::ranges::lower_bound(listed, key, {}, &ChunkInfo::key);
  return found != listed.end() && found->key == key ? &*found : nullptr;
}

// Requires: the same.
std::vector<ChunkInfo> ListedSuccessors(const std::vector<ChunkInfo>& listed, ChunkKey key) {
  std::vector<ChunkInfo> successors;
  for (int i = 0; i < kMaxNextNumbers && !listed.empty(); ++i) {
    key.number = NextChunkNumber(key.number);
    if (const ChunkInfo* const found = FindListed(listed, key)) successors.push_back(*found);
  }
  return successors;
}

StatusOr<Second> ListInOrder(BasicBucketStore* store, const std::string& bucket, Epoch epoch,
                             const ListFilter& filter) {
  ASSIGN_OR_RETURN(SecondsAnswer page,
                   ListAndConfirm(store, bucket, {epoch, Epoch(epoch.value() + 1)}, filter));
  if (page.seconds.empty()) return Second{.epoch = epoch, .dc = filter.dc, .chunks = {}};
  std::ranges::sort(page.seconds.front().chunks, {}, &ChunkInfo::key);
  return std::move(page.seconds.front());
}

// Requires: at least one line, and all of one second.
Status CommitLines(BasicBucketStore* store, const std::string& bucket,
                   std::vector<ChunkInfo> lines) {
  Commit commit{.bucket = bucket, .epoch = lines.front().key.epoch, .dc = lines.front().key.dc};
  commit.chunks = std::move(lines);
  return store->CommitSecond(std::move(commit));
}

// A successor is never split: a rival that found its first part could not know of the others.
StatusOr<Bytes> EncodeSuccessor(const ChunkKey& key, ByteSpan lines, std::size_t max_chunk_bytes) {
  constexpr int kStrongLevel = 15;
  if (lines.size() > kMaxRawChunkBytes) {
    return InvalidArgument("{} bytes of events do not fit in chunk {}", lines.size(),
                           ToString(key));
  }
  Bytes value = EncodeChunkValue(lines);
  if (value.size() <= max_chunk_bytes) return value;
  const std::size_t size =
      ZSTD_compress(value.data(), value.size(), lines.data(), lines.size(), kStrongLevel);
  if (ZSTD_isError(size) != 0 || size > max_chunk_bytes) {
    return FailedPrecondition(
        "the remaining events of chunk {} take {} bytes, and the bucket allows {}: raise "
        "--max-chunk-bytes with carillon bucket set, and try again",
        ToString(key), value.size(), max_chunk_bytes);
  }
  value.resize(size);
  return value;
}

// A chunk and the key of its successor stay in one commit.
Status CommitRemovals(BasicBucketStore* store, const std::string& bucket,
                      const std::vector<ChunkInfo>& lines) {
  constexpr std::size_t kMaxLines = 500;  // an even number
  for (std::size_t at = 0; at < lines.size(); at += kMaxLines) {
    const auto first = lines.begin() + static_cast<std::ptrdiff_t>(at);
    const auto count = static_cast<std::ptrdiff_t>(std::min(kMaxLines, lines.size() - at));
    RETURN_IF_ERROR(CommitLines(store, bucket, {first, first + count}));
  }
  return OkStatus();
}

// Of a second whose chunks and their successors' keys are removed, and which somebody else has
// changed too. A rival may have committed under such a key, and a third may be about to commit
// under the key after it. So the next key of each chain is removed, until the second's revision
// changes by our lines alone.
Status CloseChains(BasicBucketStore* store, const std::string& bucket, const Second& second) {
  // Writers of other chunks change the revision too, and may never stop.
  constexpr int kMaxBlindRounds = 3;
  std::vector<ChunkKey> ends;  // the last removed key of each chain
  for (const ChunkInfo& chunk : second.chunks) ends.push_back(SuccessorKey(chunk.key));
  std::optional<std::uint64_t> expected;
  for (int round = 0, blind_rounds = 0; round < kMaxRewriteRounds; ++round) {
    ASSIGN_OR_RETURN(const Second listed, ListInOrder(store, bucket, second.epoch,
                                                      {.dc = second.dc, .with_hidden = true}));
    if (listed.revision == expected) return OkStatus();
    std::vector<ChunkInfo> lines;
    for (ChunkKey& end : ends) {
      for (const ChunkInfo& successor : ListedSuccessors(listed.chunks, end)) {
        end = successor.key;
        lines.push_back(RemovalLine(end));
      }
      end = SuccessorKey(end);
      lines.push_back(RemovalLine(end));
    }
    if (lines.size() == ends.size() && ++blind_rounds > kMaxBlindRounds) return OkStatus();
    RETURN_IF_ERROR(CommitRemovals(store, bucket, lines));
    expected = listed.revision + RevisionOf(lines);
  }
  return Aborted("the chunks of second {} are replaced faster than they can be removed",
                 second.epoch);
}

}  // namespace

DeletedCounts& DeletedCounts::operator+=(const DeletedCounts& other) {
  seconds += other.seconds;
  chunks += other.chunks;
  events += other.events;
  value_bytes += other.value_bytes;
  return *this;
}

StatusOr<SecondsAnswer> ListAndConfirm(BasicBucketStore* store, const std::string& bucket,
                                       const EpochRange& range, const ListFilter& filter) {
  ASSIGN_OR_RETURN(SecondsAnswer page, store->ListSeconds(bucket, range, filter));
  std::vector<Commit> commits;
  for (const ChunkKey& key : page.unconfirmed) {
    if (commits.empty() || commits.back().epoch != key.epoch || commits.back().dc != key.dc ||
        commits.back().chunks.size() >= ChunkRewrite::kMaxChunks) {
      commits.push_back({.bucket = bucket, .epoch = key.epoch, .dc = key.dc});
    }
    std::vector<ChunkInfo>& lines = commits.back().chunks;
    lines.push_back(RemovalLine(key));
    for (auto second = std::ranges::lower_bound(page.seconds, key.epoch, {}, &Second::epoch);
         second != page.seconds.end() && second->epoch == key.epoch; ++second) {
      for (const ChunkInfo& chunk : second->chunks) {
        if (IsRemainderOf(chunk.key, key) && !Contains(lines, chunk)) lines.push_back(chunk);
      }
    }
  }
  for (Commit& commit : commits) {
    const Status status = store->CommitSecond(std::move(commit));
    if (status.code() == StatusCode::kFailedPrecondition) {  // a rival was faster: list again
      return Unavailable("{}", Message(status));
    }
    RETURN_IF_ERROR(status);
  }
  return page;
}

StatusOr<DeletedCounts> RemoveWholeChunks(BasicBucketStore* store, const std::string& bucket,
                                          std::span<const Second> seconds, bool is_closed,
                                          DeletionMutations mutations) {
  const bool closes_chains = !is_closed && !mutations.leaves_successors;
  DeletedCounts counts;
  std::vector<std::uint64_t> expected;  // revisions, if nobody else has changed the second
  for (const Second& second : seconds) {
    std::vector<ChunkInfo> lines;
    for (const ChunkInfo& chunk : second.chunks) {
      counts += {.chunks = 1, .events = chunk.events, .value_bytes = chunk.value_bytes};
      lines.push_back(RemovalLine(chunk.key));
      if (closes_chains) lines.push_back(RemovalLine(SuccessorKey(chunk.key)));
    }
    counts.seconds += lines.empty() ? 0 : 1;
    RETURN_IF_ERROR(CommitRemovals(store, bucket, lines));
    expected.push_back(second.revision + RevisionOf(lines));
  }
  // A list asks every node, so one serves many seconds.
  std::map<std::pair<Epoch, std::string>, std::uint64_t> revisions;
  for (std::size_t i = 0; i < seconds.size() && closes_chains; ++i) {
    const Second& second = seconds[i];
    if (revisions.empty() || revisions.rbegin()->first.first < second.epoch) {
      const EpochRange rest{second.epoch, Epoch(seconds.back().epoch.value() + 1)};
      ASSIGN_OR_RETURN(const SecondsAnswer page,
                       ListAndConfirm(store, bucket, rest, {.with_hidden = true}));
      revisions.clear();
      for (const Second& one : page.seconds) revisions[{one.epoch, one.dc}] = one.revision;
    }
    const auto found = revisions.find({second.epoch, second.dc});
    if (found == revisions.end() || found->second != expected[i]) {
      RETURN_IF_ERROR(CloseChains(store, bucket, second));
    }
  }
  return counts;
}

ChunkRewrite::ChunkRewrite(ChunkOpener* opener, std::string bucket, Rule rule,
                           std::size_t max_chunk_bytes, DeletionMutations mutations)
    : opener_(opener),
      bucket_(std::move(bucket)),
      rule_(std::move(rule)),
      max_chunk_bytes_(max_chunk_bytes),
      mutations_(mutations) {}

Status ChunkRewrite::Add(const ChunkInfo& chunk, std::optional<ByteSpan> value) {
  Item item{.chunk = chunk};
  if (value) RETURN_IF_ERROR(Plan(&item, *value));
  if (item.state != State::kDone) items_.push_back(std::move(item));
  return OkStatus();
}

StatusOr<SharedBytes> ChunkRewrite::Get(const ChunkInfo& chunk) {
  return opener_->store()->GetChunks(bucket_, {chunk})->Next();
}

// A successor without events is put too: the put decides between rivals. It is never listed.
Status ChunkRewrite::Plan(Item* item, ByteSpan value) {
  const ChunkKey& key = item->chunk.key;
  ASSIGN_OR_RETURN(const Bytes lines, opener_->Open(bucket_, key, value));
  ASSIGN_OR_RETURN(const Bytes wanted, rule_(key, lines));
  const std::uint64_t events = CountLines(lines);
  const std::uint64_t wanted_events = CountLines(wanted);
  const bool may_stay = key != insisted_ && (!drops_dictionaries_ || DictionaryIdOf(value) == 0);
  if (may_stay && wanted_events == events && (wanted == lines || HasOnlyLinesOf(wanted, lines))) {
    results_.push_back(item->chunk);
    item->state = State::kDone;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(item->value, EncodeSuccessor(key, wanted, max_chunk_bytes_));
  // By its raw_bytes a later load knows that the successor was made of its lines.
  item->next = {.key = SuccessorKey(key), .raw_bytes = item->chunk.raw_bytes};
  item->chunk.events = events;  // a caller may know only the key
  item->events = wanted_events;
  item->deleted = events - std::min(events, wanted_events);
  item->state = State::kPlanned;
  return OkStatus();
}

Status ChunkRewrite::Read(Item* item) {
  const StatusOr<SharedBytes> value = Get(item->chunk);
  if (value.status().code() == StatusCode::kNotFound) {
    item->state = State::kMissing;
    refusal_ = value.status();
    return OkStatus();
  }
  RETURN_IF_ERROR(value.status());
  return Plan(item, value->view());
}

// `targets`: keys that other items use. Version 0.2 split large remainders, so chains can overlap.
Status ChunkRewrite::Store(Item* item, std::set<ChunkKey>* targets) {
  while (!targets->insert(item->next.key).second) item->next.key = SuccessorKey(item->next.key);
  const Status status = opener_->store()->PutSuccessor(bucket_, item->next.key, item->value);
  switch (KeyConflictOf(status)) {
    case KeyConflict::kNone:
      RETURN_IF_ERROR(status);
      item->state = State::kOurs;
      Describe(item->value, item->events, &item->next);
      return OkStatus();
    case KeyConflict::kRemoved:
      // A rival may have committed our bytes, and replaced them already.
      if (item->state == State::kOurs) Count(item);
      item->state = State::kKeyRemoved;
      return OkStatus();
    case KeyConflict::kOtherBytes:
      break;
  }
  refusal_ = status;
  const Status compared = Compare(item);
  if (compared.code() != StatusCode::kNotFound) return compared;
  item->state = State::kMissing;  // the chunk or its successor was removed just now
  return OkStatus();
}

// Decides what the bytes under the successor's key are.
Status ChunkRewrite::Compare(Item* item) {
  ChunkInfo& next = item->next;
  ASSIGN_OR_RETURN(const SharedBytes value, Get({.key = next.key}));
  const StatusOr<Bytes> theirs = opener_->Open(bucket_, next.key, value.view());
  if (theirs.status().code() == StatusCode::kDataLoss) {
    item->state = State::kKeyTaken;
    return OkStatus();
  }
  RETURN_IF_ERROR(theirs.status());
  ASSIGN_OR_RETURN(const Bytes ours, opener_->Open(bucket_, next.key, item->value));
  if (*theirs != ours) {
    ASSIGN_OR_RETURN(const SharedBytes old_value, Get(item->chunk));
    ASSIGN_OR_RETURN(const Bytes old_lines,
                     opener_->Open(bucket_, item->chunk.key, old_value.view()));
    if (!HasOnlyLinesOf(*theirs, old_lines)) {
      item->state = State::kKeyTaken;
      item->is_load = theirs->size() == next.raw_bytes && HasOnlyLinesOf(old_lines, *theirs);
      return OkStatus();
    }
  }
  item->state = *theirs == ours ? State::kOurs : State::kTheirs;
  Describe(value.view(), CountLines(*theirs), &next);
  return OkStatus();
}

void ChunkRewrite::Count(Item* item) {
  if (std::exchange(item->is_counted, true)) return;
  counts_ += {.chunks = 1, .events = item->deleted, .value_bytes = item->chunk.value_bytes};
}

// Whether the item is to be committed. `listed` is later than the put: a rival that removes the
// chunk after this list also removes the key of the successor.
bool ChunkRewrite::Review(Item* item, const std::vector<ChunkInfo>& listed,
                          std::vector<Item>* successors) {
  const bool is_stored = item->state == State::kOurs || item->state == State::kTheirs;
  const bool has_next = FindListed(listed, item->next.key) != nullptr;
  if (FindListed(listed, item->chunk.key) == nullptr) {
    // The commit is repeated, because the one that is listed may have reached too few replicas.
    if (is_stored && has_next) return true;
    if (item->state == State::kOurs) Count(item);
    for (const ChunkInfo& successor : ListedSuccessors(listed, item->chunk.key)) {
      successors->push_back({.chunk = successor});
    }
    item->state = State::kDone;
    return false;
  }
  if (is_stored && !has_next) return true;
  if (item->state == State::kMissing) {
    *item = {.chunk = item->chunk};
    return false;
  }
  if (item->state == State::kKeyTaken && !has_next) {
    // Committing a load's chunk for it would bring back deleted events long after the load.
    if (++item->waits < kMaxWaitsForLoad) return false;
    if (item->is_load) item->abandoned.push_back(item->next.key);
  }
  // The key belongs to another chunk, or to none. Every rival comes to the same conclusion.
  item->next.key = SuccessorKey(item->next.key);
  item->state = State::kPlanned;
  item->waits = 0;
  return false;
}

Status ChunkRewrite::CommitItems(const std::vector<Item*>& items) {
  if (items.empty()) return OkStatus();
  std::vector<ChunkInfo> lines;
  for (const Item* const item : items) {
    if (!mutations_.keeps_predecessor) lines.push_back(RemovalLine(item->chunk.key));
    for (const ChunkKey& key : item->abandoned) lines.push_back(RemovalLine(key));
    if (item->next.events > item->chunk.events) {
      lines.push_back(RemovalLine(RestoreMarkOf(item->next.key)));
    }
    lines.push_back(item->next.events == 0 ? RemovalLine(item->next.key) : item->next);
  }
  const Status status = CommitLines(opener_->store(), bucket_, std::move(lines));
  const ErrorReason reason = FactsOf(status).reason;
  if (reason == ErrorReason::kRivalDeletion || reason == ErrorReason::kNumberRemoved ||
      reason == ErrorReason::kChunkNotStored || reason == ErrorReason::kChunkDiffers) {
    refusal_ = status;  // a rival was faster: the next round finds out what it did
    return OkStatus();
  }
  RETURN_IF_ERROR(status);
  for (Item* const item : items) {
    const bool is_ours = item->state == State::kOurs;
    if (is_ours) Count(item);
    if (item->next.events != 0 && !is_ours && !mutations_.trusts_rival) {
      *item = {.chunk = item->next};
      continue;
    }
    if (item->next.events != 0) results_.push_back(item->next);
    item->state = State::kDone;
  }
  return OkStatus();
}

Status ChunkRewrite::RunRound() {
  std::set<ChunkKey> targets;
  for (Item& item : items_) {
    if (item.state == State::kUnread) RETURN_IF_ERROR(Read(&item));
    // Put again: the key of a successor whose commit failed may have other bytes by now.
    const bool puts =
        item.state == State::kPlanned || item.state == State::kOurs || item.state == State::kTheirs;
    if (puts) RETURN_IF_ERROR(Store(&item, &targets));
  }
  const auto is_done = [](const Item& item) { return item.state == State::kDone; };
  std::erase_if(items_, is_done);
  if (items_.empty()) return OkStatus();
  const ChunkKey& any = items_.front().chunk.key;
  ASSIGN_OR_RETURN(const Second second, ListInOrder(opener_->store(), bucket_, any.epoch,
                                                    {.dc = any.dc, .with_hidden = true}));
  std::vector<Item> successors;
  std::vector<Item*> ready;
  for (Item& item : items_) {
    if (Review(&item, second.chunks, &successors)) ready.push_back(&item);
  }
  const Status status = CommitItems(ready);
  std::erase_if(items_, is_done);
  for (Item& successor : successors) {
    const auto is_same = [&](const Item& item) { return item.chunk.key == successor.chunk.key; };
    if (std::ranges::none_of(items_, is_same)) items_.push_back(std::move(successor));
  }
  return status;
}

Status ChunkRewrite::Run() {
  for (int rounds = 0; !items_.empty();) {
    if (rounds == kMaxRewriteRounds) {
      return Aborted("chunk {} could not be replaced: {}", ToString(items_.front().chunk.key),
                     Message(refusal_));
    }
    RETURN_IF_ERROR(RunRound());
    const auto waits = [](const Item& item) { return item.state == State::kKeyTaken; };
    if (std::ranges::none_of(items_, waits)) ++rounds;
  }
  return OkStatus();
}

bool HasOnlyLinesOf(ByteSpan part, ByteSpan all) {
  bool found = true;
  ForEachEvent(part, [&](std::string_view wanted) {
    found = false;
    while (!found && !all.empty()) found = TakeLine(&all) == wanted;
    return found;
  });
  return found;
}

StatusOr<ChunkInfo> RestoreChunk(ChunkOpener* opener, const std::string& bucket,
                                 const ChunkKey& remainder, ByteSpan lines,
                                 std::size_t max_chunk_bytes) {
  ChunkRewrite rewrite(
      opener, bucket, [&](const ChunkKey&, ByteSpan) { return StatusOr<Bytes>(Bytes(lines)); },
      max_chunk_bytes);
  RETURN_IF_ERROR(rewrite.Add({.key = remainder, .raw_bytes = lines.size()}));
  RETURN_IF_ERROR(rewrite.Run());
  if (rewrite.results().empty()) return IsRemoved(remainder);
  return rewrite.results().front();
}

StatusOr<bool> MergeCompressions(ChunkOpener* opener, const std::string& bucket,
                                 const ChunkInfo& entry, std::size_t max_chunk_bytes) {
  if (entry.lines_crc == 0) return false;
  const StatusOr<SharedBytes> value =
      opener->store()->GetChunks(bucket, {{.key = entry.key}})->Next();
  if (SaysRemoved(value.status()) || SaysExpired(value.status())) return true;
  const StatusOr<Bytes> lines =
      value.ok() ? opener->Open(bucket, entry.key, value->view()) : value.status();
  if (lines.status().code() == StatusCode::kUnavailable) return lines.status();
  if (!lines.ok() || !ListsLines(entry, *lines)) return false;
  ChunkRewrite rewrite(
      opener, bucket, [](const ChunkKey&, ByteSpan all) { return StatusOr<Bytes>(Bytes(all)); },
      max_chunk_bytes);
  rewrite.InsistOn(entry.key);
  RETURN_IF_ERROR(rewrite.Add(entry, value->view()));
  RETURN_IF_ERROR(rewrite.Run());
  return true;
}

}  // namespace carillon
