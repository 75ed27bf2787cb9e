#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "feed/services/backup/check.h"
#include "feed/services/backup/repository.h"
#include "tools/carillon/command.h"
#include "tools/carillon/output/progress.h"
#include "tools/carillon/session.h"

// What the commands for backups share.
namespace carillon {

inline constexpr char kBackupDestinationHelp[] = "s3://BUCKET/PREFIX, or a directory";

struct OpenedBackup {
  std::unique_ptr<Destination> destination;
  std::unique_ptr<backup::Repository> repository;
};
// Opens the backup at `destination` without accessing it yet. Later requests to the destination are
// retried until --timeout. Errors: as Destination::Open.
StatusOr<OpenedBackup> OpenRepository(const Session& session, const std::string& destination,
                                      Environment* environment = SystemEnvironment());
// Like OpenRepository, but also sets the umask so that other users cannot access the files that the
// process creates from now on.
StatusOr<OpenedBackup> OpenBackup(const Session& session, const std::string& destination,
                                  Environment* environment = SystemEnvironment());

// Adds status, verify, prune, and forget below `backup`.
void AddBackupUpkeep(Command* backup, const CommandParser* parser, Session* session);

// The name under which the cluster records the status of the backup to the destination `place`.
// `bucket` is empty for a backup of all buckets.
std::string BackupReportName(const std::string& place, const std::string& bucket);

// Prints the first 20 damaged or missing files on standard error.
void PrintDamage(const std::vector<backup::Damage>& damage);

// Prints progress such as "restoring: 1.2 GB of 3.0 GB, 250 MB/s" on standard error: in place on a
// terminal, and otherwise as a line each minute. Threads: one caller at a time.
class ByteMeter {
 public:
  // `total`: 0 if it is not known.
  explicit ByteMeter(std::string activity, std::uint64_t total = 0);
  ~ByteMeter();  // erases the line
  ByteMeter(const ByteMeter&) = delete;
  ByteMeter& operator=(const ByteMeter&) = delete;

  void Add(std::uint64_t bytes);
  // Returns a progress callback that calls Add. The meter must outlive all calls of the callback.
  backup::Progress AsProgress();

 private:
  const std::string activity_;
  const std::uint64_t total_;
  const bool draws_;
  const Instant began_;
  Instant printed_at_;
  std::uint64_t bytes_ = 0;
  DrawPacer pacer_;
};

}  // namespace carillon
