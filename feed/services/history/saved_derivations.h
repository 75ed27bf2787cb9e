#pragma once

#include <map>
#include <set>
#include <string>

#include "feed/services/backup/repository.h"
#include "feed/services/backup/state.h"

namespace carillon {

// What one bucket has of the data that the cluster has derived from the events of another.
struct Derivation {
  bool is_view = false;
  std::set<std::string> hooks;  // that store their results in it

  bool Has(const ChunkKey& key) const;
};

// Returns the buckets with data derived from `bucket`, by name, according to all definitions of
// views and hooks that the backup has, also the removed ones. Errors: those of the repository.
StatusOr<std::map<std::string, Derivation>> FindSavedDerivations(backup::Repository* repository,
                                                                 const backup::SavedState& state,
                                                                 const std::string& bucket);

}  // namespace carillon
