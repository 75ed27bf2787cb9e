#include "client/routing/put_window.h"

#include <algorithm>

namespace carillon {

bool PutWindow::Lane::HasRoomFor(Ticket ticket) const {
  std::size_t older_bytes = bytes;
  for (auto younger = under_way.upper_bound(ticket); younger != under_way.end(); ++younger) {
    older_bytes -= younger->second;
  }
  return older_bytes < kMaxBytes;
}

bool PutWindow::Add(const std::string& node, Ticket ticket, std::size_t bytes) {
  bytes = std::min(bytes, kMaxBytes / 2);
  Lane& lane = lanes_[node];
  if (!lane.HasRoomFor(ticket)) {
    lane.waiting.emplace(ticket, bytes);
    return false;
  }
  lane.under_way.emplace(ticket, bytes);
  lane.bytes += bytes;
  return true;
}

std::vector<PutWindow::Ticket> PutWindow::End(const std::string& node, Ticket ticket) {
  const auto found = lanes_.find(node);
  if (found == lanes_.end()) return {};
  Lane& lane = found->second;
  const auto ended = lane.under_way.extract(ticket);
  if (ended.empty()) return {};
  lane.bytes -= ended.mapped();
  std::vector<Ticket> admitted;
  while (!lane.waiting.empty() && lane.HasRoomFor(lane.waiting.begin()->first)) {
    const auto next = lane.under_way.insert(lane.waiting.extract(lane.waiting.begin())).position;
    lane.bytes += next->second;
    admitted.push_back(next->first);
  }
  if (lane.under_way.empty()) lanes_.erase(found);
  return admitted;
}

}  // namespace carillon
