#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "client/group_member.h"
#include "feed/exports/destination.h"
#include "feed/exports/event_file.h"
#include "feed/exports/window_files.h"
#include "feed/groups/group.h"
#include "tools/carillon/batch_reader.h"

namespace carillon {

// What was done so far.
struct ExportCounts {
  std::atomic<std::uint64_t> files{0};
  std::atomic<std::uint64_t> events{0};
  std::atomic<std::uint64_t> bytes{0};
  std::atomic<std::uint64_t> damaged{0};  // chunks that are left out
};

// Makes files of the batches of a group (Group::files). A batch is one file, whoever makes it and
// however often; what is there is replaced by the same. Threads: any, at once.
class Exporter {
 public:
  // All outlive it.
  Exporter(Client* client, const Group& group, EventFile::Compression packing,
           Destination* destination, GroupMember* member, ExportCounts* counts);

  // Waits a moment for a batch, and makes its file. False: there was none. UNAVAILABLE: it comes
  // again. FAILED_PRECONDITION: the destination does not take it.
  StatusOr<bool> ExportOne();

 private:
  WindowFiles NamesOf(const TakenBatch& batch) const;
  StatusOr<std::string> MakeFile(const TakenBatch& batch);
  StatusOr<std::string> MakeManifest(const TakenBatch& batch);

  const Group group_;
  const EventFile::Compression packing_;
  Destination* const destination_;
  GroupMember* const member_;
  ExportCounts* const counts_;
  BatchReader reader_;
};

}  // namespace carillon
