#pragma once

#include "server/http/router.h"

// The ring, and its changes, with the JSON of `carillon --format json ring ...`. All that changes
// it answers {"version":N}.
namespace carillon {

inline constexpr std::size_t kMaxRingBodyBytes = 16 * 1024;

void HandleRing(const RouteContext& context, HttpRequest request, Reply reply);
// `count`: how many versions, 20 unless told.
void HandleRingHistory(const RouteContext& context, HttpRequest request, Reply reply);

// {"verb":"weight","words":["node2","200"]}: as behind `carillon ring`.
void HandleRingStage(const RouteContext& context, HttpRequest request, Reply reply);
void HandleRingClear(const RouteContext& context, HttpRequest request, Reply reply);
// {"accept_loss":true} gives up what cannot be copied any more. Answers the plan, and saves it.
void HandleRingPlan(const RouteContext& context, HttpRequest request, Reply reply);
// {"plan":ID}: 409 if another is saved by now.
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
