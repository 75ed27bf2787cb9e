#include "query/compute.h"

namespace carillon::sql {

const Query& SourceOf(const Query& query) {
  const Query* source = &query;
  while (source->inner != nullptr) source = source->inner.get();
  return *source;
}

const Query& ReaderOf(const Query& query) {
  const Query* reader = &query;
  while (reader->inner->inner != nullptr) reader = reader->inner.get();
  return *reader;
}

std::vector<bool> OutputsReadBy(const Query& reader) {
  std::vector<bool> read(reader.inner->outputs.size());
  for (const Column& column : reader.columns) {
    if (column.source == Column::Source::kResult) read[column.number] = true;
  }
  return read;
}

namespace {

// `wanted`: as of Partial::Finish.
StatusOr<Result> FinishSelect(const Query& query, const std::vector<bool>& wanted,
                              const Partial& source, const Limits& limits,
                              const Finished& finished) {
  if (query.inner == nullptr) return source.Finish(wanted);
  const std::vector<bool> read = OutputsReadBy(query);
  Limits own = limits;
  if (!wanted.empty()) own.rows = SIZE_MAX;  // only memory limits the rows of an inner SELECT
  Partial outer(&query, own);
  if (query.inner->inner != nullptr) {
    ASSIGN_OR_RETURN(const Result inner,
                     FinishSelect(*query.inner, read, source, limits, finished));
    RETURN_IF_ERROR(AddRows(query, inner, &outer, finished.rows.size()));
    return outer.Finish(wanted);
  }
  if (!finished.grouped.empty()) RETURN_IF_ERROR(outer.Merge(finished.grouped));
  for (std::size_t part = 0; part < finished.rows.size(); ++part) {
    RETURN_IF_ERROR(AddEncodedRows(query, finished.rows[part], &outer, part));
  }
  RETURN_IF_ERROR(outer.AddResultOf(source, read, finished.rows.size()));
  return outer.Finish(wanted);
}

}  // namespace

StatusOr<Result> Finish(const Query& query, const Partial& source, const Limits& limits,
                        const Finished& finished) {
  return FinishSelect(query, {}, source, limits, finished);
}

}  // namespace carillon::sql
