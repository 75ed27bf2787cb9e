#include "server/node/write/outages.h"

namespace carillon {

void Outages::Trim(std::uint64_t now, std::uint64_t kept_seconds) {
  seconds_.Erase({.first = Epoch(now + 1), .limit = kEveryEpoch.limit});
  seconds_.Erase(EpochsFrom(0, Before(now, kept_seconds)));
}

std::vector<EpochRange> Outages::Listened(std::uint64_t now) const {
  EpochSet listened;
  listened.Add(EpochsFrom(0, now));
  for (const EpochRange& outage : seconds_.ranges()) listened.Erase(outage);
  return listened.ranges();
}

std::uint64_t Outages::Before(std::uint64_t now, std::uint64_t seconds) const {
  while (const auto outage = seconds_.LastIn(EpochsFrom(0, now))) {
    const std::uint64_t listened = now - outage->limit.value();
    if (listened > seconds) break;
    seconds -= listened;
    now = outage->first.value();
  }
  return now > seconds ? now - seconds : 0;
}

}  // namespace carillon
