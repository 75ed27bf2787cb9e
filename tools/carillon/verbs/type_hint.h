#pragma once

#include <set>
#include <string>

#include "client/client.h"

namespace carillon {

// Tracks which of the requested event types occur. Prints a hint on standard error if a type does
// not occur, but a similar spelling does ("app" for "APP").
class TypeHint {
 public:
  // `types`: the requested event types, separated by commas.
  explicit TypeHint(const std::string& types);

  void Saw(const std::string& type);
  // Prints the hints, from the types that `bucket` has in `range`. Of a long range, it lists only
  // the first and the last seconds.
  void Give(Client* client, const std::string& bucket, EpochRange range) const;

 private:
  std::set<std::string> missing_;
};

// Prints a hint for each of `types` that a sample of the last day of `bucket` has only in a similar
// spelling (TypeHint). Called when a consumer group for these types is created.
void GiveTypeHints(Client* client, const std::string& bucket, const std::string& types);

}  // namespace carillon
