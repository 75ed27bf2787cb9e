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

// Performs the file operations that NodeStart, the state machine of a node's startup, asks for. It
// locks the node's data directories in the InspectDirectories step that has `claim` set, and holds
// the locks until it is destroyed, which must happen before the store is opened. Threads: one
// caller.
class StartFiles {
 public:
  // `files` must outlive this object. `new_uuid` generates the id of each new data directory.
  StartFiles(FileSystem* files, std::vector<std::string> directories,
             std::function<Uuid()> new_uuid);

  // Performs the file operations of `step`, passes their result to the state machine `start`, and
  // returns the next step that it asks for. Requires: the step is InspectDirectories,
  // WriteIdentity, or SaveFirstState.
  StartStep CarryOut(const StartStep& step, NodeStart* start);

 private:
  Status Claim();

  FileSystem* const files_;
  const std::vector<std::string> directories_;
  const std::function<Uuid()> new_uuid_;
  std::vector<std::unique_ptr<FileLock>> locks_;
};

// Prepares the data directories and, if necessary, joins a cluster, as the state machine NodeStart
// directs. Blocks until only the last step, opening the node, remains, and returns that step to the
// caller. `ask` sends one request to join the cluster. An error says why the node must not start.
StatusOr<OpenNode> RunStart(FileSystem* files, const std::vector<std::string>& directories,
                            NodeStartOptions options,
                            const std::function<StatusOr<SharedState>(const Member& self)>& ask);

}  // namespace carillon
