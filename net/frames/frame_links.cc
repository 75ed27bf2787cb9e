#include "net/frames/frame_links.h"

#include <utility>
#include <vector>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "base/process/work.h"
#include "net/frames/frame_link.h"

namespace carillon {

struct FrameLinks::Loop {
  boost::asio::io_context io{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work{io.get_executor()};
  boost::asio::steady_timer timer{io};  // of io's thread
};

FrameLinks::FrameLinks(const Options& options)
    : options_(options),
      loop_(std::make_unique<Loop>()),
      thread_(StartThread(WorkKind::kRequests, "frame-links", [this] { loop_->io.run(); })) {}

FrameLinks::~FrameLinks() {
  Stop();
}

void FrameLinks::Ask(const std::string& address, int lane, FrameKind kind, Rope body,
                     Duration timeout, FrameLink::Done done, NodeMark wanted) {
  const auto link = LinkTo(address, lane);
  if (!link.ok()) return done(link.status());
  (*link)->Ask(wanted, kind, std::move(body), SystemClock().Now(), timeout, std::move(done));
  KeepTicking();
}

StatusOr<std::shared_ptr<FrameLink>> FrameLinks::LinkTo(const std::string& address, int lane) {
  const std::lock_guard lock(mutex_);
  if (stopped_) return Unavailable("stopped");
  const std::pair key(address, lane);
  if (const auto found = links_.find(key); found != links_.end()) return found->second;
  if (links_.size() >= options_.max_links && !DropIdleLink()) {
    return ResourceExhausted("too many connections: {} connections to nodes are in use",
                             links_.size());
  }
  return links_
      .emplace(key, std::make_shared<FrameLink>(&loop_->io, address, options_.max_reply_bytes,
                                                &options_.security))
      .first->second;
}

// Requires: the lock is held. False: all are in use.
bool FrameLinks::DropIdleLink() {
  for (auto link = links_.begin(); link != links_.end(); ++link) {
    if (link->second->busy()) continue;
    link->second->Stop(Unavailable("the connection was idle"));
    links_.erase(link);
    return true;
  }
  return false;
}

// While something is under way there is a tick to come. Called after the link has become busy.
void FrameLinks::KeepTicking() {
  if (ticking_.exchange(true)) return;
  boost::asio::post(loop_->io, [this] {
    loop_->timer.expires_after(kTick);
    loop_->timer.async_wait([this](const boost::system::error_code& error) {
      if (!error) Tick();
    });
  });
}

void FrameLinks::Tick() {
  std::vector<std::shared_ptr<FrameLink>> links;
  {
    const std::lock_guard lock(mutex_);
    if (stopped_) return;
    for (const auto& [key, link] : links_) links.push_back(link);
  }
  // Before looking: who asks after the look sees it, and begins anew.
  ticking_ = false;
  const Instant now = SystemClock().Now();
  bool busy = false;
  for (const auto& link : links) {
    link->Tick(now);
    busy = busy || link->busy();
  }
  if (busy) KeepTicking();
}

void FrameLinks::Stop() {
  decltype(links_) links;
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    links.swap(links_);
  }
  for (const auto& [key, link] : links) link->Stop(Unavailable("stopped"));
  boost::asio::post(loop_->io, [this] {
    loop_->timer.cancel();
    loop_->work.reset();
  });
  if (thread_.joinable()) thread_.join();
}

std::size_t FrameLinks::size() const {
  const std::lock_guard lock(mutex_);
  return links_.size();
}

}  // namespace carillon
