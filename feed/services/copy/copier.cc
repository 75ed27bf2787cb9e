#include "feed/services/copy/copier.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/model/bucket_edges.h"
#include "base/model/event_origin.h"
#include "base/model/expiry.h"
#include "base/model/progress_key.h"
#include "base/model/removed_chunk.h"
#include "base/reason.h"
#include "feed/services/copy/difference.h"
#include "feed/services/copy/divergence.h"
#include "feed/services/copy/repeat_commits.h"

namespace carillon {
namespace {

// One list costs a round trip, so it may include so many equal seconds between two that differ.
constexpr std::size_t kMaxEqualSecondsInList = 16;
// A busy group replaces its progress twice a second, and a comparison takes milliseconds.
constexpr int kMaxComparisonsAgain = 8;

Status SourceRemoved(const std::string& bucket, std::string_view state) {
  return WithReason(
      FailedPrecondition(
          "the source's bucket '{}' {}: the deletion of its chunks is not copied to the target",
          bucket, state),
      ErrorReason::kSourceRemoved);
}

EpochRange OnlySecond(Epoch epoch) {
  return EpochsFrom(epoch.value(), epoch.value() + 1);
}

// Whether the error concerns one chunk or commit, so that the others can be copied.
bool IsOfOneChunk(const Status& status) {
  const StatusCode code = status.code();
  return code == StatusCode::kNotFound || code == StatusCode::kDataLoss ||
         code == StatusCode::kAlreadyExists || code == StatusCode::kOutOfRange ||
         code == StatusCode::kInvalidArgument || code == StatusCode::kFailedPrecondition;
}

// Null: `seconds`, which are by epoch and dc, do not have it.
const SideSecond* FindSame(const std::vector<SideSecond>& seconds, const SideSecond& wanted) {
  const auto place = [](const SideSecond& one) { return std::tie(one.epoch, one.dc); };
  const auto found = std::ranges::lower_bound(seconds, place(wanted), {}, place);
  return found != seconds.end() && place(*found) == place(wanted) ? &*found : nullptr;
}

std::vector<EpochRange> RangesThatDiffer(const std::vector<SideSecond>& source,
                                         const std::vector<SideSecond>& target) {
  std::vector<EpochRange> ranges;
  std::size_t equal = 0;  // since the last one that differs
  for (const SideSecond& second : source) {
    const SideSecond* const same = FindSame(target, second);
    if (same != nullptr && same->digest == second.digest && same->lost.empty() &&
        second.lost.empty()) {
      ++equal;
      continue;
    }
    const bool is_new =
        ranges.empty() || (equal > kMaxEqualSecondsInList && second.epoch >= ranges.back().limit);
    if (is_new) ranges.push_back({.first = second.epoch, .limit = second.epoch});
    ranges.back().limit = Epoch(second.epoch.value() + 1);
    equal = 0;
  }
  return ranges;
}

bool NamesEveryChange(const BucketChanges& changes) {
  return !changes.has_gap && changes.silent_members == 0;
}

// Ranges that cover the seconds of `changed` in `within`. Neighbours share a range.
std::vector<EpochRange> RangesToCompare(const EpochSet& changed, EpochRange within) {
  std::vector<EpochRange> ranges;
  while (const std::optional<EpochRange> next = changed.FirstIn(within)) {
    if (ranges.empty() || next->first.value() - within.first.value() > kMaxEqualSecondsInList) {
      ranges.push_back(*next);
    }
    within.first = ranges.back().limit = next->limit;
  }
  return ranges;
}

// Takes out a remainder, and the removals of its predecessors.
void WithholdChain(const ChunkKey& remainder, Commit* commit) {
  std::erase_if(commit->chunks, [&](const ChunkInfo& line) {
    return line.key == remainder ||
           (IsRemoval(line.key) && IsRemainderOf(remainder, RemovedBy(line.key)));
  });
}

void WithholdChain(const ChunkKey& remainder, std::vector<Commit>* commits) {
  for (Commit& commit : *commits) WithholdChain(remainder, &commit);
  std::erase_if(*commits, [](const Commit& commit) { return commit.chunks.empty(); });
}

bool RemovesChunks(const Commit& commit) {
  return std::ranges::any_of(commit.chunks,
                             [](const ChunkInfo& line) { return IsRemoval(line.key); });
}

// How many of `commits` the next batch has, and the bytes of their values.
std::pair<std::ptrdiff_t, std::uint64_t> NextBatch(const std::deque<Commit>& commits,
                                                   std::uint64_t max_bytes) {
  std::ptrdiff_t count = 0;
  std::uint64_t bytes = 0;
  for (const Commit& commit : commits) {
    const std::uint64_t more = ValueBytesOf(commit);
    if (count != 0 && bytes + more > max_bytes) break;
    bytes += more;
    ++count;
  }
  return {count, bytes};
}

}  // namespace

std::uint64_t BytesOfBatch(const PendingCopy& plan, std::uint64_t max_bytes) {
  return NextBatch(plan.commits, max_bytes).second;
}

bool IsSourceRemoved(const Status& status) {
  return HasReason(status, ErrorReason::kSourceRemoved);
}

struct Copier::Batch {
  std::vector<Commit> commits;
  const std::map<Epoch, int>* comparisons_again = nullptr;  // of its plan
  std::set<Epoch> outdated = {};  // seconds of which the source has removed a listed chunk
  bool is_whole = true;
  std::optional<Epoch> newest_expired = {};  // of the chunks that the source has called expired
  // The target's. They are listed for each batch, because a target may lose its data.
  std::optional<std::set<ChunkKey>> dictionaries = {};
};

Copier::Copier(CopySide* source, CopySide* target, const Clock* clock, CopyOptions options)
    : source_(source), target_(target), clock_(clock), options_(std::move(options)) {
  if (options_.repeats_from) RepeatFrom(*options_.repeats_from);
}

void Copier::RepeatFrom(Epoch first) {
  unacknowledged_ = {};
  unacknowledged_.Add({.first = first, .limit = kEveryEpoch.limit});
  RepeatLosses();
}

// A list keeps a lost chunk if a node does not answer in time. Only a commit proves it stored.
void Copier::RepeatLosses() {
  for (const BucketLoss& loss : target_losses_) unacknowledged_.Add(loss.seconds);
}

Status Copier::RunPass(HourSchedule* schedule) {
  RETURN_IF_ERROR(Refresh(schedule));
  const std::uint64_t now = WallSeconds(clock_->WallNow());
  for (const auto& task : schedule->DueTasks(clock_->Now(), now)) {
    const bool is_current = task.hour == now / kHourSeconds;
    const std::uint64_t left_out = totals_.left_out;
    const std::uint64_t lost = totals_.lost;
    ASSIGN_OR_RETURN(const bool is_whole, is_current ? CopyCurrentHour(task)
                                                     : CopyHour(task, {EpochsOfHour(task.hour)}));
    // An hour that the source hides stays due. That is no error: this clock may be the wrong one.
    const bool is_hidden = !is_whole && totals_.left_out == left_out;
    if (!is_hidden) schedule->HandleCompared(task, is_whole, clock_->Now());
    if (totals_.lost > lost) schedule->HandlePassedLoss(task.hour);
    ++totals_.compared_hours;
  }
  return OkStatus();
}

StatusOr<bool> Copier::CopyHour(const HourSchedule::Task& task,
                                const std::vector<EpochRange>& ranges) {
  bool is_whole = true;
  const std::uint64_t lost = totals_.lost;
  for (const EpochRange& range : ranges) {
    ASSIGN_OR_RETURN(const bool is_copied, CopyRange(range));
    is_whole = is_whole && is_copied;
  }
  const bool has_all = is_whole && totals_.lost == lost;
  RETURN_IF_ERROR(
      target_->FinishHour(task.hour, has_all ? std::optional(task.source_token) : std::nullopt));
  return is_whole;
}

// The changes are read after the task's token, so they name every commit that the token covers.
StatusOr<bool> Copier::CopyCurrentHour(const HourSchedule::Task& task) {
  const CopiedUpTo last = std::exchange(copied_up_to_, std::nullopt).value_or(CopiedUpTo());
  const StatusOr<BucketChanges> changes = source_->ListChanges(last.cursor);
  std::vector<EpochRange> ranges = {EpochsOfHour(task.hour)};
  if (last.hour == task.hour && changes.ok() && NamesEveryChange(*changes)) {
    ASSIGN_OR_RETURN(const bool is_intact, target_->IsHourIntact(task.hour));
    if (is_intact) ranges = RangesToCompare(changes->changed, ranges.front());
  }
  const std::uint64_t lost = totals_.lost;
  ASSIGN_OR_RETURN(const bool is_whole, CopyHour(task, ranges));
  // A lost chunk may return with its disk, and then no change names it.
  if (is_whole && changes.ok() && totals_.lost == lost) {
    copied_up_to_ = {.hour = task.hour, .cursor = changes->cursor};
  }
  return is_whole;
}

Status Copier::Refresh(HourSchedule* schedule) {
  ASSIGN_OR_RETURN(const BucketProperties from, source_->GetProperties());
  ASSIGN_OR_RETURN(const BucketProperties to, target_->GetProperties());
  if (from.max_chunk_bytes == 0) return SourceRemoved(source_->bucket(), "is being removed");
  if (to.max_chunk_bytes == 0) {
    return FailedPrecondition("the target's bucket '{}' is being removed", target_->bucket());
  }
  if (to.max_chunk_bytes < from.max_chunk_bytes) {
    return FailedPrecondition(
        "the source has chunks of up to {0} bytes, but the target's bucket '{1}' takes {2}: run "
        "carillon bucket set {1} --max-chunk-bytes {0}",
        from.max_chunk_bytes, target_->bucket(), to.max_chunk_bytes);
  }
  // An hour that was cut by an old ttl may have more to copy. And a loss can be recorded long after
  // the token of its hour has changed.
  const bool has_other_losses =
      std::exchange(target_losses_, target_->losses()) != target_->losses();
  if (source_ttl_ != from.ttl_seconds || target_ttl_ != to.ttl_seconds || has_other_losses) {
    schedule->HandleTokens({}, {});
    copied_up_to_.reset();
  }
  if (has_other_losses) RepeatLosses();
  source_ttl_ = from.ttl_seconds;
  target_ttl_ = to.ttl_seconds;

  const EpochRange range = KeptRange();
  source_keys_.erase(source_keys_.begin(), source_keys_.lower_bound({.epoch = range.first}));
  SideHours source;
  SideHours target;
  if (range.first < range.limit) {
    ASSIGN_OR_RETURN(source, source_->ListHours(range));
    ASSIGN_OR_RETURN(target, target_->ListHours(range));
  }
  schedule->HandleTokens(source.tokens, target);
  return OkStatus();
}

EpochRange Copier::KeptRange() const {
  const std::uint64_t now = WallSeconds(clock_->WallNow());
  const Epoch first =
      std::max({options_.range.first, EdgesOf({.ttl_seconds = source_ttl_}, now).shown,
                FirstTaken(target_ttl_, now)});
  return {.first = std::min(first, options_.range.limit), .limit = options_.range.limit};
}

// A source whose clock has jumped ahead hides live seconds. They return with their old token, so a
// comparison that has missed them must not finish their hour.
StatusOr<bool> Copier::SourceHides(Epoch kept) {
  if (source_ttl_ == 0) return false;
  ASSIGN_OR_RETURN(const Epoch shown, source_->GetFirstShown());
  return kept < shown && IsFromFuture(shown.value(), KeptRange().first.value());
}

// Removing a bucket removes each of its chunks. The bucket is closed first, so a check after a list
// finds the cause of the list's removals.
Status Copier::CheckSource() {
  const StatusOr<BucketProperties> properties = source_->GetProperties();
  if (properties.status().code() == StatusCode::kNotFound) {
    return SourceRemoved(source_->bucket(), "was removed");
  }
  RETURN_IF_ERROR(properties.status());
  if (properties->max_chunk_bytes == 0) return SourceRemoved(source_->bucket(), "is being removed");
  if (!options_.source_removed_at) return OkStatus();
  ASSIGN_OR_RETURN(const std::uint64_t removed_at, source_->GetRemovalTime());
  if (removed_at <= *options_.source_removed_at) return OkStatus();
  return SourceRemoved(source_->bucket(), "was removed and created again");
}

StatusOr<std::vector<SideSecond>> Copier::ListAll(CopySide* side, EpochRange range,
                                                  CopySide::Detail detail) {
  std::vector<SideSecond> seconds;
  while (range.first < range.limit) {
    ASSIGN_OR_RETURN(SidePage page, side->ListSeconds(range, options_.filter, detail));
    std::ranges::move(page.seconds, std::back_inserter(seconds));
    range.first = page.next_from.value_or(range.limit);
  }
  return seconds;
}

StatusOr<PendingCopy> Copier::Compare(const EpochRange& range) {
  PendingCopy plan{.range = range};
  const EpochRange kept = KeptRange();
  EpochRange listed{.first = std::max(range.first, kept.first),
                    .limit = std::min(range.limit, kept.limit)};
  if (listed.first >= listed.limit) return plan;
  ASSIGN_OR_RETURN(SidePage page,
                   source_->ListSeconds(listed, options_.filter, CopySide::Detail::kDigests));
  if (page.next_from) plan.range.limit = *page.next_from;
  plan.watermarks = std::move(page.watermarks);
  plan.idle_dcs = std::move(page.idle_dcs);
  // The polls for new seconds have no limit, and finish no hour.
  if (range.limit < kEveryEpoch.limit) {
    ASSIGN_OR_RETURN(const bool is_hidden, SourceHides(listed.first));
    plan.is_whole = !is_hidden;
  }
  if (page.seconds.empty()) return plan;

  const Epoch first = listed.first;
  listed = EpochsFrom(page.seconds.front().epoch.value(), page.seconds.back().epoch.value() + 1);
  // Two lists may hear different replicas, and so differ in a failed commit. One list therefore
  // decides both what is repeated and what is skipped.
  const bool repeats = unacknowledged_.Overlaps(listed);
  ASSIGN_OR_RETURN(
      auto there,
      ListAll(target_, listed, repeats ? CopySide::Detail::kLines : CopySide::Detail::kDigests));
  if (repeats) RETURN_IF_ERROR(RepeatListed(page.seconds, &there, &plan));
  unacknowledged_.Erase({.first = first, .limit = listed.limit});
  // Those that are not resolved are found again.
  totals_.conflicts.erase(totals_.conflicts.lower_bound({.epoch = listed.first}),
                          totals_.conflicts.lower_bound({.epoch = listed.limit}));
  for (const EpochRange& differs : RangesThatDiffer(page.seconds, there)) {
    std::vector<SideSecond> lines;
    if (!repeats) {
      ASSIGN_OR_RETURN(lines, ListAll(target_, differs, CopySide::Detail::kLines));
    }
    RETURN_IF_ERROR(AddDifferences(differs, repeats ? there : lines, &plan));
  }
  if (std::ranges::any_of(plan.commits, RemovesChunks)) RETURN_IF_ERROR(CheckSource());
  return plan;
}

// `here`: the digests of the source. `there`: the lines of the target; lost chunks get marked.
Status Copier::RepeatListed(const std::vector<SideSecond>& here, std::vector<SideSecond>* there,
                            PendingCopy* plan) {
  std::vector<SideSecond> repeated;
  std::ranges::copy_if(*there, std::back_inserter(repeated), [&](const SideSecond& second) {
    return unacknowledged_.Overlaps(OnlySecond(second.epoch)) && FindSame(here, second) != nullptr;
  });
  if (repeated.empty()) return OkStatus();
  if (options_.before_batch) RETURN_IF_ERROR(options_.before_batch(0));
  plan->has_repeated = true;
  ASSIGN_OR_RETURN(const std::set<ChunkKey> lost, RepeatCommits(repeated, target_));
  for (SideSecond& second : *there) MarkLost(lost, &second);
  return OkStatus();
}

// `there`: the lines of the target, at least those of `range`.
Status Copier::AddDifferences(const EpochRange& range, const std::vector<SideSecond>& there,
                              PendingCopy* plan) {
  ASSIGN_OR_RETURN(auto here, ListAll(source_, range, CopySide::Detail::kLines));
  const SideSecond empty;
  for (SideSecond& second : here) {
    const SideSecond* const same = FindSame(there, second);
    // Only a cluster has a removal time. A backup as the source is simply older than its target.
    const bool may_diverge = same != nullptr && options_.source_removed_at;
    if (may_diverge) {
      ASSIGN_OR_RETURN(const std::vector<ChunkKey> undecided,
                       AlignRivals(source_, &second, target_, *same, &source_keys_));
      for (const ChunkKey& key : undecided) NoteConflict(key);
    }
    SecondDifference difference =
        Difference(second, same == nullptr ? empty : *same, target_->bucket());
    for (const ChunkKey& key : difference.conflicts) NoteConflict(key);
    for (const ChunkKey& key : difference.lost) {
      ++totals_.lost;
      totals_.last_lost = key;
    }
    if (may_diverge) {
      for (const ChunkKey& key : OvertakenRemainders(second, *same)) NoteConflict(key);
      ASSIGN_OR_RETURN(const auto diverged,
                       FindDivergedRemainders(source_, second, target_, *same, source_keys_));
      for (const ChunkKey& key : diverged) {
        if (second.lost.contains(key)) continue;
        NoteConflict(key);
        WithholdChain(key, &difference.commits);
      }
    }
    std::ranges::move(difference.commits, std::back_inserter(plan->commits));
  }
  return OkStatus();
}

void Copier::NoteConflict(const ChunkKey& chunk) {
  if (totals_.conflicts.size() < CopyTotals::kMaxConflicts) totals_.conflicts.insert(chunk);
}

Status Copier::Apply(PendingCopy* plan, std::uint64_t max_bytes) {
  const auto [taken, bytes] = NextBatch(plan->commits, max_bytes);
  if (taken == 0) return OkStatus();
  Batch batch{.commits = {plan->commits.begin(), plan->commits.begin() + taken},
              .comparisons_again = &plan->comparisons_again};
  if (options_.before_batch) RETURN_IF_ERROR(options_.before_batch(bytes));
  RETURN_IF_ERROR(MoveValues(&batch));
  if (batch.newest_expired) {
    ASSIGN_OR_RETURN(const bool is_hidden, SourceHides(*batch.newest_expired));
    batch.is_whole = batch.is_whole && !is_hidden;
  }
  RETURN_IF_ERROR(CommitBatch(&batch));
  std::vector<Commit> renewed;
  for (const Epoch second : batch.outdated) {
    ASSIGN_OR_RETURN(PendingCopy again, Compare(OnlySecond(second)));
    std::ranges::move(again.commits, std::back_inserter(renewed));
    ++plan->comparisons_again[second];
  }
  plan->commits.erase(plan->commits.begin(), plan->commits.begin() + taken);
  if (!batch.outdated.empty()) {
    std::erase_if(plan->commits,
                  [&](const Commit& commit) { return batch.outdated.contains(commit.epoch); });
    plan->commits.insert(plan->commits.begin(), renewed.begin(), renewed.end());
  }
  plan->is_whole = plan->is_whole && batch.is_whole;
  return OkStatus();
}

StatusOr<bool> Copier::CopyRange(const EpochRange& range) {
  bool is_whole = true;
  for (Epoch first = range.first; first < range.limit;) {
    ASSIGN_OR_RETURN(PendingCopy plan, Compare({.first = first, .limit = range.limit}));
    while (!plan.commits.empty()) RETURN_IF_ERROR(Apply(&plan, options_.batch_bytes));
    is_whole = is_whole && plan.is_whole;
    first = plan.range.limit;
  }
  return is_whole;
}

Status Copier::CopyDictionary(const ChunkKey& chunk, std::uint32_t id, Batch* batch) {
  if (id == 0) return OkStatus();
  if (!batch->dictionaries) {
    ASSIGN_OR_RETURN(batch->dictionaries, target_->ListDictionaries());
  }
  const ChunkKey key = DictionaryKeyOf(chunk, target_->bucket(), id);
  if (batch->dictionaries->contains(key)) return OkStatus();
  const StatusOr<Bytes> bytes =
      source_->ReadDictionary(DictionaryKeyOf(chunk, source_->bucket(), id));
  Status stored = bytes.ok() ? target_->StoreDictionary(key, *bytes) : bytes.status();
  if (KeyConflictOf(stored) == KeyConflict::kRemoved && bytes.ok() &&
      target_->TakeRemovedDictionary(chunk, *bytes)) {
    stored = OkStatus();
  }
  if (stored.ok()) batch->dictionaries->insert(key);
  return Annotate(stored, fmt::format("dictionary {}", id));
}

Status Copier::HandleRefusal(const ChunkKey& chunk, const Status& why, Commit* commit,
                             Batch* batch) {
  if (!IsOfOneChunk(why)) return why;
  Withhold(chunk, commit);
  batch->is_whole = false;
  ++totals_.left_out;
  totals_.last_left_out = Annotate(why, fmt::format("chunk {} was not copied", ToString(chunk)));
  return OkStatus();
}

// A newer version is copied, or comes here itself.
Status Copier::NoteIfNewestVersion(const ChunkKey& unreadable) {
  ASSIGN_OR_RETURN(const auto seconds,
                   ListAll(source_, OnlySecond(unreadable.epoch), CopySide::Detail::kLines));
  const auto is_newer = [&](const ChunkKey& key) {
    return IsSameDocument(key, unreadable) && key.number > unreadable.number;
  };
  for (const SideSecond& second : seconds) {
    if (std::ranges::any_of(second.chunks, is_newer, &ChunkInfo::key) ||
        std::ranges::any_of(second.removed, is_newer)) {
      return OkStatus();
    }
  }
  ++totals_.lost_progress;
  totals_.last_lost_progress = unreadable;
  return OkStatus();
}

Status Copier::MoveValues(Batch* batch) {
  std::vector<ChunkInfo> chunks;
  std::vector<ChunkInfo> in_source;
  std::vector<Commit*> commit_of;
  for (Commit& commit : batch->commits) {
    for (const ChunkInfo& line : commit.chunks) {
      if (IsRemoval(line.key)) continue;
      chunks.push_back(line);
      in_source.push_back(InSource(line, source_keys_));
      commit_of.push_back(&commit);
    }
  }
  if (chunks.empty()) return OkStatus();

  std::vector<std::size_t> started;
  std::vector<ChunkKey> unreadable_progress;
  const Status read =
      source_->ReadValues(in_source, [&](std::size_t i, StatusOr<SharedBytes> value) {
        const ChunkKey& key = chunks[i].key;
        // A node that has missed the removal of progress lists it after the others have merged it
        // away. That concerns only a backup. A restore, whose target is a cluster, must report
        // damage.
        const bool may_be_merged = !options_.repeats_from &&
                                   value.status().code() == StatusCode::kDataLoss &&
                                   IsProgressKey(source_->bucket(), key);
        if (may_be_merged) unreadable_progress.push_back(key);
        if (SaysExpired(value.status())) batch->newest_expired = key.epoch;
        if (may_be_merged || SaysExpired(value.status())) {  // a later list would not have shown it
          WithholdChain(key, commit_of[i]);
          return OkStatus();
        }
        const auto again = batch->comparisons_again->find(key.epoch);
        if (SaysRemoved(value.status()) &&
            (again == batch->comparisons_again->end() || again->second < kMaxComparisonsAgain)) {
          Withhold(key, commit_of[i]);
          batch->outdated.insert(key.epoch);
          return OkStatus();
        }
        const Status ready =
            value.ok() ? CopyDictionary(key, DictionaryIdOf(value->view()), batch) : value.status();
        if (!ready.ok()) return HandleRefusal(key, ready, commit_of[i], batch);
        target_->StartPut(chunks[i], *std::move(value));
        started.push_back(i);
        return OkStatus();
      });
  const std::vector<Status> puts = target_->FinishPuts();
  RETURN_IF_ERROR(read);
  for (const ChunkKey& key : unreadable_progress) RETURN_IF_ERROR(NoteIfNewestVersion(key));
  for (std::size_t put = 0; put < puts.size(); ++put) {
    if (puts[put].ok()) continue;
    const std::size_t i = started[put];
    if (KeyConflictOf(puts[put]) == KeyConflict::kOtherBytes) NoteConflict(chunks[i].key);
    RETURN_IF_ERROR(HandleRefusal(chunks[i].key, puts[put], commit_of[i], batch));
  }
  return OkStatus();
}

Status Copier::CommitBatch(Batch* batch) {
  std::erase_if(batch->commits, [](const Commit& commit) { return commit.chunks.empty(); });
  std::vector<Status> results = target_->CommitAll(batch->commits);
  Status failure;
  for (std::size_t i = 0; i < results.size(); ++i) {
    Commit& commit = batch->commits[i];
    // Another copier has removed a chunk. One replica may have taken the commit all the same, and
    // then the next list would show lines that are not durable.
    while (TakeRemovedChunk(results[i], &commit)) {
      results[i] = commit.chunks.empty() ? OkStatus() : target_->CommitAll({commit}).front();
    }
    if (!results[i].ok()) {
      if (options_.repeats_from) unacknowledged_.Add(OnlySecond(commit.epoch));
      const ChunkKey first = RemovedBy(commit.chunks.front().key);
      failure.Update(HandleRefusal(first, results[i], &commit, batch));
      continue;
    }
    for (const ChunkInfo& line : commit.chunks) {
      ++(IsRemoval(line.key) ? totals_.removals : totals_.chunks);
      totals_.events += line.events;
      totals_.value_bytes += line.value_bytes;
    }
  }
  return failure;
}

}  // namespace carillon
