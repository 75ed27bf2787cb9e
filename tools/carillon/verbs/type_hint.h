#pragma once

#include <set>
#include <string>

#include "client/client.h"

namespace carillon {

// Notices which of the types that were asked for come, and says on standard error when one does not
// come but is there in another spelling ("app" for "APP").
class TypeHint {
 public:
  // `types`: as in Filter.
  explicit TypeHint(const std::string& types);

  void Saw(const std::string& type);
  // Looks at what `bucket` has in `range`: the first and the last seconds of a long one.
  void Give(Client* client, const std::string& bucket, EpochRange range) const;

 private:
  std::set<std::string> missing_;
};

// Gives the hints for the last day of `bucket`, when a group for `types` is created.
void GiveTypeHints(Client* client, const std::string& bucket, const std::string& types);

}  // namespace carillon
