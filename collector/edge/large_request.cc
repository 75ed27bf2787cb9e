#include "collector/edge/large_request.h"

#include <memory>
#include <mutex>
#include <utility>

#include "collector/pipeline/request_check.h"

namespace carillon {
namespace {

constexpr std::size_t kNumbersBytes = 64;  // of an event: its time, and the lengths of its texts

std::size_t PreparedBytesOf(const PreparedEvent& event) {
  return kNumbersBytes + event.bucket.size() + event.type.size() + event.subtype.size() +
         event.id.size() + event.json.size();
}

// Where the part ends that begins at `begin`.
std::size_t EndOfPart(const std::vector<PreparedEvent>& events, std::size_t begin) {
  std::size_t bytes = 0;
  std::size_t end = begin;
  while (end < events.size() && end - begin < kMaxRequestEvents) {
    bytes += PreparedBytesOf(events[end]);
    if (bytes > kMaxPartBytes && end > begin) break;
    ++end;
  }
  return end;
}

// The answers of parts, which come from any thread.
class Parts {
 public:
  explicit Parts(std::function<void(Status)> done) : done_(std::move(done)) {}

  void Begin() {
    const std::lock_guard lock(mutex_);
    ++open_;
  }
  void End(const Status& status) {
    {
      const std::lock_guard lock(mutex_);
      if (status_.ok()) status_ = status;
      if (--open_ > 0) return;
    }
    done_(status_);
  }
  bool failed() {
    const std::lock_guard lock(mutex_);
    return !status_.ok();
  }

 private:
  const std::function<void(Status)> done_;
  std::mutex mutex_;
  Status status_;
  std::size_t open_ = 1;  // whoever begins them counts as one
};

}  // namespace

void KeepInParts(Intake* intake, const IntakeRequest& request, std::function<void(Status)> done) {
  const std::vector<PreparedEvent>& events = request.events;
  std::size_t end = EndOfPart(events, 0);
  if (end == events.size()) return intake->Keep(request, std::move(done));
  const auto parts = std::make_shared<Parts>(std::move(done));
  IntakeRequest part{.tenant = request.tenant,
                     .received_us = request.received_us,
                     .deduplicate_seconds = request.deduplicate_seconds,
                     .ack = request.ack};
  for (std::size_t begin = 0; begin < events.size() && !parts->failed(); begin = end) {
    end = EndOfPart(events, begin);
    part.events.assign(events.begin() + static_cast<std::ptrdiff_t>(begin),
                       events.begin() + static_cast<std::ptrdiff_t>(end));
    parts->Begin();
    intake->Keep(part, [parts](const Status& status) { parts->End(status); });
  }
  parts->End(OkStatus());
}

}  // namespace carillon
