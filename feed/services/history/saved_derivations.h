#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "feed/alerts/alert.h"
#include "feed/services/backup/repository.h"
#include "feed/services/backup/state.h"

namespace carillon {

// What one bucket has of the data that the cluster has derived from the events of another.
struct Derivation {
  bool is_view = false;
  std::set<std::string> hooks = {};  // that store their results in it
  bool is_alert_history = false;
  std::vector<Alert> alerts = {};           // that read the other bucket
  std::set<std::string> other_alerts = {};  // Alert::RecordCell of those that do not

  bool IsAlertRow(const ChunkKey& key) const;
  bool Has(const ChunkKey& key) const;
};

// Returns the buckets with data derived from `bucket`, by name, according to all definitions of
// views, hooks, and alerts that the backup has, also the removed ones. Errors: those of the
// repository.
StatusOr<std::map<std::string, Derivation>> FindSavedDerivations(backup::Repository* repository,
                                                                 const backup::SavedState& state,
                                                                 const std::string& bucket);

}  // namespace carillon
