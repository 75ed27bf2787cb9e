#include "query/events/scan.h"

#include <algorithm>
#include <cstring>

#include "base/coding.h"
#include "base/hash.h"
#include "base/model/event_name.h"
#include "base/time/event_time.h"
#include "query/events/field_check.h"
#include "query/values/json_number.h"

namespace carillon::sql {
namespace {

std::vector<FieldPath> PathsOf(const Query& query, bool with_time) {
  std::vector<FieldPath> paths = FieldsOf(query);
  if (!with_time) return paths;
  for (const char* name : kTimeNames) paths.push_back({.parts = {name}, .folds = false});
  return paths;
}

// The columns of a query over the row `from` of its inner query.
void FillFromResult(const std::vector<Column>& columns, const std::vector<Value>& from,
                    const Place& place, std::vector<Value>* row) {
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const bool is_random = columns[i].source == Column::Source::kRandom;
    (*row)[i] = is_random ? RandomOf(place) : from[columns[i].number];
  }
}

}  // namespace

Value RandomOf(const Place& place) {
  Bytes bytes;
  PutFixed(&bytes, place.epoch);
  PutFixed(&bytes, place.chunk);
  PutFixed(&bytes, place.line);
  return Value::Double(static_cast<double>(Hash64(bytes) >> 11) * 0x1p-53);
}

std::int64_t TimeOfEvent(std::span<const Value> told, std::int64_t second) {
  for (const Value& value : told) {
    std::optional<std::int64_t> time;
    if (value.kind == Kind::kText) {
      time = TimeOfText(value.text);
    } else if (value.is_number()) {
      std::string digits;
      AppendText(value, &digits);
      time = TimeOfAnyUnit(digits);
    }
    if (time && *time >= second && *time < second + kSecondUs) return *time;
  }
  return second;
}

Scan::Scan(const Query* query, Partial* partial)
    : query_(query),
      partial_(partial),
      reader_(PathsOf(*query, false)),
      timed_reader_(PathsOf(*query, true)),
      row_(query->columns.size()) {
  for (std::size_t i = 0; i < query->columns.size(); ++i) {
    const Column::Source source = query->columns[i].source;
    if (source == Column::Source::kField) fields_.push_back(i);
    if (source == Column::Source::kTime) times_.push_back(i);
    if (source == Column::Source::kEvent) events_.push_back(i);
    if (source == Column::Source::kRandom) random_ = i;
  }
  read_.resize(fields_.size() + std::size(kTimeNames));
}

Status Scan::AddCount(const ChunkKey& key, std::uint64_t events) {
  partial_->BeginChunk();
  const ChunkKey shown = WithTexts(key);
  FillFromKey(query_->columns, shown, &row_);
  counts_.events += events;
  return partial_->AddMany(row_, events);
}

Status Scan::Add(const ChunkKey& key, ByteSpan ndjson) {
  return Add(key, Hash64(ToString(key)), ndjson);
}

Status Scan::Add(const ChunkKey& key, std::uint64_t key_hash, ByteSpan ndjson) {
  const auto second = static_cast<std::int64_t>(key.epoch.value()) * kSecondUs;
  if (second + kSecondUs <= query_->times.first || second >= query_->times.limit) return OkStatus();
  const ChunkKey shown = WithTexts(key);
  FillFromKey(query_->columns, shown, &row_);
  // As MayCount, but with warnings. They count once for the chunk.
  for (const Expression& condition : std::span(query_->conditions).last(query_->chunk_conditions)) {
    Scratch scratch(partial_->warnings());
    if (!Evaluate(condition, row_, &scratch).is_true()) return OkStatus();
  }
  partial_->BeginChunk();
  const bool is_cut = second < query_->times.first || second + kSecondUs > query_->times.limit;
  const bool reads_time = is_cut || !times_.empty();
  EventReader* const reader = reads_time ? &timed_reader_ : &reader_;
  const std::span<Value> read(read_.data(), reads_time ? read_.size() : fields_.size());
  Place place{.epoch = key.epoch.value(), .chunk = key_hash, .line = 0};
  const char* at = ndjson.data();
  const char* const end = at + ndjson.size();
  bool has_events = false;  // in the time range
  while (at < end) {
    const auto* found =
        static_cast<const char*>(std::memchr(at, '\n', static_cast<std::size_t>(end - at)));
    const char* const line_end = found == nullptr ? end : found;
    const std::string_view event(at, static_cast<std::size_t>(line_end - at));
    const auto readable = static_cast<std::size_t>(end - at);
    at = line_end + 1;
    if (event.empty()) continue;
    ++place.line;
    ++counts_.events;
    if (!reader->Read(event, readable, read)) {
      ++counts_.unreadable;
      partial_->warnings()->Add("a line is not a JSON object, so its fields are null", 1);
    }
    for (std::size_t i = 0; i < fields_.size(); ++i) {
      if (IsOverflow(read_[i])) {
        partial_->warnings()->Add(OverflowWarning(query_->columns[fields_[i]].path.parts), 1);
        read_[i] = Value::Null();
      }
      row_[fields_[i]] = read_[i];
    }
    for (const std::size_t i : events_) row_[i] = Value::Json(event);
    if (random_) row_[*random_] = RandomOf(place);
    if (reads_time) {
      const std::int64_t time = TimeOfEvent(read.subspan(fields_.size()), second);
      if (time < query_->times.first || time >= query_->times.limit) continue;
      for (const std::size_t i : times_) row_[i] = Value::Time(time);
    }
    has_events = true;
    RETURN_IF_ERROR(partial_->Add(row_, place));
  }
  if (has_events && !partial_->warnings()->has_all_fields()) NoteMissingFields(*reader);
  Status ambiguity = reader->Ambiguity();
  if (ambiguity.ok() || !reader->IsAmbiguityOfKeys()) return ambiguity;
  partial_->warnings()->Add(Message(ambiguity));
  return OkStatus();
}

void Scan::NoteMissingFields(const EventReader& reader) {
  std::vector<std::uint32_t> missing;
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    if (!reader.HasMet(i)) missing.push_back(FieldIdOf(query_->columns[fields_[i]].path));
  }
  partial_->warnings()->NoteMissingFields(missing);
}

Status AddRows(const Query& query, const Result& inner, Partial* partial, std::uint64_t part) {
  partial->Inherit(inner.warnings, inner.estimated);
  std::vector<Value> row(query.columns.size());
  Place place{.epoch = part};
  for (const std::vector<Value>& from : inner.rows) {
    ++place.line;
    FillFromResult(query.columns, from, place, &row);
    RETURN_IF_ERROR(partial->Add(row, place));
  }
  return OkStatus();
}

Bytes EncodeRows(const Result& result) {
  Bytes bytes;
  result.warnings.Encode(&bytes);
  PutVarint(&bytes, result.estimated.size());
  for (const std::uint32_t column : result.estimated) PutFixed(&bytes, column);
  for (const std::vector<Value>& row : result.rows) {
    for (const Value& value : row) Encode(value, &bytes);
  }
  return bytes;
}

Status AddEncodedRows(const Query& query, ByteSpan inner, Partial* partial, std::uint64_t part) {
  std::vector<Value> from(query.inner->outputs.size());
  std::vector<Value> row(query.columns.size());
  Place place{.epoch = part};
  Decoder decoder(inner);
  Warnings warnings;
  warnings.Decode(&decoder);
  std::vector<std::uint32_t> estimated(decoder.Varint());
  for (std::uint32_t& column : estimated) column = decoder.Fixed<std::uint32_t>();
  partial->Inherit(warnings, estimated);
  while (decoder.remaining() > 0) {
    for (Value& value : from) value = Decode(&decoder);
    ++place.line;
    FillFromResult(query.columns, from, place, &row);
    RETURN_IF_ERROR(partial->Add(row, place));
  }
  return OkStatus();
}

}  // namespace carillon::sql
