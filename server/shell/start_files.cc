#include "server/shell/start_files.h"

#include <thread>

#include "base/check.h"
#include "base/random.h"
#include "server/shell/ring_files.h"
#include "storage/data_directory.h"
#include "storage/new_directory.h"

namespace carillon {
namespace {

DirectoryFacts LookAtDirectory(FileSystem* files, const std::string& path) {
  DirectoryFacts facts{.path = path};
  if (!files->Exists(path)) return facts;
  const auto look = [&]() -> Status {
    ASSIGN_OR_RETURN(const auto identity, ReadIdentity(files, path));
    if (identity) facts.identity = {.cluster = identity->cluster, .node = identity->node};
    ASSIGN_OR_RETURN(auto saved, RingFiles(files, path).Load());
    if (saved) {
      facts.state = std::move(saved->state);
      facts.has_boots = !saved->lives.empty();
      facts.voted = saved->acceptor.slot;
    }
    if (identity) return OkStatus();
    ASSIGN_OR_RETURN(facts.leftover, FindLeftover(files, path));
    return OkStatus();
  };
  facts.status = look();
  return facts;
}

}  // namespace

std::vector<DirectoryFacts> LookAtDirectories(FileSystem* files,
                                              const std::vector<std::string>& directories) {
  std::vector<DirectoryFacts> facts;
  for (const std::string& directory : directories)
    facts.push_back(LookAtDirectory(files, directory));
  return facts;
}

StartFiles::StartFiles(FileSystem* files, std::vector<std::string> directories,
                       std::function<Uuid()> new_uuid)
    : files_(files), directories_(std::move(directories)), new_uuid_(std::move(new_uuid)) {}

Status StartFiles::Claim() {
  for (const std::string& directory : directories_) {
    ASSIGN_OR_RETURN(auto lock, ClaimDataDirectory(files_, directory));
    locks_.push_back(std::move(lock));
  }
  return OkStatus();
}

StartStep StartFiles::CarryOut(const StartStep& step, NodeStart* start) {
  if (const auto* look = std::get_if<InspectDirectories>(&step)) {
    if (look->claim) {
      if (Status claimed = Claim(); !claimed.ok()) return RefuseToStart{std::move(claimed)};
    }
    return start->HandleLook(LookAtDirectories(files_, directories_));
  }
  if (const auto* write = std::get_if<WriteIdentity>(&step)) {
    const StoreIdentity identity{.cluster = write->identity.cluster, .node = write->identity.node};
    return start->HandleWritten(
        SaveIdentity(files_, directories_[write->directory], identity, new_uuid_()));
  }
  const auto* save = std::get_if<SaveFirstState>(&step);
  CHECK(save != nullptr);
  return start->HandleWritten(RingFiles(files_, directories_[save->directory]).Save(save->state));
}

StatusOr<OpenNode> RunStart(FileSystem* files, const std::vector<std::string>& directories,
                            NodeStartOptions options,
                            const std::function<StatusOr<SharedState>(const Member& self)>& ask) {
  StartFiles disks(files, directories, RandomUuid);
  NodeStart start(std::move(options));
  for (StartStep step = start.Begin();;) {
    if (auto* open = std::get_if<OpenNode>(&step)) return std::move(*open);
    if (auto* refusal = std::get_if<RefuseToStart>(&step)) return std::move(refusal->why);
    const auto* question = std::get_if<RequestJoin>(&step);
    if (question != nullptr) std::this_thread::sleep_for(question->after);
    step = question != nullptr ? start.HandleAnswer(ask(question->self))
                               : disks.CarryOut(step, &start);
  }
}

}  // namespace carillon
