#pragma once

#include <cstdint>
#include <string>

#include "base/time/clock.h"
#include "server/members/member_reports.h"
#include "server/shell/server_core.h"

namespace carillon {

// Keeps a node's list of collectors complete. It fetches the reports that the other nodes have, and
// saves the list in the file COLLECTORS (docs/FORMATS.md), so that a dead collector is still known
// after a restart of all nodes.
//
// Threads: one caller at a time.
class CollectorExchange {
 public:
  // Reads the file of `directory`, the node's first data directory. Both objects outlive this.
  CollectorExchange(ServerCore* core, MemberReports* members, std::string directory);

  // Starts an exchange, and saves the list if that is due. Returns the pause until the next step.
  Duration Step();
  // Saves the list if it is not empty, or has changed. A failure is logged.
  void Save();

 private:
  ServerCore* const core_;
  MemberReports* const members_;
  const std::string directory_;
  std::uint64_t saved_changes_ = 0;  // CollectorReports::changes
  Instant saved_at_;
};

}  // namespace carillon
