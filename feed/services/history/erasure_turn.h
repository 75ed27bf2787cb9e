#pragma once

#include <string>

#include "feed/services/destination/destination.h"

namespace carillon {

// A lock file that lets one erasure at a time rewrite a bucket's files in a destination, since each
// would bring back the events that the other has erased. The file holds the id of the erasure that
// "has the turn". A newer erasure overwrites it without waiting, so a killed erasure blocks no
// other. Errors: those of the destination. Threads: any.
class ErasureTurn {
 public:
  // `destination` outlives it. `id`: no other erasure has it.
  ErasureTurn(Destination* destination, const std::string& bucket, std::string id);

  Status Take();
  // Checks that the lock file still holds this erasure's id. ABORTED: a newer erasure has taken the
  // lock. Files that this erasure has rewritten since its last check may again hold events that the
  // newer one has erased.
  Status Check() const;
  Status Release();

 private:
  Destination* const destination_;
  const std::string path_;
  const std::string id_;
};

}  // namespace carillon
