#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "base/process/mailbox_thread.h"
#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

struct AuditEntry {
  std::string user;     // or the node; empty: nobody
  std::string address;  // as Visit::address
  std::string call;     // as in the table of access_table.h
  std::string object;   // what it was about: a bucket or a user; may be empty
  Status status;
  std::string note;  // what it changed, as the ring's history has it; may be empty
};

// Who changed what on this node, and who was refused: a JSON object a line, in `audit.log` of a
// directory (docs/operating/USERS.md, "Audit log"). Never secrets or events. Threads: any; lines
// are written by one of its own, so that no call waits for the disk. Lines that the disk refuses
// are lost, and the node's log says so.
class AuditLog {
 public:
  static constexpr std::size_t kMaxFileBytes = std::size_t{16} << 20;  // then it is audit.log.1
  static constexpr int kOldFiles = 4;
  static constexpr std::uint64_t kMaxRefusalsASecond = 10;  // the others are counted

  explicit AuditLog(const std::filesystem::path& directory);
  ~AuditLog();  // writes what is waiting
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  void Write(const AuditEntry& entry);

 private:
  void Loop();
  void Append(const std::string& lines);
  Status Rotate() const;

  const std::filesystem::path path_;
  std::mutex mutex_;  // of what follows
  std::uint64_t second_ = 0;
  std::uint64_t refusals_ = 0;  // of that second
  MailboxThread<std::string> thread_;
};

}  // namespace carillon
