// The part of QueryRun that warns of fields that no event has, and of a range that has expired.
#include <algorithm>
#include <utility>

#include "base/contains.h"
#include "query/events/expired_range.h"
#include "query/events/field_check.h"
#include "server/query/run/query_run.h"

namespace carillon {
namespace {

struct SampleSize {
  std::uint32_t chunks = 0;
  std::uint64_t bytes = 0;  // of events; the last chunk may exceed it
};
constexpr SampleSize kSampleForHints = {.chunks = 32, .bytes = 256 << 10};
constexpr SampleSize kSampleOfUnread = {.chunks = 256, .bytes = 2 << 20};

// The first chunk of each type comes before the second chunk of any.
std::vector<ChunkInfo> ChooseSample(const std::vector<ChunkInfo>& chunks, std::uint64_t max_bytes) {
  std::map<std::string, std::size_t> of_type;
  std::multimap<std::size_t, const ChunkInfo*> ranked;
  for (const ChunkInfo& chunk : chunks) ranked.emplace(of_type[chunk.key.type]++, &chunk);
  std::vector<ChunkInfo> sample;
  std::uint64_t bytes = 0;
  for (const auto& [rank, chunk] : ranked) {
    if (bytes >= max_bytes) break;
    bytes += std::max<std::uint64_t>(chunk->raw_bytes, chunk->value_bytes);
    sample.push_back(*chunk);
  }
  return sample;
}

}  // namespace

// Gives some events of the range to `check`. True: these were all. An error only ends the sample.
bool QueryRun::ReadSample(bool has_unread, sql::FieldCheck* check) {
  const SampleSize size = has_unread ? kSampleOfUnread : kSampleForHints;
  const StatusOr<SecondsAnswer> page = ListPage(SecondsToRead(), size.chunks);
  if (!page.ok()) return false;
  Chunks chunks;
  for (const Second& second : page->seconds) {
    chunks.insert(chunks.end(), second.chunks.begin(), second.chunks.end());
  }
  for (const auto& [type, chunk] : skipped_) {
    if (page->next_from && chunk.key.epoch >= *page->next_from) chunks.push_back(chunk);
  }
  const Chunks sample = ChooseSample(chunks, size.bytes);
  if (sample.empty()) return false;
  const auto values = parts_.store->GetChunks(source_->bucket, sample);
  for (const ChunkInfo& chunk : sample) {
    if (check->is_done() || cancelled_->load()) return false;
    const StatusOr<SharedBytes> value = values->Next();
    if (!value.ok()) return false;
    const StatusOr<Bytes> events = opener_.Open(source_->bucket, chunk.key, value->view());
    if (!events.ok()) return false;
    check->Add(*events);
  }
  return !page->next_from && !page->partial && sample.size() == chunks.size();
}

// The scans have noted the fields that they never met. A query without such fields reads no more.
void QueryRun::WarnOfUnknownFields() {
  const auto& ids = answer_.result.warnings.missing_fields();
  if (!ids || ids->empty() || answer_.partial) return;
  std::vector<sql::FieldPath> missing = sql::FieldsOf(*source_);
  std::erase_if(missing, [&](const sql::FieldPath& path) {
    const bool is_checked = !order_.checked_fields || Contains(*order_.checked_fields, path);
    return !is_checked || !Contains(*ids, sql::FieldIdOf(path));
  });
  sql::FieldCheck check(source_, std::move(missing));
  if (check.is_done()) return;
  const bool has_stopped = HasEnough() && (newest_first_ || source_->order.empty());
  const bool is_filtered = source_->chunk_conditions > 0;
  const bool has_read_all = ReadSample(has_stopped || is_filtered, &check);
  if (has_stopped && !has_read_all) return;
  for (std::string& text : check.Texts(is_filtered && !has_read_all)) {
    answer_.warnings.push_back(std::move(text));
  }
}

// A view has rows for as long as it or its bucket keeps them.
void QueryRun::WarnOfExpiredRange() {
  std::string warning;
  for (const std::string* name : {&source_->bucket, &source_->view}) {
    const std::optional<BucketProperties> bucket = parts_.store->FindBucket(*name);
    if (!bucket) continue;
    warning = ExpiredRangeWarning(*name, *bucket, SecondsToRead(), WallSeconds(time_.wall));
    if (warning.empty()) return;
  }
  if (!warning.empty()) answer_.warnings.push_back(std::move(warning));
}

}  // namespace carillon
