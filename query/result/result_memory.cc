#include "query/result/result_memory.h"

#include <algorithm>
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
  return WithAdvice(QueryTooLarge("the result has more than {} MiB of strings", max_bytes >> 20),
                    "narrow the query with WHERE or LIMIT");
}

Status CheckResultRows(std::size_t rows, std::size_t max_rows) {
  if (rows <= max_rows) return OkStatus();
  return WithAdvice(QueryTooLarge("the result has {} rows; the limit is {}", rows, max_rows),
                    "add LIMIT or HAVING");
}

Limits IntermediateLimits(Limits limits) {
  if (limits.budget == nullptr) return limits;
  limits.rows = INT32_MAX;  // the numbers of rows have 32 bits
  limits.memory = std::max(limits.memory, limits.budget->limit());
  return limits;
}

Status CheckAnswerSize(const Result& answer, const Limits& limits) {
  RETURN_IF_ERROR(CheckResultRows(answer.rows.size(), limits.rows));
  std::size_t bytes = 0;
  for (const std::vector<Value>& row : answer.rows) {
    for (const Value& value : row) bytes += value.text.size();
  }
  return CheckResultStrings(bytes, limits.memory);
}

Status ResultMemory::AddRow(std::size_t values) {
  bytes_ += sizeof(std::vector<Value>) + values * sizeof(Value);
  return CoverMemory(bytes_, &lease_);
}

Status ResultMemory::CopyText(Value* value) {
  if (value->text.empty()) return OkStatus();
  text_bytes_ += value->text.size();
  RETURN_IF_ERROR(CheckResultStrings(text_bytes_, max_text_));
  bytes_ += sizeof(std::string) + value->text.size();
  RETURN_IF_ERROR(CoverMemory(bytes_, &lease_));
  value->text = texts_->emplace_back(value->text);
  return OkStatus();
}

Status ResultMemory::Append(Value value, std::vector<Value>* row) {
  RETURN_IF_ERROR(CopyText(&value));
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
