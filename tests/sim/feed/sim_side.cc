#include "tests/sim/feed/sim_side.h"

#include "base/model/second_digest.h"

namespace carillon {

StatusOr<BucketProperties> SimSide::GetProperties() {
  RETURN_IF_ERROR(reach_());
  return store_->FindBucket(bucket_).value_or(BucketProperties());
}

StatusOr<SideHours> SimSide::ListHours(const EpochRange& range) {
  RETURN_IF_ERROR(reach_());
  ASSIGN_OR_RETURN(const HoursAnswer answer, ListTokens(store_, bucket_, range));
  if (answer.partial) return Unavailable("partial");
  SideHours hours;
  for (const auto& [hour, token] : answer.tokens) {
    hours.tokens[hour] = mutations_.hides_late ? "0" : fmt::format("{} {}", token.high, token.low);
  }
  return hours;
}

StatusOr<SidePage> SimSide::ListSeconds(const EpochRange& range, const CopyFilter& filter,
                                        Detail detail) {
  RETURN_IF_ERROR(reach_());
  ASSIGN_OR_RETURN(const SecondsAnswer answer,
                   store_->ListSeconds(bucket_, range, {.dc = filter.dc, .type = filter.type}));
  if (answer.partial) return Unavailable("partial");
  SidePage page{.next_from = answer.next_from, .idle_dcs = answer.idle_dcs};
  for (const auto& [dc, mark] : answer.watermarks) {
    page.watermarks[dc] = Epoch(mark.value() + (mutations_.marks_early ? 3 : 0));
  }
  for (const Second& second : answer.seconds) {
    SideSecond one{.epoch = second.epoch, .dc = second.dc, .chunks = second.chunks};
    for (const ChunkKey& key : answer.removed) {
      if (!IsOfSecond(key, second) || mutations_.hides_removals) continue;
      one.removed.push_back(key);
      if (answer.removed_crcs.contains(key)) one.removed_crcs[key] = answer.removed_crcs.at(key);
    }
    one.digest = DigestOfListed(one.chunks, one.removed);
    if (detail == Detail::kDigests) one = {.epoch = one.epoch, .dc = one.dc, .digest = one.digest};
    page.seconds.push_back(std::move(one));
  }
  return page;
}

Status SimSide::ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) {
  RETURN_IF_ERROR(reach_());
  const std::unique_ptr<ValueStream> values = store_->GetChunks(bucket_, chunks);
  for (std::size_t i = 0; i < chunks.size(); ++i) RETURN_IF_ERROR(take(i, values->Next()));
  return OkStatus();
}

StatusOr<BucketChanges> SimSide::ListChanges(const std::string& cursor) {
  if (mutations_.hides_late) return CopySide::ListChanges(cursor);
  RETURN_IF_ERROR(reach_());
  ASSIGN_OR_RETURN(ChangesAnswer answer,
                   store_->ListChanges(cursor.empty() ? ChangeCursor() : cursor_));
  cursor_ = answer.cursor;
  return BucketChanges{
      .cursor = "kept here", .changed = answer.changed[bucket_], .has_gap = answer.has_gap};
}

void SimSide::StartPut(const ChunkInfo& chunk, SharedBytes value) {
  const Status reached = reach_();
  puts_.push_back(reached.ok() ? store_->PutChunk(bucket_, chunk.key, Bytes(value.view()))
                               : reached);
}

std::vector<Status> SimSide::CommitAll(const std::vector<Commit>& commits) {
  std::vector<Status> results;
  for (const Commit& commit : commits) {
    const Status reached = reach_();
    const bool is_noted = reached.ok() && doubtful_ != nullptr;
    for (const ChunkInfo& line : commit.chunks) {
      if (is_noted) doubtful_->insert(line.key);
    }
    results.push_back(reached.ok() ? store_->CommitSecond(commit) : reached);
    for (const ChunkInfo& line : commit.chunks) {
      if (is_noted && results.back().ok()) doubtful_->erase(line.key);
    }
  }
  return results;
}

}  // namespace carillon
