#pragma once

#include <string>

#include "feed/services/destination/destination.h"

namespace carillon {

// Lets one erasure at a time rewrite a bucket's files in a destination, since each would bring back
// what the other has erased. The newer erasure takes the turn, so a killed erasure blocks no other.
// The turn is a file with the erasure's id. Errors: those of the destination. Threads: any.
class ErasureTurn {
 public:
  // `destination` outlives it. `id`: no other erasure has it.
  ErasureTurn(Destination* destination, const std::string& bucket, std::string id);

  Status Take();
  // ABORTED: a newer erasure has taken the turn. Files that this erasure has rewritten since its
  // last check may again hold events that the newer one has erased.
  Status Check() const;
  Status Release();

 private:
  Destination* const destination_;
  const std::string path_;
  const std::string id_;
};

}  // namespace carillon
