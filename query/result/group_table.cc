#include "query/result/group_table.h"

#include <array>

#include "query/result/too_large.h"
#include "query/values/value_writer.h"

namespace carillon::sql {
namespace {

// Bounds the bytes of the keys that are added between two checkpoints.
constexpr std::size_t kKeyBytesAtOnce = 64 << 10;

}  // namespace

Status CheckGroupKey(std::size_t bytes) {
  if (bytes <= Scratch::kMaxBytes) return OkStatus();
  return QueryTooLarge("the values that identify a group have more than {} MiB",
                       Scratch::kMaxBytes >> 20);
}

GroupTable::GroupTable(std::span<const Aggregate> aggregates) {
  for (const Aggregate& aggregate : aggregates) {
    columns_.push_back(AggregateColumn::Make(&aggregate, &column_bytes_));
  }
}

std::uint32_t GroupTable::GroupOf(std::string_view key) {
  const std::size_t before = size();
  const std::uint32_t group = keys_.Add(key);
  if (group < before) return group;
  for (const auto& column : columns_) column->Resize(size());
  return group;
}

void GroupTable::FindGroups(std::span<const std::string_view> keys, std::uint32_t* groups) {
  keys_.AddAll(keys, groups);
  for (const auto& column : columns_) column->Resize(size());
}

StatusOr<std::vector<std::uint32_t>> GroupTable::GroupsOf(std::span<const ValueVector> keys,
                                                          std::span<const std::uint32_t> rows,
                                                          const Checkpoint& checkpoint) {
  std::vector<std::uint32_t> groups(rows.size());
  ValueWriter writer;
  std::array<std::size_t, kKeysAtOnce + 1> starts = {};
  std::array<std::string_view, kKeysAtOnce> encoded;
  for (std::size_t first = 0; first < rows.size();) {
    const std::size_t most = std::min(kKeysAtOnce, rows.size() - first);
    std::size_t count = 0;
    for (writer.Clear(); count < most && starts[count] < kKeyBytesAtOnce;) {
      const std::uint32_t row = rows[first + count];
      for (const ValueVector& key : keys) {
        if (key.scale) {
          writer.Append(key.scale->ValueOf(key.numbers[row]));
          continue;
        }
        writer.Append(key.values[key.codes[row]]);
        const std::size_t size = writer.bytes().size() - starts[count];
        if (size > Scratch::kMaxBytes) return CheckGroupKey(size);
      }
      starts[++count] = writer.bytes().size();
    }
    for (std::size_t i = 0; i < count; ++i) {
      encoded[i] = {writer.bytes().data() + starts[i], starts[i + 1] - starts[i]};
    }
    FindGroups({encoded.data(), count}, &groups[first]);
    RETURN_IF_ERROR(checkpoint());
    first += count;
  }
  return groups;
}

Status GroupTable::AddWeighted(std::size_t aggregate, const RowBatch::Input& input,
                               std::span<const std::uint32_t> groups, const Skip& skip,
                               const Checkpoint& checkpoint) {
  const WeightedRows& rows = *input.weighted;
  std::size_t checked = column_bytes_;
  for (std::size_t i = 0; i < rows.weights.size(); ++i) {
    const Value value = input.argument->At(i);
    if (!columns_[aggregate]->Add(groups[rows.classes[i]], value, rows.weights[i])) {
      for (std::uint32_t k = 0; k < rows.weights[i]; ++k) skip(aggregate, value);
    }
    if (column_bytes_ == checked) continue;
    RETURN_IF_ERROR(checkpoint());
    checked = column_bytes_;
  }
  return OkStatus();
}

Status GroupTable::Add(const RowBatch& batch, const Skip& skip, const Checkpoint& checkpoint) {
  const RowClasses& classes = batch.classes;
  ASSIGN_OR_RETURN(const std::vector<std::uint32_t> groups,
                   GroupsOf(batch.keys, classes.examples, checkpoint));
  std::vector<std::uint32_t> of_passed;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const auto& [passed, argument, weighted, states] = batch.aggregates[i];
    for (const auto& [of_class, state] : states) {
      Decoder decoder(state);
      columns_[i]->MergeEncoded(groups[of_class], Encoding::kFull, &decoder);
      RETURN_IF_ERROR(checkpoint());
    }
    if (!states.empty()) continue;
    if (weighted) {
      RETURN_IF_ERROR(AddWeighted(i, batch.aggregates[i], groups, skip, checkpoint));
      continue;
    }
    if (passed) {
      of_passed.resize(passed->size());
      for (std::size_t k = 0; k < of_passed.size(); ++k) {
        of_passed[k] = classes.of_rows[(*passed)[k]];
      }
    }
    RETURN_IF_ERROR(columns_[i]->AddAll(
        {.classes = passed ? of_passed : classes.of_rows, .groups = groups},
        argument ? &*argument : nullptr, [&](const Value& value) { skip(i, value); }, checkpoint));
    RETURN_IF_ERROR(checkpoint());
  }
  return OkStatus();
}

Status GroupTable::Merge(const GroupTable& other, const Checkpoint& checkpoint,
                         std::span<const std::string_view> new_keys) {
  std::array<std::string_view, kKeysAtOnce> keys;
  std::array<std::uint32_t, kKeysAtOnce> groups;
  for (std::size_t first = 0; first < other.size();) {
    const std::size_t most = std::min(kKeysAtOnce, other.size() - first);
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < most && bytes < kKeyBytesAtOnce; ++count) {
      keys[count] = new_keys.empty() ? other.key(first + count) : new_keys[first + count];
      bytes += keys[count].size();
    }
    FindGroups({keys.data(), count}, groups.data());
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      RETURN_IF_ERROR(
          columns_[i]->Merge(*other.columns_[i], first, {groups.data(), count}, checkpoint));
    }
    RETURN_IF_ERROR(checkpoint());
    first += count;
  }
  return OkStatus();
}

}  // namespace carillon::sql
