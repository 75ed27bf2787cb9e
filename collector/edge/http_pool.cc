#include "collector/edge/http_pool.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include <curl/curl.h>

#include "base/check.h"
#include "net/http/curl_request.h"

namespace carillon {
namespace {

constexpr int kPollMs = 1000;

}  // namespace

// What is under way. One thread, but for Wake.
class HttpPool::Runner {
 public:
  explicit Runner(HttpPool* pool) : pool_(pool), multi_(curl_multi_init()) {
    CHECK(multi_ != nullptr);
    const long most = static_cast<long>(pool->options_.max_under_way);
    curl_multi_setopt(multi_, CURLMOPT_MAX_TOTAL_CONNECTIONS, most);
    curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, most);
  }
  ~Runner() { curl_multi_cleanup(multi_); }

  void Wake() { curl_multi_wakeup(multi_); }

  void Run() {
    while (!pool_->stopping_) {
      int running = 0;
      curl_multi_perform(multi_, &running);
      HandleEnds();
      const std::size_t room = pool_->options_.max_under_way - under_way_.size();
      for (Waiting& waiting : pool_->Take(room)) Begin(std::move(waiting));
      // Does not wait when a request has just begun.
      curl_multi_poll(multi_, nullptr, 0, kPollMs, nullptr);
    }
    while (!under_way_.empty()) End(under_way_.begin()->first, Unavailable("it stops"));
  }

 private:
  struct UnderWay {
    Waiting waiting;
    CurlClient client;
  };

  void Begin(Waiting waiting) {
    auto one = std::make_unique<UnderWay>();
    one->waiting = std::move(waiting);
    const PoolRequest& request = one->waiting.request;
    one->client.Prepare({.url = request.url,
                         .method = request.method,
                         .body = request.body.view(),
                         .headers = MakeCurlHeaders(request.headers),
                         .max_answer_bytes = pool_->options_.max_answer_bytes,
                         .connect_timeout = pool_->options_.connect_timeout,
                         .timeout = pool_->options_.timeout,
                         .patience = pool_->options_.patience,
                         .ca_file = pool_->options_.ca_file});
    CURL* const easy = one->client.handle();
    AvoidOldConnections(easy);
    under_way_.emplace(easy, std::move(one));
    curl_multi_add_handle(multi_, easy);
  }

  // A firewall that has forgotten one connection has probably forgotten the idle ones too, and each
  // would cost another timeout. So no connection is reused that has been idle since the timeout.
  void AvoidOldConnections(CURL* easy) const {
    constexpr long kDefaultMaxAgeSeconds = 118;  // libcurl's
    if (!timed_out_at_) return;
    const long age = (SystemClock().Now() - *timed_out_at_) / std::chrono::seconds(1);
    curl_easy_setopt(easy, CURLOPT_MAXAGE_CONN, std::clamp(age, 1L, kDefaultMaxAgeSeconds));
  }

  void HandleEnds() {
    int left = 0;
    while (const CURLMsg* message = curl_multi_info_read(multi_, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      CURL* easy = message->easy_handle;
      CurlResponse got = under_way_.at(easy)->client.Finish(message->data.result);
      if (got.code == CURLE_OPERATION_TIMEDOUT) timed_out_at_ = SystemClock().Now();
      if (got.code == CURLE_PEER_FAILED_VERIFICATION) {
        End(easy, Unavailable("{}: the certificate must name this host, and `ca_file` must have "
                              "its authority",
                              got.error()));
        continue;
      }
      if (got.code != CURLE_OK) {
        End(easy, Unavailable("{}", got.error()));
        continue;
      }
      End(easy, HttpAnswer{.status = static_cast<int>(got.status), .body = std::move(got.body)});
    }
  }

  void End(CURL* easy, StatusOr<HttpAnswer> answer) {
    const auto found = under_way_.find(easy);
    CHECK(found != under_way_.end());
    const std::unique_ptr<UnderWay> one = std::move(found->second);
    under_way_.erase(found);
    curl_multi_remove_handle(multi_, easy);
    one->waiting.done(std::move(answer));
  }

  HttpPool* const pool_;
  CURLM* const multi_;
  std::map<CURL*, std::unique_ptr<UnderWay>> under_way_;
  std::optional<Instant> timed_out_at_;
};

HttpPool::HttpPool(HttpPoolOptions options) : options_(std::move(options)) {
  curl_global_init(CURL_GLOBAL_DEFAULT);
  runner_ = std::make_unique<Runner>(this);
  thread_ = std::thread([this] { runner_->Run(); });
}

HttpPool::~HttpPool() {
  stopping_ = true;
  runner_->Wake();
  thread_.join();
  for (Waiting& waiting : waiting_) waiting.done(Unavailable("it stops"));
}

std::vector<HttpPool::Waiting> HttpPool::Take(std::size_t most) {
  const std::lock_guard lock(mutex_);
  std::vector<Waiting> taken;
  while (!waiting_.empty() && taken.size() < most) {
    taken.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  return taken;
}

void HttpPool::Send(PoolRequest request, Done done) {
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = waiting_.empty();
    waiting_.push_back({std::move(request), std::move(done)});
  }
  if (first) runner_->Wake();
}

}  // namespace carillon
