#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/process/budget.h"
#include "feed/alerts/alert_records.h"
#include "feed/alerts/run_query.h"
#include "feed/follower.h"

namespace carillon {

// What alerts need of their node. All of it may be called from any thread.
struct AlertServices {
  RunQuery run_query;
  // Whether the user `owner` may read the bucket now.
  std::function<Status(const std::string& owner, const std::string& bucket)> may_read;
  PostAlertFunction post;
  // Limits the evaluations that run at once; the others wait without a thread. Null: no limit.
  std::shared_ptr<Budget> rounds = {};
  std::uint64_t writer = 0;  // random for each process
  std::function<void(const std::string&)> warn = [](const std::string&) {};  // in the node's log
};

// Runs one alert on the node to which the ring assigns it. At each interval it evaluates the alert,
// stores the alert's state, stores the history, and notifies. Storing the state fails if another
// node has taken over and stored a state first; this node then sends nothing. A notification is
// repeated if another node takes over before the delivery is recorded.
//
// If the state cannot be stored for another reason, as on full disks, the alert continues from
// memory. If the state cannot be read, the alert reports its own failure until a read succeeds.
class AlertSink final : public Sink {
 public:
  // `store` outlives it.
  AlertSink(BucketStore* store, Alert alert, AlertServices services);

  static FollowerSpec SpecOf(const Alert& alert);

  // Called when the alert has been deleted: ends its pending and firing rows, and sends the last
  // notification, even during a mute. Any node may call it, and only AlertServices::post needs to
  // be set. After an error, a receiver may not have been notified.
  Status Finish();

  StatusOr<std::uint64_t> Load(const Checkpoint& /*checkpoint*/) override { return 0; }
  StatusOr<Duration> Follow(const Turn& turn) override;
  std::optional<std::uint64_t> NoteIfDone(std::uint64_t /*hour*/) const override { return {}; }
  Backlog BacklogOf(const EpochSet& pending) const override;
  void Unload(const Status& why) override;

 private:
  Status ReadState();
  Status MayRead(const std::string& bucket) const;
  void CheckLateEvents(const QueryCaller& caller);
  // Stores the alert's state. Returns false if another node has stored a state first, which the
  // caller must read.
  bool StoreState(const AlertState& state);
  Status StoreHistory();
  Status Post(const std::string& url, const std::string& body);
  Status Notify(const Alert& alert);  // `alert_`, with or without its mute
  void Deliver();

  BucketStore* const store_;
  const Alert alert_;
  const AlertServices services_;
  const std::uint64_t first_round_at_;  // if no round is stored
  VersionedDocument records_;

  AlertState state_;
  bool was_read_ = false;    // `state_` continues a stored one, or there was none
  bool is_current_ = false;  // no other node is known to have stored one since
  bool is_stored_ = true;
  std::uint64_t next_second_ = 0;  // of the next record; 0: it is the first
  int conflicts_ = 0;              // in a row, for that second
  std::string store_trouble_;
  std::string late_warning_;  // the last MissedEventsWarning
  Instant late_check_at_;
  struct SlowFailure {
    Instant until;  // no request goes to the receiver before then
    Status status;
  };
  std::map<std::string, SlowFailure> slow_failures_;  // by URL
};

}  // namespace carillon
