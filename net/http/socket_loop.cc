#include "net/http/socket_loop.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/process/work.h"

namespace carillon {
namespace {

constexpr auto kSweepPeriod = std::chrono::milliseconds(250);
constexpr std::size_t kMaxEvents = 256;  // of one epoll_wait

}  // namespace

SocketLoop::SocketLoop()
    : poster_(std::make_shared<LoopPoster>()),
      read_buffer_(kReadBytes),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)) {
  CHECK(epoll_ >= 0);
  epoll_event event{.events = EPOLLIN, .data = {.ptr = nullptr}};
  CHECK(::epoll_ctl(epoll_, EPOLL_CTL_ADD, poster_->descriptor(), &event) == 0);
}

SocketLoop::~SocketLoop() {
  Stop();
  ::close(epoll_);
}

void SocketLoop::Add(std::shared_ptr<LoopMember> member) {
  LoopMember* key = member.get();
  members_.emplace(key, Kept{.member = std::move(member)});
}

void SocketLoop::Remove(LoopMember* member) {
  const auto found = members_.find(member);
  if (found == members_.end()) return;
  Unwatch(member);
  removed_.push_back(std::move(found->second.member));
  members_.erase(found);
}

void SocketLoop::Watch(LoopMember* member, int descriptor, bool readable, bool writable) {
  epoll_event event{.events = 0, .data = {.ptr = member}};
  if (readable) event.events |= EPOLLIN;
  if (writable) event.events |= EPOLLOUT;
  const bool is_new = std::exchange(members_.at(member).watched, descriptor) < 0;
  CHECK(::epoll_ctl(epoll_, is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, descriptor, &event) == 0);
}

void SocketLoop::Unwatch(LoopMember* member) {
  const auto found = members_.find(member);
  if (found == members_.end() || found->second.watched < 0) return;
  const int descriptor = std::exchange(found->second.watched, -1);
  CHECK(::epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr) == 0);
}

bool SocketLoop::MayLog() {
  constexpr auto kBetween = std::chrono::seconds(1);
  const Instant now = SystemClock().Now();
  if (logged_ != Instant() && now - logged_ < kBetween) return false;
  logged_ = now;
  return true;
}

void SocketLoop::Start() {
  thread_ = StartThread(WorkKind::kRequests, "http", [this] { Run(); });
}

// Waits for sockets until then, but not while there is work that was deferred.
void SocketLoop::HandleReady(Instant until) {
  std::array<epoll_event, kMaxEvents> events;
  const auto wait = std::chrono::ceil<std::chrono::milliseconds>(until - SystemClock().Now());
  const auto patience = deferred_.empty() ? std::max<std::int64_t>(wait.count(), 0) : 0;
  const int ready = ::epoll_wait(epoll_, events.data(), kMaxEvents, static_cast<int>(patience));
  for (int i = 0; i < ready; ++i) {
    const std::uint32_t what = events[i].events;
    if (events[i].data.ptr == nullptr) {
      poster_->HandleWake();
      continue;
    }
    const bool failed = (what & (EPOLLERR | EPOLLHUP)) != 0;
    static_cast<LoopMember*>(events[i].data.ptr)
        ->OnReady(failed || (what & EPOLLIN) != 0, failed || (what & EPOLLOUT) != 0);
  }
}

void SocketLoop::Run() {
  Instant sweep = SystemClock().Now() + kSweepPeriod;
  Instant next = sweep;  // work that waits
  while (!stopping_) {
    HandleReady(std::min(sweep, next));
    const Instant now = SystemClock().Now();
    next = poster_->TakeDue(now, &due_);
    for (const auto& work : due_) work();
    due_.clear();
    if (!deferred_.empty()) {
      const auto work = std::move(deferred_.front());
      deferred_.pop_front();
      work();
    }
    removed_.clear();
    if (now < sweep) continue;
    Sweep(now);
    sweep = now + kSweepPeriod;
  }
}

std::vector<std::shared_ptr<LoopMember>> SocketLoop::Members() const {
  std::vector<std::shared_ptr<LoopMember>> members;
  members.reserve(members_.size());
  for (const auto& [key, kept] : members_) members.push_back(kept.member);
  return members;
}

void SocketLoop::Sweep(Instant now) {
  for (const auto& member : Members()) member->Tick(now);
}

void SocketLoop::Drain() {
  Post([this] {
    for (const auto& member : Members()) member->Drain();
  });
}

void SocketLoop::Stop() {
  if (thread_.joinable()) {
    Post([this] {
      for (const auto& member : Members()) member->Close();
      stopping_ = true;
    });
    thread_.join();
  }
  poster_->Close();
  deferred_.clear();
  removed_.clear();
}

}  // namespace carillon
