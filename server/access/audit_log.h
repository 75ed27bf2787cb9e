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
  std::string user;     // or the node; empty: anonymous
  std::string address;  // as Visit::address
  std::string call;     // as in the table of access_table.h
  std::string object;   // the bucket or user that the call names; may be empty
  Status status;
  std::string note;  // what it changed, as the ring's history has it; may be empty
};

// Logs the changes and the refused calls of this node: one JSON object per line, in `audit.log` of
// a directory (docs/operating/USERS.md, "Audit log"). It never logs secrets or events.
// Threads: any. A background thread writes and syncs the lines, so no call waits for the disk.
// Lines that cannot be written are lost, and the node's log reports that.
class AuditLog {
 public:
  static constexpr std::size_t kMaxFileBytes = std::size_t{16} << 20;  // then it is rotated
  static constexpr int kOldFiles = 4;
  static constexpr std::uint64_t kMaxRefusalsASecond = 10;  // further refusals are only counted

  explicit AuditLog(const std::filesystem::path& directory);
  ~AuditLog();  // writes the queued lines
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  void Write(const AuditEntry& entry);

 private:
  void Loop();
  void Append(const std::string& lines);
  Status Rotate() const;

  const std::filesystem::path path_;
  std::mutex mutex_;  // guards what follows
  std::uint64_t second_ = 0;
  std::uint64_t refusals_ = 0;  // of that second
  MailboxThread<std::string> thread_;
};

}  // namespace carillon
