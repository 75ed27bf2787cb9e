#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "query/view.h"

// What nodes are told by data: views and hooks, a line of JSON each, in second 0 of a bucket.
namespace carillon {

struct Definition {
  ChunkKey key;
  std::string line;
};

// Of one type; no bucket: none.
StatusOr<std::vector<Definition>> ReadDefinitions(Client* client, const std::string& bucket,
                                                  const EpochRange& range, std::string_view type);
inline constexpr EpochRange kFirstSecond{.first = Epoch(0), .limit = Epoch(1)};

// Makes the bucket if there is none.
Status Define(Client* client, const std::string& bucket, const std::string& type,
              const std::string& subtype, const std::string& line);
Status Undefine(Client* client, const std::string& bucket, const ChunkKey& key);

struct DefinedView {
  std::string name;
  sql::View view;
  ChunkKey key;  // of the definition

  bool IsOf(const std::string& bucket) const;  // whose events it groups
};
// By name. A definition that cannot be read is left out.
StatusOr<std::vector<DefinedView>> ReadDefinedViews(Client* client);
// NOT_FOUND: there is none of this name.
StatusOr<DefinedView> FindView(Client* client, const std::string& name);

}  // namespace carillon
