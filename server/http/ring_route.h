#pragma once

#include "server/http/router.h"

// The routes that show and change the ring, with the JSON of `carillon --format json ring ...`.
// Each change returns {"version":N}.
namespace carillon {

inline constexpr std::size_t kMaxRingBodyBytes = 16 * 1024;

void HandleRing(const RouteContext& context, HttpRequest request, Reply reply);
// Returns the latest changes of the cluster state. The parameter `count`: how many, 20 by default.
void HandleRingHistory(const RouteContext& context, HttpRequest request, Reply reply);

// Stages a ring change. The body has the arguments of `carillon ring`, such as
// {"verb":"weight","words":["node2","200"]}.
void HandleRingStage(const RouteContext& context, HttpRequest request, Reply reply);
void HandleRingClear(const RouteContext& context, HttpRequest request, Reply reply);
// Saves a plan and returns it. {"accept_loss":true} gives up the data that cannot be copied.
void HandleRingPlan(const RouteContext& context, HttpRequest request, Reply reply);
// Commits the plan that the body {"plan":ID} names. Returns 409 if another plan has been saved
// since.
void HandleRingCommit(const RouteContext& context, HttpRequest request, Reply reply);
void HandleRingPause(const RouteContext& context, HttpRequest request, Reply reply);
void HandleRingResume(const RouteContext& context, HttpRequest request, Reply reply);
void HandleRingAbort(const RouteContext& context, HttpRequest request, Reply reply);

// Bodies of HandleRingStage and HandleRingCommit. INVALID_ARGUMENT names what is wrong.
struct StageRequest {
  std::string verb;
  std::vector<std::string> words;
};
StatusOr<StageRequest> ParseStageRequest(ByteSpan body);
StatusOr<std::string> ParseCommitOrder(ByteSpan body);

}  // namespace carillon
