#pragma once

#include <functional>
#include <string>

#include "client/group_member.h"
#include "feed/groups/group.h"

namespace carillon {

class Catalog;

// The cluster as an export sees it: one member of the export's consumer group. A batch is the
// chunks of a file, or a manifest if it has a digest. Errors are those of the RPCs.
// Threads: any, at once.
class ExportMember {
 public:
  // Calls `each` with the events of every chunk of a file, by time, until it fails. Counts the
  // chunks that are left out as damaged.
  using Visitor = std::function<Status(const ChunkKey&, Bytes)>;
  using Reader =
      std::function<Status(const TakenBatch&, const Visitor& each, std::uint64_t* damaged)>;

  // `client` and `catalog` outlive it. `name`: as for GroupMember.
  ExportMember(Client* client, Catalog* catalog, Group group, std::string name, Reader reader);

  // Takes batches, and finishes or returns each of them.
  GroupMember& batches() { return member_; }
  const Reader& reader() const { return reader_; }

  // Asks the group to compare `range` with what it has written.
  Status RequestRange(const EpochRange& range);
  // Whether the files and manifests of all requested ranges are done. NOT_FOUND: the group was
  // removed.
  StatusOr<bool> AreRangesDone();
  // The second before which a service has written every window.
  StatusOr<Epoch> WrittenUntil();
  // Whether the group remembers a finished file.
  // PERMISSION_DENIED: the user may not read the records of groups.
  StatusOr<bool> HasWritten();
  StatusOr<bool> HasGroup(const std::string& name);
  // Calls `visit` with each second of `range` that has events of the group's types, by time.
  Status ForEachEpoch(const EpochRange& range, const std::function<void(Epoch)>& visit);

 private:
  Client* const client_;
  Catalog* const catalog_;
  const Group group_;
  GroupMember member_;
  const Reader reader_;
};

// Returns the bucket's first second that has surely not expired (ExportSettings::first_kept). It
// leaves a margin for the node's clock.
StatusOr<Epoch> FirstKeptSecond(Client* client, const std::string& bucket, Epoch now);

}  // namespace carillon
