#pragma once

#include <string>
#include <vector>

#include "client/client.h"
#include "feed/groups/group.h"
#include "tools/carillon/definitions.h"

namespace carillon {

struct DefinedGroup {
  Group group;
  // Of its definitions: two members that made it at once have made two, and the later one counts.
  std::vector<ChunkKey> keys;
};

// All groups, by name.
StatusOr<std::vector<DefinedGroup>> ReadGroups(Client* client);
// NOT_FOUND: there is none, and which ones there are.
StatusOr<DefinedGroup> FindGroup(Client* client, const std::string& name);
// Makes the bucket of groups when it is not there. Says on standard error when a type that the
// group wants is there in another spelling only.
Status DefineGroup(Client* client, const Group& group);
// Takes out its definitions, and what it has had; `but` stays.
Status RemoveGroup(Client* client, const DefinedGroup& group, const Group* but = nullptr);

// A name that no other member has: host, process, and chance.
std::string MemberName();

}  // namespace carillon
