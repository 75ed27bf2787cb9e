#pragma once

#include <algorithm>
#include <chrono>
#include <string>

#include "base/model/warning_kind.h"
#include "ring/report/problem.h"

// Distinguishes problems that are only advice from those that make a cluster unhealthy. Pure.
namespace carillon {

// The kinds of problem that say that events may not reach the cluster: a collector has not reported
// for kCollectorSilence, or an agent cannot read a file, a directory, or the journal.
inline constexpr char kCollectorSilent[] = "collector_silent";
inline constexpr char kSourceUnreadable[] = "source_unreadable";
inline constexpr char kFixSource[] = "give the agent access, or change its configuration";
inline constexpr std::chrono::seconds kCollectorSilence{45};
// A collector's clock is wrong, its events are refused, or it has dead letters.
inline constexpr char kCollectorClock[] = "collector_clock";
inline constexpr char kCollectorRefused[] = "collector_refused";
inline constexpr char kDeadLetters[] = "dead_letters";
// `not_ready` in the status of a collector that was told to stop: its goodbye.
inline constexpr char kCollectorStopping[] = "stopping";

// The kind of problem that says that a node's writes succeed, but stay slow.
inline constexpr char kOverloaded[] = "overloaded";

inline bool IsAboutLoad(const ClusterProblem& problem) {
  return problem.kind == kOverloaded;
}

// The kind of problem that says that a hook's program or a consumer is slow, or hangs.
inline constexpr char kFollowerWaits[] = "follower_waits";

inline bool IsAboutReceivers(const ClusterProblem& problem) {
  return problem.kind == kFollowerWaits;
}

inline bool IsAboutDelivery(const ClusterProblem& problem) {
  return problem.kind == kCollectorClock || problem.kind == kCollectorRefused ||
         problem.kind == kDeadLetters;
}

inline bool IsAboutSenders(const ClusterProblem& problem) {
  return problem.kind == kCollectorSilent || problem.kind == kSourceUnreadable ||
         IsAboutDelivery(problem);
}

// Clients of version 0.6 and older take these kinds for failures, so ProblemList has them apart.
inline bool IsLaterAdvice(const ClusterProblem& problem) {
  return IsAboutLoad(problem) || IsAboutDelivery(problem) || IsAboutReceivers(problem);
}

// Clients of version 0.5 and older take these kinds for failures, so ProblemList has them apart.
inline bool IsAboutSendersOrFollowers(const ClusterProblem& problem) {
  return IsAboutSenders(problem) || problem.kind == "follower_missed";
}

// Whether a problem is only advice: gossip has no key, a clock error is small enough for the nodes
// to compensate, the problem is a sender's or a receiver's, writes are slow, or a follower has
// missed expired events. No restart or repair of a node ends such a problem, so a script must not
// wait for its end.
inline bool IsAdvice(const ClusterProblem& problem) {
  return problem.kind == "gossip_key" || IsLaterAdvice(problem) ||
         IsAboutSendersOrFollowers(problem) ||
         (problem.kind == "clock" && IsSmallClockError(problem.text));
}

inline bool IsClusterWell(const ClusterProblems& problems) {
  return std::ranges::all_of(problems, IsAdvice);
}

}  // namespace carillon
