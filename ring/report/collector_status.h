#pragma once

#include <chrono>

// What collectors, nodes, and the command line agree on about a collector's status report.
namespace carillon {

// A collector that has not reported for this long is silent.
inline constexpr std::chrono::seconds kCollectorSilence{45};
// `not_ready` in the status of a collector that was told to stop: its goodbye.
inline constexpr char kCollectorStopping[] = "stopping";
// The kind and the remedy of the problem that an agent cannot read one of its sources.
inline constexpr char kSourceUnreadable[] = "source_unreadable";
inline constexpr char kFixSource[] = "give the agent access, or change its configuration";

}  // namespace carillon
