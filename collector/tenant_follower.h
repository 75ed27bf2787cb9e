#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/process/mailbox_thread.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "collector/tenant/kept_tenants.h"
#include "ring/state/tenant_section.h"
#include "storage/file_system.h"

namespace carillon {

// Follows the tenants of the ring, and keeps the last ones in the spool's directory, so that a
// collector that starts while the ring is away knows them.
//
// The endpoints are asked in turn, one every kInterval, so that one that is cut off from the others
// and has old news does not hide new ones; when one does not answer, the next is asked at once.
// What is older than what is known changes nothing. Another cluster's tenants are taken only when
// the known one has not been heard for kPatience.
//
// Threads: one of its own, which calls `hear`; the rest: any. Its end waits for the question that
// is under way.
class TenantFollower {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  static constexpr Duration kPatience = std::chrono::seconds(10);
  // As ClusterAdmin::Tenants, of one endpoint.
  using Ask = std::function<StatusOr<std::optional<RingTenants>>(const RingTenants& known,
                                                                 const std::string& status)>;

  struct Options {
    std::vector<Ask> asks;                         // one an endpoint
    std::function<void(const RingTenants&)> hear;  // takes tenants that are new
    FileSystem* files = MachineFileSystem();
    std::string directory;  // of the spool; exists
    const Clock* clock = &SystemClock();
  };

  explicit TenantFollower(Options options);

  // Hears what was kept, if there is anything. Damage is logged, and as if there were nothing.
  void HearKept();

  // Begins to ask. Waits for the first answer, at most for `patience`. If tenants were kept, only
  // the cluster's time is missing: it waits for one attempt, and at most for kInterval.
  void Start(Duration patience);

  // Asks the next endpoint, and those behind it until one answers. Whether one did. What Start's
  // thread does; tests call it themselves.
  bool Poll();

  // What the next questions tell of this collector.
  void SetStatus(std::string status);

  // Stops asking, and sends `status` at once. It waits for no cluster that was unreachable.
  void SayGoodbye(std::string status);

  // Since an endpoint answered; nullopt: none has.
  std::optional<Duration> SinceHeard() const;
  // Why the last question had no answer; OK: it had one, or there was none yet.
  Status trouble() const;
  // Of the tenants that are known.
  std::string cluster() const;
  std::uint64_t version() const;

 private:
  bool IsNews(const RingTenants& tenants, Instant now);
  void Take(RingTenants tenants);
  void Keep();

  const Options options_;
  std::size_t next_ = 0;         // of options_.asks
  bool kept_ = true;             // the file has what is known
  bool told_ = false;            // the log knows that nobody answers
  std::string strange_cluster_;  // that the log has been told of
  mutable std::mutex mutex_;     // guards the rest
  std::condition_variable first_heard_;
  RingTenants known_;
  std::string status_;
  Status trouble_;
  std::optional<Instant> heard_;        // an endpoint's answer
  std::optional<Instant> heard_known_;  // an answer of known_.cluster
  MailboxThread<> thread_;              // last: it uses all of the above
};

}  // namespace carillon
