#include "query/result/result_memory.h"

#include <utility>

#include "query/result/too_large.h"

namespace carillon::sql {

Status CoverMemory(std::size_t bytes, Lease* lease) {
  constexpr std::size_t kStep = 32 << 10;
  const std::size_t needed = bytes + bytes / 4;
  const bool fits = needed <= lease->size() && lease->size() - needed <= 2 * kStep;
  return fits ? OkStatus() : lease->Resize(needed + kStep);
}

Status CheckResultStrings(std::size_t bytes, std::size_t max_bytes) {
  if (bytes <= max_bytes) return OkStatus();
  return QueryTooLarge(
      "the result has more than {} MiB of strings: narrow the query with WHERE or LIMIT",
      max_bytes >> 20);
}

Status ResultMemory::AddRow(std::size_t values) {
  bytes_ += sizeof(std::vector<Value>) + values * sizeof(Value);
  return CoverMemory(bytes_, &lease_);
}

Status ResultMemory::Append(Value value, std::vector<Value>* row) {
  if (!value.text.empty()) {
    text_bytes_ += value.text.size();
    RETURN_IF_ERROR(CheckResultStrings(text_bytes_, max_text_));
    bytes_ += sizeof(std::string) + value.text.size();
    RETURN_IF_ERROR(CoverMemory(bytes_, &lease_));
    value.text = texts_->emplace_back(value.text);
  }
  row->push_back(value);
  return OkStatus();
}

Status ResultMemory::AppendRow(std::span<const Value> values, Result* result) {
  RETURN_IF_ERROR(AddRow(values.size()));
  std::vector<Value>& row = result->rows.emplace_back();
  row.reserve(values.size());
  for (const Value& value : values) RETURN_IF_ERROR(Append(value, &row));
  return OkStatus();
}

void ResultMemory::MoveTo(Result* result) {
  result->texts = std::move(texts_);
  result->memory = std::make_shared<const Lease>(std::move(lease_));
}

}  // namespace carillon::sql
