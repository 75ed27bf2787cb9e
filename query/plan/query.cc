#include "query/plan/query.h"

#include <algorithm>

#include "base/model/event_name.h"
#include "base/time/event_time.h"

namespace carillon::sql {
EpochRange SecondsOf(const TimeRange& times) {
  const std::int64_t first = std::max<std::int64_t>(times.first, 0) / kSecondUs;
  const std::int64_t limit =
      times.limit <= 0 ? 0 : times.limit / kSecondUs + (times.limit % kSecondUs == 0 ? 0 : 1);
  const auto epoch = [](std::int64_t second) {
    return Epoch(std::min(static_cast<std::uint64_t>(second), kMaxEpoch + 1));
  };
  return {.first = epoch(first), .limit = std::max(epoch(first), epoch(limit))};
}

bool IsOfChunk(Column::Source source) {
  switch (source) {
    case Column::Source::kSecond:
    case Column::Source::kEpoch:
    case Column::Source::kDc:
    case Column::Source::kCell:
    case Column::Source::kType:
    case Column::Source::kSubtype:
      return true;
    case Column::Source::kTime:
    case Column::Source::kEvent:
    case Column::Source::kField:
    case Column::Source::kRandom:
    case Column::Source::kResult:
      return false;
  }
  return false;
}

void FillFromKey(const std::vector<Column>& columns, const ChunkKey& key, std::vector<Value>* row) {
  const auto epoch = static_cast<std::int64_t>(key.epoch.value());
  for (std::size_t i = 0; i < columns.size(); ++i) {
    Value* const value = &(*row)[i];
    switch (columns[i].source) {
      case Column::Source::kSecond:
        *value = Value::Time(epoch * kSecondUs);
        break;
      case Column::Source::kEpoch:
        *value = Value::Integer(epoch);
        break;
      case Column::Source::kDc:
        *value = Value::Text(key.dc);
        break;
      case Column::Source::kCell:
        *value = Value::Text(key.cell);
        break;
      case Column::Source::kType:
        *value = Value::Text(key.type);
        break;
      case Column::Source::kSubtype:
        *value = Value::Text(key.subtype);
        break;
      case Column::Source::kTime:
      case Column::Source::kEvent:
      case Column::Source::kField:
      case Column::Source::kRandom:
      case Column::Source::kResult:
        break;
    }
  }
}

bool CountsOnly(const Query& query) {
  return query.groups && std::all_of(query.columns.begin(), query.columns.end(),
                                     [](const Column& c) { return IsOfChunk(c.source); });
}

bool MayCount(const Query& query, const ChunkKey& key) {
  const auto second = static_cast<std::int64_t>(key.epoch.value()) * kSecondUs;
  if (second + kSecondUs <= query.times.first || second >= query.times.limit) return false;
  std::vector<Value> row(query.columns.size());
  const ChunkKey shown = WithTexts(key);
  FillFromKey(query.columns, shown, &row);
  Scratch scratch;
  return std::all_of(query.conditions.end() - static_cast<std::ptrdiff_t>(query.chunk_conditions),
                     query.conditions.end(), [&](const Expression& condition) {
                       return Evaluate(condition, row, &scratch).is_true();
                     });
}

}  // namespace carillon::sql
