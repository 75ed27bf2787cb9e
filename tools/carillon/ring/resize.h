#pragma once

#include <cstddef>
#include <vector>

#include "ring/report/cluster_view.h"

// Computes the ring changes that `carillon ring resize` stages. Pure.
namespace carillon {

// Returns the number of nodes that are neither joining nor leaving.
std::size_t RingSize(const ClusterState& state);

// The joins or the leaves that bring the ring to `nodes` members; empty if it has that size. Nodes
// join in the order of their names, and leave in the reverse order. The result includes changes
// that are already staged.
//
// UNAVAILABLE: too few joining nodes are alive. FAILED_PRECONDITION: another change is staged, and
// a commit would carry it out too.
StatusOr<std::vector<StagedChange>> ChangesToResize(const ClusterView& view, std::size_t nodes);

}  // namespace carillon
