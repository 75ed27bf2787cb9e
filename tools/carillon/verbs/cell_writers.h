#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "client/second_writer.h"

namespace carillon {

using DcAndCell = std::pair<std::string, std::string>;

// Holds one SecondWriter for each dc and cell that `carillon load` writes to. Only the files of
// `export --with-key` can have events of more than one. Threads: one caller at a time, but any
// thread may call stats().
class CellWriters {
 public:
  // The limit of open writers. When it is exceeded, all are finished, and reopened on demand.
  static constexpr std::size_t kMaxOpen = 64;

  // `client` must outlive this object. The dc and cell in `options` are ignored.
  CellWriters(Client* client, SecondWriterOptions options)
      : client_(client), options_(std::move(options)) {}

  // Returns the writer for `cell`, and opens it if necessary. The pointer is valid until the next
  // call. Errors: those of Finish.
  StatusOr<SecondWriter*> Of(const DcAndCell& cell);
  // Finish() finishes all open writers, and stats() sums the statistics of all writers.
  Status Finish();
  SecondWriterStats stats() const;
  // Finishes and closes all writers. Those that are opened later get `options`.
  Status Reopen(const SecondWriterOptions& options);

 private:
  Client* const client_;
  SecondWriterOptions options_;
  mutable std::mutex mutex_;  // guards changes of what follows
  std::map<DcAndCell, std::unique_ptr<SecondWriter>> open_;
  SecondWriterStats closed_;
};

}  // namespace carillon
