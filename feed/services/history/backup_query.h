#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "feed/services/backup/repository.h"
#include "query/parser/sql.h"
#include "query/result/partial.h"

namespace carillon {

// The progress of a query. Any thread may read it while the query runs.
struct BackupQueryProgress {
  std::atomic<std::uint64_t> listed_events{0};  // in the hours so far, read or not
  std::atomic<std::uint64_t> events{0};
  std::atomic<std::uint64_t> value_bytes{0};
};

struct BackupQuery {
  std::string sql;
  sql::SqlOptions options;
  std::size_t threads = 1;
  bool allow_partial = false;
  // Is called after each chunk, by any thread. An error ends the query.
  std::function<Status()> poll = [] { return OkStatus(); };
};

struct BackupAnswer {
  sql::Result result;
  std::vector<std::string> warnings;
  bool partial = false;  // a warning says why
};

// Answers a statement from the events that a restore would bring back, whatever their age. FROM
// names buckets. DATA_LOSS: a file that the query needs is damaged or missing; or, with the reason
// kPartialAnswer, the backup has never finished a bucket, or has a gap in the range. Other errors:
// as AnswerInStages and the Repository. Memory of a thread: the backup's catalog entries for one
// hour, 36 MiB of chunks, and a partial result, which can be as large as the whole result.
StatusOr<BackupAnswer> QueryBackup(backup::Repository* repository, const BackupQuery& query,
                                   BackupQueryProgress* progress);

}  // namespace carillon
