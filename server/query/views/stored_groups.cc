#include "server/query/views/stored_groups.h"

#include <utility>

#include "base/hash.h"
#include "base/time/event_time.h"
#include "query/plan/fingerprint.h"
#include "query/plan/view.h"
#include "server/query/views/piece_slices.h"
#include "server/query/views/view_pieces.h"

namespace carillon {

StoredGroups::StoredGroups(const QueryInput* input, PartialCache* cache, std::string view,
                           const sql::Query* query)
    : input_(input),
      cache_(cache),
      view_(std::move(view)),
      query_(query),
      source_(sql::SourceOf(*query)) {}

Status StoredGroups::Merge(const Pieces& pieces, sql::Partial* source) const {
  const auto values = input_->store->GetChunks(view_, pieces);
  for (const ChunkInfo& piece : pieces) RETURN_IF_ERROR(MergeNext(piece, values.get(), source));
  return OkStatus();
}

Status StoredGroups::Read(const Pieces& pieces, sql::Partial* source) {
  if (!sql::GroupsWithinDays(source_)) return Merge(pieces, source);
  Pieces hours;
  Pieces whole_days;
  Pieces other_days;
  for (const ChunkInfo& piece : pieces) {
    const auto start_us = static_cast<std::int64_t>(piece.key.epoch.value()) * kSecondUs;
    if (!IsDay(piece.key)) {
      hours.push_back(piece);
    } else if (sql::GroupsWholeDay(sql::ReaderOf(*query_), start_us)) {
      whole_days.push_back(piece);
    } else {
      other_days.push_back(piece);
    }
  }
  RETURN_IF_ERROR(GroupDays(whole_days));
  RETURN_IF_ERROR(ReadRows(other_days));
  return ReadHours(hours, source);
}

sql::Finished StoredGroups::finished() const {
  sql::Finished finished;
  for (const SharedPart& day : rows_) finished.rows.emplace_back(day->partial);
  if (grouped_ != nullptr) finished.grouped = grouped_->partial;
  return finished;
}

// Queries read the hours of the current day repeatedly, and the day gains one each hour.
Status StoredGroups::ReadHours(const Pieces& hours, sql::Partial* source) const {
  if (hours.empty()) return OkStatus();
  const std::vector<bool> wanted = sql::OutputsReadBy(sql::ReaderOf(*query_));
  Bytes what = "hours" + sql::FingerprintOfRows(source_);
  for (const bool is_wanted : wanted) what += is_wanted ? '1' : '0';
  const PartialCache::Key key = KeyOf(std::move(what), hours);
  if (const SharedPart part = cache_->Find(key)) return source->Merge(ByteSpan(part->partial));
  RETURN_IF_ERROR(Merge(hours, source));
  Keep(key, source->Encode(wanted));
  return OkStatus();
}

Status StoredGroups::GroupDays(const Pieces& days) {
  if (days.empty()) return OkStatus();
  const sql::Query& reader = sql::ReaderOf(*query_);
  const PartialCache::Key key =
      KeyOf("days" + sql::FingerprintOfRows(source_) + sql::FingerprintOfWholeDays(reader), days);
  grouped_ = cache_->Find(key);
  if (grouped_ != nullptr) return OkStatus();
  sql::Partial grouped(&reader, input_->limits);
  RETURN_IF_ERROR(ForEachDay(days, [&](const SharedPart& rows) {
    return sql::AddEncodedRows(reader, rows->partial, &grouped, 0);
  }));
  grouped_ = Keep(key, grouped.Encode());
  return OkStatus();
}

Status StoredGroups::ReadRows(const Pieces& days) {
  std::size_t memory = 0;
  return ForEachDay(days, [&](SharedPart rows) {
    memory += rows->partial.size();
    rows_.push_back(std::move(rows));
    if (memory <= input_->limits.memory) return OkStatus();
    return InvalidArgument("the groups of {} need more than {} MB: query a shorter time range",
                           view_, input_->limits.memory >> 20);
  });
}

Status StoredGroups::ForEachDay(const Pieces& days, const RowsVisitor& visit) const {
  const Bytes what = "rows" + sql::FingerprintOfRows(source_);
  std::vector<SharedPart> known;
  Pieces unknown;
  for (const ChunkInfo& day : days) {
    known.push_back(cache_->Find(KeyOf(what, {&day, 1})));
    if (known.back() == nullptr) unknown.push_back(day);
  }
  const auto values = input_->store->GetChunks(view_, unknown);
  for (std::size_t i = 0; i < days.size(); ++i) {
    if (known[i] == nullptr) {
      sql::Partial groups(&source_, input_->limits);
      RETURN_IF_ERROR(MergeNext(days[i], values.get(), &groups));
      ASSIGN_OR_RETURN(const sql::Result rows, groups.Finish());
      known[i] = Keep(KeyOf(what, {&days[i], 1}), sql::EncodeRows(rows));
    }
    RETURN_IF_ERROR(visit(std::move(known[i])));
  }
  return OkStatus();
}

Status StoredGroups::MergeNext(const ChunkInfo& piece, ValueStream* values,
                               sql::Partial* source) const {
  if (input_->cancelled->load()) return Cancelled("the query was cancelled");
  ASSIGN_OR_RETURN(const SharedBytes value, input_->AwaitValue(values));
  ASSIGN_OR_RETURN(const Bytes groups, JoinSlices(input_->store, view_, piece.key, value.view()));
  return source->Merge(ByteSpan(groups));
}

PartialCache::Key StoredGroups::KeyOf(Bytes what, std::span<const ChunkInfo> pieces) const {
  what.append("\n").append(view_);
  for (const ChunkInfo& piece : pieces) what.append("\n").append(ToString(piece.key));
  const Hash128Value hash = Hash128(what);
  return {hash.low, hash.high};
}

StoredGroups::SharedPart StoredGroups::Keep(const PartialCache::Key& key, Bytes bytes) const {
  PartialCache::Part part{.partial = std::move(bytes), .counts = {}};
  cache_->Keep(key, part);
  return std::make_shared<const PartialCache::Part>(std::move(part));
}

}  // namespace carillon
