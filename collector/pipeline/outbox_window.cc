#include "collector/pipeline/outbox_window.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

std::size_t MinusOrZero(std::size_t from, std::size_t less) {
  return from - std::min(from, less);
}

}  // namespace

// With live chunks, a lane grows until it has as many as are free. With its backlog, half as many.
std::size_t OutboxWindow::RoomOf(const Use& use, bool live) const {
  const std::size_t free = MinusOrZero(limits_.chunks, loaded_);
  const std::size_t has = use.live + use.backlog;
  const std::size_t shared = live ? MinusOrZero(free, has) / 2 : MinusOrZero(free, 2 * has) / 3;
  return std::max(shared, MinusOrZero(limits_.reserved, live ? use.live : use.backlog));
}

OutboxWindow::Seat OutboxWindow::Occupy(Lanes::iterator lane, bool live, std::size_t count) {
  (live ? lane->second.live : lane->second.backlog) += count;
  loaded_ += count;
  Seat seat;
  seat.lane_ = lane;
  seat.live_ = live;
  return seat;
}

bool OutboxWindow::IsIdle(const Use& use) {
  return use.live + use.backlog == 0 && use.parked.empty();
}

std::optional<OutboxWindow::Seat> OutboxWindow::Admit(const Lane& lane, const ParkedChunk& chunk,
                                                      std::uint64_t now) {
  const auto found = lanes_.try_emplace(lane).first;
  Use& use = found->second;
  const bool live = stale_.IsLive(chunk.epoch.value(), now);
  if ((live || use.parked.empty()) && RoomOf(use, live) > 0) return Occupy(found, live, 1);
  use.parked.Push(chunk);
  return std::nullopt;
}

void OutboxWindow::Release(const Seat& seat) {
  Use& use = seat.lane_->second;
  --(seat.live_ ? use.live : use.backlog);
  --loaded_;
  if (IsIdle(use)) lanes_.erase(seat.lane_);
}

std::optional<OutboxWindow::Seated> OutboxWindow::SeatNext(std::uint64_t now) {
  auto lane = lanes_.upper_bound(last_);
  for (std::size_t looked = 0; looked < lanes_.size(); ++looked, ++lane) {
    if (lane == lanes_.end()) lane = lanes_.begin();
    ParkedChunks& parked = lane->second.parked;
    if (parked.empty()) continue;
    // The backlog asks first. It has the smaller room, so live chunks still find theirs.
    const bool live = RoomOf(lane->second, false) == 0;
    if (live && !stale_.IsLive(parked.latest_of_last_block().value(), now)) continue;
    const std::size_t room = RoomOf(lane->second, live);
    if (room == 0) continue;
    last_ = lane->first;
    ParkedChunks::Chunks chunks =
        live ? parked.TakeFromLastBlock(room) : parked.TakeFromFirstBlock(room);
    const Seat seat = Occupy(lane, live, chunks.size());
    return Seated{.seat = seat, .chunks = std::move(chunks)};
  }
  return std::nullopt;
}

std::optional<OutboxWindow::Seated> OutboxWindow::SeatBlockUpTo(std::uint64_t number) {
  for (auto lane = lanes_.begin(); lane != lanes_.end(); ++lane) {
    ParkedChunks::Chunks chunks = lane->second.parked.TakeBlockUpTo(number);
    if (chunks.empty()) continue;
    const Seat seat = Occupy(lane, false, chunks.size());
    return Seated{.seat = seat, .chunks = std::move(chunks)};
  }
  return std::nullopt;
}

void OutboxWindow::RemoveIf(const std::function<bool(const Lane&, const ParkedChunk&)>& removes) {
  for (auto& lane : lanes_) {
    lane.second.parked.RemoveIf(
        [&](const ParkedChunk& chunk) { return removes(lane.first, chunk); });
  }
  std::erase_if(lanes_, [](const auto& lane) { return IsIdle(lane.second); });
}

void OutboxWindow::ForEachLane(
    const std::function<void(const Lane&, const ParkedChunks&)>& visit) const {
  for (const auto& [lane, use] : lanes_) visit(lane, use.parked);
}

}  // namespace carillon
