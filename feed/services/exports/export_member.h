#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/model/epoch_set.h"
#include "client/group_member.h"
#include "feed/groups/group.h"
#include "feed/groups/skipped_chunks.h"
#include "feed/services/exports/listed_deletions.h"

namespace carillon {

class Catalog;

// An export's access to the cluster, as one consumer of the export's consumer group. Each batch of
// the group asks for one file: a file of events, made of the batch's chunks, or, if the batch has a
// `digest`, the manifest file of a time window. Errors are those of the RPCs.
// Threads: any, at once.
class ExportMember {
 public:
  // A Reader reads the chunks of a batch, which make one exported file. It calls `each` with the
  // events of every chunk, in time order, until `each` fails. It reports the chunks that it skips
  // in `*skipped`.
  using Visitor = std::function<Status(const ChunkKey&, Bytes)>;
  using Reader =
      std::function<Status(const TakenBatch&, const Visitor& each, SkippedChunks* skipped)>;

  // `client` and `catalog` outlive it. `name`: as for GroupMember.
  ExportMember(Client* client, Catalog* catalog, Group group, std::string name, Reader reader);

  // This process's membership in the export's consumer group. Through it the caller takes batches,
  // and reports each one as finished or gives it back to the group.
  GroupMember& batches() { return member_; }
  const Reader& reader() const { return reader_; }

  // Asks the export's consumer group to hand out batches for the files of `range` that are not
  // written yet, or are out of date.
  Status RequestRange(const EpochRange& range);
  // Whether the event files and manifest files of all time ranges given to RequestRange are
  // written. NOT_FOUND: the export's consumer group was removed.
  StatusOr<bool> AreRangesDone();
  // The seconds that any process has given to RequestRange, and whose files are not all written.
  StatusOr<EpochSet> OpenRanges();
  // The second before which a continuous export has written the files of every time window.
  StatusOr<Epoch> WrittenUntil();
  // Whether the export has written a file before, according to the records of its consumer group.
  // PERMISSION_DENIED: the user may not read the records of groups.
  StatusOr<bool> HasWritten();
  StatusOr<bool> HasGroup(const std::string& name);
  // Whether an open loss of the bucket may have taken events of `range` by the second `now`.
  StatusOr<bool> HasLossIn(const EpochRange& range, Epoch now);
  // The names of the writers that seconds of `range` lack.
  StatusOr<std::vector<std::string>> FindMissingWriters(const EpochRange& range);
  // Asks the group for a new revision of the file `number` of the time window that begins at the
  // second `window`. False: the group does not know that file.
  StatusOr<bool> RequestRevision(std::uint64_t window, std::uint32_t number);
  // Calls `visit` with each second of `range` that has events of the group's types, by time.
  Status ForEachEpoch(const EpochRange& range, const std::function<void(Epoch)>& visit);

 private:
  Client* const client_;
  Catalog* const catalog_;
  const Group group_;
  GroupMember member_;
  const Reader reader_;
};

// Returns the second from which on nothing of the bucket has expired, or is about to
// (ExportSettings::first_whole).
StatusOr<Epoch> FirstWholeSecond(Client* client, const std::string& bucket, Epoch now);

// Returns the seconds in which the bucket may not show events although they have not expired: they
// are lost, removed early, or hidden by a shortened ttl (ExportSettings::unshown).
StatusOr<EpochSet> UnshownSeconds(Client* client, const std::string& bucket, Epoch now);

// Returns the deletions whose jobs the cluster lists for the bucket (ExportSettings::deletions).
// It omits those of all events before the ttl: they free the nodes' disks, and spare an archive.
StatusOr<std::vector<ListedDeletion>> ListDeletions(Client* client, Catalog* catalog,
                                                    const std::string& bucket, Epoch now);

}  // namespace carillon
