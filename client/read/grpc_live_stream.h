#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>

#include "base/model/shortfall.h"
#include "client/client.h"
#include "client/transport/retrying_stream.h"

namespace carillon {

// Client::Follow. It takes entries and marks from FeedService.Follow at any node, and gets the
// chunks from their primaries. A call that continues another may repeat entries, so it remembers
// their keys.
class GrpcLiveStream final : public LiveStream {
 public:
  // All arguments but `query` outlive it.
  GrpcLiveStream(Client* client, RingView* view, const ClientOptions* options, FollowQuery query)
      : client_(client), view_(view), options_(options), query_(std::move(query)) {}

  StatusOr<std::optional<LiveItem>> Next() override;
  bool has_caught_up() const override { return has_caught_up_ && items_.empty(); }
  bool partial() const override { return partial_; }

 private:
  Rope Request() const;
  // False: the stream has ended.
  StatusOr<bool> Receive();
  Status Fetch();
  Status FindRemainders();
  Status PassExpired();
  // Whether the chunk is passed over because of `error`. If not, that is the stream's error.
  bool Passes(const Status& error);
  bool IsSeen(const std::string& key) const;
  void Remember(const std::string& key);

  Client* const client_;
  RingView* const view_;
  const ClientOptions* const options_;
  const FollowQuery query_;
  std::optional<RetryingStream> call_;
  std::string cursor_;
  std::deque<LiveItem> items_;  // received; a chunk without a value or a status is not fetched yet
  std::optional<Epoch> last_mark_;
  ExpiryWatch expiry_;
  std::optional<Epoch> last_expired_;
  // Hashes of keys. A full set replaces the earlier one.
  std::unordered_set<std::uint64_t> seen_;
  std::unordered_set<std::uint64_t> seen_earlier_;
  std::set<std::string> unreadable_;
  bool has_new_unreadable_ = false;  // since the call began
  std::uint64_t failed_reads_ = 0;   // in a row
  bool has_caught_up_ = false;
  bool partial_ = false;
};

}  // namespace carillon
