#include "tools/carillon/group_setup.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/random.h"
#include "tools/carillon/second_list.h"
#include "tools/carillon/session.h"
#include "tools/carillon/verbs/type_hint.h"

namespace carillon {

StatusOr<std::vector<DefinedGroup>> ReadGroups(Client* client) {
  ASSIGN_OR_RETURN(const std::vector<Definition> lines,
                   ReadDefinitions(client, kGroupsBucket, kFirstSecond, kGroupType));
  std::vector<DefinedGroup> all;
  for (const Definition& one : lines) {
    StatusOr<Group> group = DecodeGroup(one.line);
    if (!group.ok()) continue;  // it hinders no other
    const auto known = std::find_if(all.begin(), all.end(), [&](const DefinedGroup& defined) {
      return defined.group.name == group->name;
    });
    if (known == all.end()) {
      all.push_back({*std::move(group), {one.key}});
      continue;
    }
    known->keys.push_back(one.key);
    if (known->group.generation < group->generation) known->group = *std::move(group);
  }
  std::sort(all.begin(), all.end(), [](const DefinedGroup& a, const DefinedGroup& b) {
    return a.group.name < b.group.name;
  });
  return all;
}

StatusOr<DefinedGroup> FindGroup(Client* client, const std::string& name) {
  ASSIGN_OR_RETURN(const std::vector<DefinedGroup> all, ReadGroups(client));
  std::string names;
  for (const DefinedGroup& one : all) {
    if (one.group.name == name) return one;
    names += (names.empty() ? "" : ", ") + one.group.name;
  }
  return NotFound("no group '{}': {}", name,
                  names.empty() ? "no groups exist" : "existing groups: " + names);
}

Status DefineGroup(Client* client, const Group& group) {
  RETURN_IF_ERROR(Validate(group));
  ASSIGN_OR_RETURN(const std::vector<DefinedGroup> all, ReadGroups(client));
  const bool is_new = std::none_of(all.begin(), all.end(), [&](const DefinedGroup& one) {
    return one.group.name == group.name;
  });
  if (is_new && all.size() >= kMaxGroups) {
    return ResourceExhausted("too many groups: {} exist; remove one with carillon group remove",
                             all.size());
  }
  constexpr std::uint64_t kLately = 86'400;  // seconds
  const std::uint64_t now = Now().value();
  TypeHint(group.types)
      .Give(client, group.bucket, {.first = Epoch(now - kLately), .limit = Epoch(now + 1)});
  return Define(client, kGroupsBucket, kGroupType, group.name, EncodeGroup(group));
}

Status RemoveGroup(Client* client, const DefinedGroup& group, const Group* but) {
  for (const ChunkKey& key : group.keys) {
    RETURN_IF_ERROR(Undefine(client, kGroupsBucket, key));
  }
  // Until then the node that shares out its batches may not know, and would write new records.
  constexpr auto kKnownAfter = std::chrono::seconds(3);
  std::this_thread::sleep_for(kKnownAfter);
  const auto remove = [&](const Second& second) {
    Commit commit{.bucket = kGroupsBucket, .epoch = second.epoch, .dc = second.dc};
    for (const ChunkInfo& chunk : second.chunks) {
      const bool is_its = chunk.key.subtype == group.group.name && chunk.key.type != kGroupType &&
                          (but == nullptr || chunk.key.cell != but->RecordCell());
      if (is_its) commit.chunks.push_back(RemovalLine(chunk.key));
    }
    return commit.chunks.empty() ? OkStatus() : client->CommitSecond(commit);
  };
  return ForEachSecond(client, {.bucket = kGroupsBucket, .range = kAllTime}, remove);
}

std::string MemberName() {
  char host[65] = "host";
  (void)::gethostname(host, sizeof host - 1);  // a name for people
  return fmt::format("{}-{}-{:04x}", host, ::getpid(), RandomSeed() & 0xffff);
}

}  // namespace carillon
