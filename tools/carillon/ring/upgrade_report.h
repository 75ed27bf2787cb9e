#pragma once

#include <string>

#include "ring/report/cluster_view.h"

// What `carillon ring upgrade` says: who runs which version, and what is missing. Pure.
namespace carillon {

std::string UpgradeText(const ClusterView& view);
std::string UpgradeJson(const ClusterView& view);

// A line for `ring status` while an upgrade is to be finished; else empty.
std::string UpgradeHint(const ClusterView& view);

}  // namespace carillon
