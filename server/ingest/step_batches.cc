#include "server/ingest/step_batches.h"

#include <memory>
#include <utility>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "base/process/flush_scope.h"
#include "base/process/work.h"

namespace carillon {

void StepBatches::RunSoon(Step step) {
  if (Add(&soon_, std::move(step))) boost::asio::post(*pool_, [this] { Run(&soon_); });
}

void StepBatches::RunAtTick(Step step) {
  if (!Add(&at_tick_, std::move(step))) return;
  const Duration wait = tick_ - SystemClock().WallNow().time_since_epoch() % tick_;
  const auto timer = std::make_shared<boost::asio::steady_timer>(*pool_, wait);
  timer->async_wait(
      [this, timer](const boost::system::error_code& /*never cancelled*/) { Run(&at_tick_); });
}

bool StepBatches::Add(std::vector<Step>* batch, Step step) {
  const std::lock_guard lock(mutex_);
  batch->push_back(std::move(step));
  return batch->size() == 1;
}

void StepBatches::Run(std::vector<Step>* batch) {
  ClassifyThread(WorkKind::kWrites, "ingest");
  std::vector<Step> steps;
  {
    const std::lock_guard lock(mutex_);
    steps.swap(*batch);
  }
  const FlushScope together;
  for (const Step& step : steps) step();
  last_step_();
}

}  // namespace carillon
