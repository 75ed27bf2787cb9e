#include "server/shell/state_change.h"

#include <future>
#include <memory>

#include "server/shell/node_loop.h"

namespace carillon {

bool AwaitStateChange(NodeLoop* node, const Clock& clock, const StateMaker& change) {
  constexpr Duration kTimeout = std::chrono::seconds(2);
  if (!change(*node->state()).ok()) return true;
  const auto answer = std::make_shared<std::promise<StatusCode>>();
  std::future<StatusCode> future = answer->get_future();
  const RequestId request = node->NewRequest();
  node->Ask(
      request,
      RingChangeInput{
          .request = request, .expected = {}, .change = change, .deadline = clock.Now() + kTimeout},
      [answer](const Answer& done) { answer->set_value(done.status.code()); });
  if (future.wait_for(kTimeout) != std::future_status::ready) return false;
  const StatusCode code = future.get();
  return code == StatusCode::kOk || code == StatusCode::kAlreadyExists;
}

}  // namespace carillon
