#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/node/node_start.h"
#include "storage/file_system.h"

namespace carillon {

// Reads what the directories hold, and changes nothing.
std::vector<DirectoryFacts> LookAtDirectories(FileSystem* files,
                                              const std::vector<std::string>& directories);

// Performs the steps of NodeStart on a node's data directories. It holds their locks from the step
// that claims them until it is destroyed, which must happen before the store is opened.
// Threads: one caller.
class StartFiles {
 public:
  // `files` must outlive this object. `new_uuid` generates the id of each new data directory.
  StartFiles(FileSystem* files, std::vector<std::string> directories,
             std::function<Uuid()> new_uuid);

  // Performs `step`, passes the result to `start`, and returns the next step.
  // Requires: the step is InspectDirectories, WriteIdentity, or SaveFirstState.
  StartStep CarryOut(const StartStep& step, NodeStart* start);

 private:
  Status Claim();

  FileSystem* const files_;
  const std::vector<std::string> directories_;
  const std::function<Uuid()> new_uuid_;
  std::vector<std::unique_ptr<FileLock>> locks_;
};

// Runs the steps of NodeStart, and blocks. Returns the last step, which opens the node, for the
// caller to carry out. `ask` sends one request to join the cluster. An error says why the node must
// not start.
StatusOr<OpenNode> RunStart(FileSystem* files, const std::vector<std::string>& directories,
                            NodeStartOptions options,
                            const std::function<StatusOr<SharedState>(const Member& self)>& ask);

}  // namespace carillon
