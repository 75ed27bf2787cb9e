#include "query/compute.h"

#include <algorithm>

#include "query/view.h"

namespace carillon::sql {
namespace {

// Which outputs of `inner` the query around it looks at.
std::vector<bool> ReadOf(const Query& inner, const Query& query) {
  std::vector<bool> read(inner.outputs.size());
  for (const Column& column : query.columns) {
    if (column.source == Column::Source::kResult) read[column.number] = true;
  }
  return read;
}

}  // namespace

const Query& SourceOf(const Query& query) {
  const Query* source = &query;
  while (source->inner != nullptr) source = source->inner.get();
  return *source;
}

StatusOr<Result> Finish(const Query& query, const Partial& source, const Limits& limits,
                        const std::vector<ByteSpan>& closed) {
  if (query.inner == nullptr) return source.Finish();
  const bool is_next = query.inner->inner == nullptr;
  ASSIGN_OR_RETURN(const Result inner, is_next ? source.Finish(ReadOf(*query.inner, query))
                                               : Finish(*query.inner, source, limits, closed));
  Partial outer(&query, limits);
  for (std::size_t part = 0; is_next && part < closed.size(); ++part) {
    RETURN_IF_ERROR(AddEncodedRows(query, closed[part], &outer, part));
  }
  RETURN_IF_ERROR(AddRows(query, inner, &outer, closed.size()));
  return outer.Finish();
}

bool GroupsWithinDays(const Query& source) {
  constexpr std::int64_t kDayUs = 86'400'000'000;
  return source.groups &&
         std::any_of(source.keys.begin(), source.keys.end(), [&](const Expression& key) {
           const std::optional<std::int64_t> bin = BinOfKey(source, key);
           return bin && kDayUs % *bin == 0;
         });
}

}  // namespace carillon::sql
