#include "server/query/columns/column_builder.h"

#include <algorithm>
#include <mutex>
#include <set>
#include <utility>

#include <absl/strings/str_split.h>

#include "base/hash.h"
#include "base/model/expiry.h"
#include "base/process/compute_turns.h"
#include "query/columns/column_maker.h"
#include "query/events/log_columns.h"
#include "ring/changes/bucket_change.h"

namespace carillon {

// The comparison of an hour's files with its list.
struct ColumnBuilder::Survey {
  HourName hour;
  ColumnGoal goal = ColumnGoal::kCheck;
  std::uint64_t from = 0;                      // as in ColumnUpkeep::Step
  bool is_busy = false;                        // by the last look, or by this list
  std::uint64_t recent_from = 0;               // the first second that counts as recent
  std::shared_ptr<const HourColumns> columns;  // before the list; null: there were none
  std::vector<sql::FieldPath> used;
  ColumnDemand demand = ColumnDemand::kOfHour;
  std::map<const OpenColumnFile::Block*, std::uint64_t> found = {};  // its chunks that are ours
  std::vector<ChunkInfo> missing = {};
  std::vector<const OpenColumnFile::Block*> lacking = {};  // of the files that are replaced
  std::uint64_t recent_seconds = 0;
  std::uint64_t recent_raw_bytes = 0;  // of our chunks
  std::uint64_t raw_bytes = 0;         // the same in all listed seconds
  EpochRange seconds = {};             // from the first to the last listed one
  bool rebuilds_all = false;           // to add the fields that are not in use
  Digest ours = {};                    // all chunks that this node computes
  std::uint64_t listed = 0;            // chunks of all nodes
  std::uint64_t left_out = 0;          // bytes of chunks that cannot be read or made into columns
  bool is_certain = true;              // the next list shows the same, unless the token changes

  void AddMissing(const sql::ColumnBlock& block) {
    for (const auto& chunk : block.chunks) missing.push_back(block.InfoOf(chunk));
  }

  std::uint64_t span() const { return seconds.limit.value() - seconds.first.value(); }
  bool IsUnwanted() const { return AwaitsUse(demand, raw_bytes, span()); }

  // Whether no chunk of the block is removed, has expired, or has gone to another node.
  bool IsIntact(const OpenColumnFile::Block& block) const {
    const auto ours_of_block = found.find(&block);
    return ours_of_block != found.end() && ours_of_block->second >= block.content->chunks.size();
  }

  // The files with a block that is not intact.
  ColumnFiles::Numbers Outdated() const {
    ColumnFiles::Numbers numbers;
    if (columns == nullptr || from != 0) return numbers;
    for (const OpenColumnFile::Block* block : columns->blocks()) {
      if (!IsIntact(*block)) numbers.insert(block->file->number());
    }
    return numbers;
  }
};

namespace {

// `goal`: of the look. `has_fields`: some are in use or pinned.
ColumnDemand DemandOf(const ColumnUpkeep::Step& step, ColumnGoal goal, bool has_fields,
                      bool has_files) {
  if (goal == ColumnGoal::kCheck) return ColumnDemand::kOfHour;  // it builds nothing
  if (!has_fields) return ColumnDemand::kNone;
  const bool is_wanted = goal != ColumnGoal::kClose || step.is_wanted || has_files;
  return is_wanted ? ColumnDemand::kOfHour : ColumnDemand::kOfBucket;
}

}  // namespace

// The missing chunks that one thread makes into blocks.
struct ColumnBuilder::Slice {
  std::vector<ChunkInfo> missing;
  bool has_all_fields = true;
  std::span<const sql::FieldPath> used;
  std::uint64_t left_out = 0;               // as in Survey
  std::vector<std::uint64_t> refused = {};  // key hashes
  Status status = {};
};

// A column file that is being written. Several threads may call Add and EndBlock at once.
class ColumnBuilder::Output {
 public:
  Output(std::unique_ptr<ColumnFiles::Writer> writer, const HourName& hour)
      : writer_(std::move(writer)) {
    content_.bucket = hour.bucket;
    content_.hour = hour.hour;
  }

  Status Copy(const OpenColumnFile& file, sql::ColumnBlock block) {
    ASSIGN_OR_RETURN(const Bytes bytes, file.ReadBlock(block));
    block.MoveTo(writer_->size());
    content_.blocks.push_back(std::move(block));
    return writer_->Append(bytes);
  }
  Status EndBlock(sql::ColumnMaker* maker, std::span<const sql::FieldPath> used) {
    sql::BlockInMemory made;
    made.block = maker->Finish(0, &made.bytes, used);
    return Add(std::move(made));
  }
  Status Add(sql::BlockInMemory made) {
    const std::lock_guard lock(mutex_);
    made.block.MoveTo(writer_->size());
    content_.blocks.push_back(std::move(made.block));
    return writer_->Append(made.bytes);
  }
  bool empty() const { return content_.blocks.empty(); }
  Status Finish(const std::optional<ColumnStamp>& stamp, std::uint64_t left_out,
                const ColumnFiles::Numbers& replaced) {
    if (stamp) content_.state = Encode(*stamp);
    content_.left_out = left_out;
    return writer_->Finish(content_, replaced);
  }

 private:
  std::mutex mutex_;
  const std::unique_ptr<ColumnFiles::Writer> writer_;
  sql::ColumnFile content_;
};

StatusOr<ColumnUpkeep::Look> ColumnBuilder::LookAt(const ColumnUpkeep::Step& step,
                                                   const Digest& stored,
                                                   std::vector<sql::FieldPath> used) {
  using Looked = ColumnUpkeep::Looked;
  const HourName& hour = step.hour;
  ColumnGoal goal = step.goal;
  const ChunkOwners owners = buckets_->Owners();
  const BucketProperties* const bucket = owners.FindBucket(hour.bucket);
  if (bucket == nullptr) return NotFound("no bucket '{}'", hour.bucket);
  // The files would expire soon after they are made.
  const bool is_brief = bucket->ttl_seconds != 0 && bucket->ttl_seconds < 2 * kHourSeconds;
  if (is_brief && goal != ColumnGoal::kClose) goal = ColumnGoal::kCheck;
  const std::uint64_t now = buckets_->NowSeconds();
  for (const auto name : absl::StrSplit(bucket->pinned_fields, ',', absl::SkipEmpty())) {
    used.push_back(sql::ResolveLogColumn({.parts = absl::StrSplit(name, '.')}));
  }
  Survey survey{.hour = hour,
                .goal = goal,
                .from = step.from,
                .is_busy = step.is_busy,
                .recent_from = now - ColumnUpkeep::kFreshRest - ColumnUpkeep::kFreshDelay,
                .columns = files_->Find(hour),
                .used = std::move(used)};
  if (goal == ColumnGoal::kCheck && survey.columns == nullptr) {
    return ColumnUpkeep::Look{.result = Looked::kNeedsNone};
  }
  survey.demand = DemandOf(step, goal, !survey.used.empty(), survey.columns != nullptr);
  std::optional<ColumnStamp> stamp;
  std::uint64_t expires_at = 0;
  if (goal >= ColumnGoal::kComplete) {
    ASSIGN_OR_RETURN(const LiveEntries live, FindLiveEntries(hour));
    expires_at = live.first_expiry;
    if (expires_at != 0 && expires_at <= std::max(now, step.must_outlast)) {
      files_->Remove(hour);
      return ColumnUpkeep::Look{.result = Looked::kExpiring};
    }
    ASSIGN_OR_RETURN(const auto listed, BeginStamp(hour, owners, expires_at));
    stamp = ColumnStamp{.stored = stored, .listed = listed};
    // Digests also count expired entries, so no token changes if a load writes one of those again.
    const bool may_have_expired =
        EpochsOfHour(hour.hour).first < buckets_->Edges(hour.bucket).whole;
    if (may_have_expired && live.count < stored.count) stamp->listed.reset();
  }
  // Another builder may have completed an hour, so its end is the sign to forget it.
  std::erase_if(refused_, [&](const auto& one) {
    return EpochsOfHour(one.first.hour).limit.value() + ColumnUpkeep::kDelay <= now ||
           (stamp && one.first == hour);
  });
  const Status list_status = List(owners, &survey);
  if (survey.IsUnwanted()) {
    // The newest seconds may be a burst. The next look at the whole hour decides.
    if (step.from != 0) return ColumnUpkeep::Look{.result = Looked::kKept};
    files_->Remove(hour);
    return ColumnUpkeep::Look{.result = Looked::kAwaitsUse};
  }
  RETURN_IF_ERROR(list_status);
  // A busy stream that has just begun looks like a burst. Only a burst is followed by a pause.
  if (goal == ColumnGoal::kExtend && survey.columns == nullptr &&
      MayAwaitUse(survey.demand, survey.raw_bytes, survey.span())) {
    return ColumnUpkeep::Look{.result = Looked::kKept};
  }
  return Update(step, stamp, expires_at, &survey);
}

// The part of LookAt that follows the list.
StatusOr<ColumnUpkeep::Look> ColumnBuilder::Update(const ColumnUpkeep::Step& step,
                                                   std::optional<ColumnStamp> stamp,
                                                   std::uint64_t expires_at, Survey* survey) {
  using Looked = ColumnUpkeep::Looked;
  const HourName& hour = step.hour;
  const ColumnGoal goal = survey->goal;
  const bool is_busy = goal == ColumnGoal::kExtend && !survey->used.empty() &&
                       IsBusy(survey->recent_raw_bytes, survey->recent_seconds, step.is_busy);
  survey->is_busy = survey->is_busy || is_busy;
  survey->rebuilds_all = step.adds_other_fields && AffordsAllFieldsOfHour(survey->raw_bytes);
  if (stamp && stamp->listed) {
    // Otherwise two members could have the same token for lists before and after a commit.
    const StatusOr<HoursAnswer> after = buckets_->ListTokens(hour.bucket, EpochsOfHour(hour.hour));
    const HourTokens unchanged = {{hour.hour, stamp->listed->token}};
    if (!after.ok() || after->tokens != unchanged) stamp->listed.reset();
  }
  if (const ColumnFiles::Numbers outdated = survey->Outdated(); !outdated.empty()) {
    files_->Remove(hour, outdated);
    (void)KeepIntactBlocks(*survey, outdated);  // best effort: a later look builds what is missing
    return ColumnUpkeep::Look{.result = Looked::kRemoved, .listed_chunks = survey->listed};
  }
  RETURN_IF_ERROR(Write(goal, stamp, survey));
  return ColumnUpkeep::Look{.result = files_->Find(hour) ? Looked::kKept : Looked::kNeedsNone,
                            .listed_chunks = survey->listed,
                            .is_busy = is_busy,
                            .expires_at = expires_at};
}

// All but the chunks. nullopt: the cluster has no certain token now, or this node is no primary.
StatusOr<std::optional<ColumnStamp::Listed>> ColumnBuilder::BeginStamp(
    const HourName& hour, const ChunkOwners& owners, std::uint64_t expires_at) const {
  const ChunkOwners::Shares shares = owners.SharesOf(hour.bucket);
  const auto own =
      std::ranges::find_if(shares, [&](const auto& share) { return owners.IsSelf(share.first); });
  if (own == shares.end()) return std::nullopt;
  const StatusOr<HoursAnswer> tokens = buckets_->ListTokens(hour.bucket, EpochsOfHour(hour.hour));
  if (!tokens.ok() || !tokens->tokens.contains(hour.hour)) return std::nullopt;
  return ColumnStamp::Listed{.token = tokens->tokens.at(hour.hour),
                             .share = own->second,
                             .expires_at = expires_at,
                             .chunks = {}};
}

// Each entry has its own expiry, which includes any extension by a longer ttl.
StatusOr<ColumnBuilder::LiveEntries> ColumnBuilder::FindLiveEntries(const HourName& hour) const {
  constexpr std::size_t kPageEntries = 2000;
  LiveEntries live;
  ASSIGN_OR_RETURN(const std::vector<PartitionId> partitions, store_->HeldPartitions());
  for (const PartitionId partition : partitions) {
    Bytes after;
    do {
      if (*threads_.stopping) return Cancelled("the node is shutting down");
      ASSIGN_OR_RETURN(EntryPage page,
                       store_->ListEntries(partition, hour.bucket, hour.hour, after, kPageEntries));
      live.count += page.entries.size();
      for (const SyncEntry& entry : page.entries) {
        live.first_expiry = EarlierExpiry(live.first_expiry, entry.expire_at);
      }
      after = std::move(page.next);
    } while (!after.empty());
  }
  return live;
}

Status ColumnBuilder::List(const ChunkOwners& owners, Survey* survey) {
  const std::string& bucket = survey->hour.bucket;
  const auto visit = [&](SecondsAnswer& page) -> Status {
    if (*threads_.stopping) return Cancelled("the node is shutting down");
    survey->is_certain = survey->is_certain && !page.partial && page.unconfirmed.empty();
    for (const Second& second : page.seconds) {
      if (survey->listed == 0) survey->seconds.first = second.epoch;
      survey->seconds.limit = Epoch(second.epoch.value() + 1);
      survey->listed += second.chunks.size();
      const bool is_recent = second.epoch.value() >= survey->recent_from;
      survey->recent_seconds += is_recent ? 1 : 0;
      for (const ChunkInfo& chunk : second.chunks) {
        if (!owners.IsSelf(owners.PrimaryOf(bucket, chunk.key))) continue;
        survey->raw_bytes += chunk.raw_bytes;
        survey->recent_raw_bytes += is_recent ? chunk.raw_bytes : 0;
        RETURN_IF_ERROR(Sort(chunk, survey));
      }
    }
    // Before Sort builds a file, and once no later second can change the verdict.
    const bool is_enough =
        survey->missing.size() >= kMaxMissing / 2 || !AffordsAllFieldsOfHour(survey->raw_bytes);
    return is_enough && survey->IsUnwanted() ? Cancelled("the hour awaits use") : OkStatus();
  };
  EpochRange seconds = EpochsOfHour(survey->hour.hour);
  seconds.first = std::max(seconds.first, Epoch(survey->from));
  return ForEachPage(buckets_, bucket, seconds, {.takes_partial = true}, visit);
}

// Notes whether the files have a chunk that this node computes.
Status ColumnBuilder::Sort(const ChunkInfo& chunk, Survey* survey) {
  const std::uint64_t key_hash = Hash64(ToString(chunk.key));
  survey->ours.Add(DigestOfChunk(key_hash, chunk.value_crc));
  const HourColumns* const columns = survey->columns.get();
  if (const auto place = columns ? columns->Find(key_hash, chunk.value_crc) : std::nullopt) {
    ++survey->found[columns->blocks()[place->block]];
    return OkStatus();
  }
  const auto refused = refused_.find(survey->hour);
  const bool is_refused = refused != refused_.end() && refused->second.contains(key_hash);
  if (is_refused || survey->goal == ColumnGoal::kCheck) return OkStatus();
  survey->missing.push_back(chunk);
  if (survey->missing.size() < kMaxMissing) return OkStatus();
  // The list has not shown yet whether the other files are outdated, so none of them is touched.
  ASSIGN_OR_RETURN(auto writer, files_->Write(survey->hour));
  Output output(std::move(writer), survey->hour);
  RETURN_IF_ERROR(
      AddChunks({.uses = {}, .block_events = sql::ColumnMaker::kBlockEvents}, survey, &output));
  return output.empty() ? OkStatus() : output.Finish(std::nullopt, survey->left_out, {});
}

// Copies the intact blocks of the files that were just removed, and are still open, to a new file.
Status ColumnBuilder::KeepIntactBlocks(const Survey& survey, const ColumnFiles::Numbers& removed) {
  // Other hours wait to be cleared of deleted events.
  constexpr std::uint64_t kMaxCopiedBytes = std::uint64_t{1} << 30;
  std::vector<const OpenColumnFile::Block*> intact;
  std::uint64_t bytes = 0;
  for (const OpenColumnFile::Block* block : survey.columns->blocks()) {
    if (!removed.contains(block->file->number()) || !survey.IsIntact(*block)) continue;
    bytes += block->content->size;
    if (bytes <= kMaxCopiedBytes) intact.push_back(block);
  }
  if (intact.empty()) return OkStatus();
  ASSIGN_OR_RETURN(auto writer, files_->Write(survey.hour));
  Output output(std::move(writer), survey.hour);
  for (const OpenColumnFile::Block* block : intact) {
    if (*threads_.stopping) return Cancelled("the node is shutting down");
    RETURN_IF_ERROR(output.Copy(*block->file, *block->content));
  }
  return output.Finish(std::nullopt, 0, {});
}

Status ColumnBuilder::Write(ColumnGoal goal, std::optional<ColumnStamp> stamp, Survey* survey) {
  const std::shared_ptr<const HourColumns> columns = files_->Find(survey->hour);
  const HourColumns::Files files = columns ? columns->files() : HourColumns::Files();
  if (stamp && !survey->is_certain) stamp->listed.reset();
  if (stamp && stamp->listed) stamp->listed->chunks = survey->ours;
  const bool is_stamped = columns != nullptr && stamp && columns->stamp() == stamp;
  const bool may_merge = goal == ColumnGoal::kClose && files.size() > 1;
  const auto lacks_fields = [&](const std::shared_ptr<const OpenColumnFile>& file) {
    return !files_->LackingBlocks(survey->hour, file->number()).empty();
  };
  const bool adds_fields = survey->rebuilds_all ||
                           (goal != ColumnGoal::kCheck && std::ranges::any_of(files, lacks_fields));
  if (is_stamped && survey->missing.empty() && !may_merge && !adds_fields) return OkStatus();

  std::vector<ColumnAmount> amounts;
  for (const auto& file : files) {
    amounts.push_back({.chunks = file->chunks(), .events = file->events(), .bytes = file->size()});
  }
  ColumnAmount missing{.chunks = survey->missing.size()};
  for (const ChunkInfo& chunk : survey->missing) {
    missing.events += chunk.events;
    missing.bytes += chunk.value_bytes;
  }
  // A block that lacks a field does not wait for enough new chunks.
  if (adds_fields) goal = std::max(goal, ColumnGoal::kComplete);
  auto plan = PlanColumnFile(amounts, missing, goal,
                             {.listed_chunks = survey->listed, .is_busy = survey->is_busy});
  if (!plan) return OkStatus();
  if (survey->rebuilds_all) std::ranges::fill(plan->uses, ColumnPlan::Use::kRebuilt);

  ASSIGN_OR_RETURN(auto writer, files_->Write(survey->hour));
  Output output(std::move(writer), survey->hour);
  ColumnFiles::Numbers replaced;
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (*threads_.stopping) return Cancelled("the node is shutting down");
    if (plan->uses[i] == ColumnPlan::Use::kStays && !lacks_fields(files[i])) continue;
    replaced.insert(files[i]->number());
    RETURN_IF_ERROR(
        TakeOver(*files[i], plan->uses[i] == ColumnPlan::Use::kRebuilt, survey, &output));
    if (survey->missing.size() >= kMaxMissing) RETURN_IF_ERROR(AddChunks(*plan, survey, &output));
  }
  RETURN_IF_ERROR(AddFields(survey, &output));
  RETURN_IF_ERROR(AddChunks(*plan, survey, &output));
  if (stamp && survey->left_out > 0) stamp->listed.reset();
  // A file without blocks only serves to stamp the others.
  if (output.empty() && (!stamp || replaced.size() == files.size())) {
    files_->Remove(survey->hour, replaced);
    return OkStatus();
  }
  return output.Finish(stamp, survey->left_out, replaced);
}

// Copies the blocks of a file that is replaced, or notes that they lack fields or are missing.
Status ColumnBuilder::TakeOver(const OpenColumnFile& file, bool is_rebuilt, Survey* survey,
                               Output* output) {
  const std::set<std::uint64_t> lacking = files_->LackingBlocks(survey->hour, file.number());
  for (const OpenColumnFile::Block& one : file.blocks()) {
    const sql::ColumnBlock& block = *one.content;
    if (is_rebuilt) {
      survey->AddMissing(block);
    } else if (lacking.contains(block.offset)) {
      survey->lacking.push_back(&one);
    } else {
      RETURN_IF_ERROR(output->Copy(file, block));
    }
  }
  return OkStatus();
}

// Writes the blocks that lack fields in use. A block that cannot be extended is made anew.
Status ColumnBuilder::AddFields(Survey* survey, Output* output) {
  const std::vector<const OpenColumnFile::Block*> blocks = std::exchange(survey->lacking, {});
  std::vector<std::optional<Status>> written(blocks.size());
  const std::size_t threads = std::min(threads_.count, blocks.size());
  RunInParallel(threads_.scheduler, threads_.lane, threads, [&](std::size_t first) {
    for (std::size_t i = first; i < blocks.size() && !*threads_.stopping; i += threads) {
      StatusOr<sql::BlockInMemory> made = WithFields(*survey, *blocks[i]);
      if (made.ok()) written[i] = output->Add(*std::move(made));
    }
  });
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    RETURN_IF_ERROR(written[i].value_or(OkStatus()));
    if (!written[i]) survey->AddMissing(*blocks[i]->content);
  }
  return OkStatus();
}

// Reads only the lacking fields from the block's chunks.
StatusOr<sql::BlockInMemory> ColumnBuilder::WithFields(const Survey& survey,
                                                       const OpenColumnFile::Block& block) {
  sql::BlockInMemory base{.block = *block.content, .bytes = {}};
  ASSIGN_OR_RETURN(base.bytes, block.file->ReadBlock(base.block));
  base.block.MoveTo(0);
  ASSIGN_OR_RETURN(const std::vector<sql::FieldPath> fields, sql::FindLeftOut(base, survey.used));
  if (fields.empty()) return base;
  sql::ColumnMaker maker(fields);
  for (const sql::ColumnBlock::Chunk& one : base.block.chunks) {
    if (*threads_.stopping) return Cancelled("the node is shutting down");
    const ChunkInfo chunk = base.block.InfoOf(one);
    bool is_here = false;
    ASSIGN_OR_RETURN(const Bytes events, ReadEvents(survey.hour.bucket, chunk, &is_here));
    if (maker.IsFull() || !maker.Add(chunk, events)) {
      return FailedPrecondition("chunk {} does not fit its block of the column file",
                                ToString(chunk.key));
    }
  }
  sql::BlockInMemory more;
  more.block = maker.Finish(0, &more.bytes, fields);
  return sql::MergeBlocks(base, more);
}

// `is_here`: this node has the chunk's value intact.
StatusOr<Bytes> ColumnBuilder::ReadEvents(const std::string& bucket, const ChunkInfo& chunk,
                                          bool* is_here) {
  ComputeTurns::Yield();
  const StatusOr<StoredChunk> stored =
      store_->ReadChunk({.partition = {}, .bucket = bucket, .key = chunk.key});
  *is_here = stored.ok() && stored->value_crc == chunk.value_crc;
  return *is_here ? opener_.Open(bucket, chunk.key, stored->value.view())
                  : NotFound("this node has no matching copy of the chunk");
}

// Makes blocks of the missing chunks. Queries read the events of those that it leaves out.
Status ColumnBuilder::AddChunks(const ColumnPlan& plan, Survey* survey, Output* output) {
  std::ranges::sort(survey->missing, {}, &ChunkInfo::key);
  // Blocks without any field would serve nobody. AwaitsUse has found that the hour affords all.
  const bool has_all_fields =
      survey->used.empty() || (!survey->is_busy && AffordsAllFields(survey->missing, survey->goal));
  std::vector<sql::FieldPath> used = survey->used;
  if (!AffordsSearch(survey->missing)) std::erase(used, sql::FieldPath());
  // The dashboard asks for these when it opens. The other two would take 36 bytes an event.
  for (const char* name : {"_level", "_http_status", "_duration_ms"}) {
    if (has_all_fields) used.push_back(sql::ResolveLogColumn({.parts = {name}}));
  }
  std::vector<Slice> slices;
  for (auto& chunks : SliceByBlocks(std::exchange(survey->missing, {}), plan, threads_.count)) {
    slices.push_back(
        {.missing = std::move(chunks), .has_all_fields = has_all_fields, .used = used});
  }
  RunInParallel(threads_.scheduler, threads_.lane, slices.size(), [&](std::size_t i) {
    Slice& slice = slices[i];
    while (slice.status.ok() && !slice.missing.empty()) {
      slice.status = AddSomeTypes(plan, *survey, &slice, output);
    }
  });
  for (const Slice& slice : slices) {
    RETURN_IF_ERROR(slice.status);
    survey->left_out += slice.left_out;
    if (survey->goal != ColumnGoal::kExtend) continue;
    for (const std::uint64_t key_hash : slice.refused) refused_[survey->hour].insert(key_hash);
  }
  return OkStatus();
}

// Takes the missing chunks in the order of their keys. Once a block has many paths, the chunks of
// all types and subtypes that it has not met stay missing.
Status ColumnBuilder::AddSomeTypes(const ColumnPlan& plan, const Survey& survey, Slice* slice,
                                   Output* output) {
  const std::vector<ChunkInfo> chunks = std::exchange(slice->missing, {});
  const std::string& bucket = survey.hour.bucket;
  sql::ColumnMaker maker =
      slice->has_all_fields ? sql::ColumnMaker() : sql::ColumnMaker(slice->used);
  maker.ComputeLogColumns(slice->used);
  std::set<std::pair<std::string_view, std::string_view>> types;
  bool takes_new_types = true;
  for (const ChunkInfo& chunk : chunks) {
    if (*threads_.stopping) return Cancelled("the node is shutting down");
    takes_new_types = takes_new_types && !maker.HasManyPaths();
    if (takes_new_types) {
      types.emplace(chunk.key.type, chunk.key.subtype);
    } else if (!types.contains({chunk.key.type, chunk.key.subtype})) {
      slice->missing.push_back(chunk);
      continue;
    }
    bool is_here = false;
    const StatusOr<Bytes> events = ReadEvents(bucket, chunk, &is_here);
    if (!events.ok() || !maker.Add(chunk, *events)) {
      slice->left_out += std::max<std::uint64_t>(chunk.value_bytes, 1);
      if (is_here) slice->refused.push_back(Hash64(ToString(chunk.key)));
    }
    if (maker.IsFull() || maker.events() >= plan.block_events) {
      RETURN_IF_ERROR(output->EndBlock(&maker, slice->used));
    }
  }
  return maker.empty() ? OkStatus() : output->EndBlock(&maker, slice->used);
}

}  // namespace carillon
