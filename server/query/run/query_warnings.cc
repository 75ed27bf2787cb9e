#include "server/query/run/query_warnings.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/model/event_name.h"
#include "query/events/division_check.h"
#include "query/events/expired_range.h"
#include "query/events/field_check.h"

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

// Takes the events of a chunk. False: it needs no more.
using TakeSample = std::function<bool(const ChunkKey& key, ByteSpan ndjson)>;

// Gives some events of the range to `take`: those of `table`, or else of the whole bucket. True:
// these were all. An error only ends the sample.
bool ReadSample(QueryState* state, const std::optional<sql::TypeTable>& table, SampleSize size,
                const TakeSample& take) {
  const std::string types = table ? NamesOf(fmt::format("{}", fmt::join(table->types, ","))) : "";
  const StatusOr<SecondsAnswer> page = state->ListPage(state->SecondsToRead(), size.chunks, types);
  if (!page.ok()) return false;
  std::vector<ChunkInfo> chunks;
  for (const Second& second : page->seconds) {
    chunks.insert(chunks.end(), second.chunks.begin(), second.chunks.end());
  }
  for (const auto& [type, chunk] : state->skipped) {
    if (table && !Contains(table->types, TextOfName(type))) continue;
    if (page->next_from && chunk.key.epoch >= *page->next_from) chunks.push_back(chunk);
  }
  const std::vector<ChunkInfo> sample = ChooseSample(chunks, size.bytes);
  if (sample.empty()) return false;
  const auto values = state->store->GetChunks(state->source->bucket, sample);
  for (const ChunkInfo& chunk : sample) {
    if (state->cancelled->load()) return false;
    const StatusOr<SharedBytes> value = state->AwaitValue(values.get());
    if (!value.ok()) return false;
    const StatusOr<Bytes> events =
        state->opener.Open(state->source->bucket, chunk.key, value->view());
    if (!events.ok() || !take(chunk.key, *events)) return false;
  }
  return !page->next_from && !page->partial && sample.size() == chunks.size();
}

// Gives some events of the query's table to `check`, until it is done. Returns as ReadSample.
template <typename Check>
bool CheckSample(QueryState* state, SampleSize size, Check* check) {
  return ReadSample(state, sql::TypeTableIn(*state->source), size,
                    [check](const ChunkKey& /*key*/, ByteSpan ndjson) {
                      check->Add(ndjson);
                      return !check->is_done();
                    });
}

// The SELECT that reads events. A view computes all its aggregates, but those that the query does
// not read are left without arguments here.
sql::Query UsedSourceOf(const sql::Query& query) {
  const sql::Query* reader = &query;
  while (reader->inner != nullptr && reader->inner->inner != nullptr) reader = reader->inner.get();
  sql::Query source = sql::SourceOf(query);
  if (source.view.empty() || reader->inner == nullptr) return source;
  std::vector<bool> is_read(source.keys.size() + source.aggregates.size());
  const auto read = [&](std::uint32_t slot) { is_read[slot] = true; };
  for (const sql::Column& column : reader->columns) {
    if (column.source != sql::Column::Source::kResult) continue;
    sql::ForEachSlot(source.outputs[column.number].value, read);
  }
  for (const sql::Expression& condition : source.having) sql::ForEachSlot(condition, read);
  for (std::size_t i = 0; i < source.aggregates.size(); ++i) {
    if (!is_read[source.keys.size() + i]) source.aggregates[i] = {};
  }
  return source;
}

// The scans have noted the fields that they never met. A query without such fields reads no more.
void WarnOfUnknownFields(const sql::Query& query, QueryState* state) {
  const auto& ids = state->answer.result.warnings.missing_fields();
  if (!ids || ids->empty() || state->answer.partial) return;
  std::vector<sql::FieldPath> missing = sql::FieldsOf(*state->source);
  const std::set<std::uint32_t> unmet(ids->begin(), ids->end());
  std::erase_if(missing, [&](const sql::FieldPath& path) {
    const bool is_checked =
        !state->request->checked_fields || Contains(*state->request->checked_fields, path);
    return !is_checked || !unmet.contains(sql::FieldIdOf(path));
  });
  const sql::Query source = UsedSourceOf(query);
  sql::FieldCheck check(&source, std::move(missing));
  if (check.is_done()) return;
  const bool has_stopped =
      state->HasEnough() && (state->WantsNewest() || state->source->order.empty());
  const std::optional<sql::TypeTable> table = sql::TypeTableIn(*state->source);
  const bool is_filtered = state->source->chunk_conditions > (table ? 1U : 0U);
  const bool has_read_all =
      CheckSample(state, has_stopped || is_filtered ? kSampleOfUnread : kSampleForHints, &check);
  if (check.is_done() || (has_stopped && !has_read_all)) return;
  if (table) {
    ReadSample(state, std::nullopt, kSampleForHints, [&](const ChunkKey& key, ByteSpan ndjson) {
      const std::string type = TextOfName(key.type);
      if (!Contains(table->types, type)) check.AddOtherType(type, ndjson);
      return true;
    });
  }
  for (std::string& text : check.Texts(is_filtered && !has_read_all)) {
    state->answer.warnings.push_back(std::move(text));
  }
}

void WithdrawNeedlessWarnings(QueryState* state) {
  sql::DivisionCheck check(*state->source);
  if (check.is_done()) return;
  CheckSample(state, kSampleForHints, &check);
  check.Withdraw(&state->answer.result.warnings);
}

// A view has rows for as long as it or its bucket keeps them.
void WarnOfExpiredRange(QueryState* state) {
  std::string warning;
  for (const std::string* name : {&state->source->bucket, &state->source->view}) {
    const std::optional<BucketProperties> bucket = state->store->FindBucket(*name);
    if (!bucket) continue;
    warning = ExpiredRangeWarning(*name, *bucket, state->SecondsToRead(), state->now);
    if (warning.empty()) return;
  }
  if (warning.empty()) return;
  state->answer.warnings.push_back(warning +
                                   "; for older events, query a table (carillon export --table) or "
                                   "a backup (carillon sql --backup)");
}

}  // namespace

void AddQueryWarnings(const sql::Query& query, QueryState* state) {
  WarnOfUnknownFields(query, state);
  WithdrawNeedlessWarnings(state);
  if (state->request->warns_of_expiry) WarnOfExpiredRange(state);
}

}  // namespace carillon
