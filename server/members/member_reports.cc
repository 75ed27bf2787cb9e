#include "server/members/member_reports.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <optional>
#include <utility>

#include <fmt/ranges.h>
#include <simdjson.h>

#include "base/loopback.h"
#include "base/text/json_writer.h"
#include "net/frames/call.h"
#include "ring/report/ring_json.h"
#include "ring/report/ring_summary.h"
#include "server/members/activity_report.h"
#include "server/members/problem_reports.h"
#include "server/members/writer_reports.h"
#include "server/node/node.h"
#include "server/node/node_view.h"
#include "server/shell/core_problems.h"

namespace carillon {
namespace {

constexpr auto kPartitionsKept = std::chrono::seconds(5);
// Somebody looks at a page: a member that hangs does not hold up the others.
constexpr auto kAnswerWithin = std::chrono::seconds(1);
constexpr Duration kProblemsWithin = std::chrono::seconds(2);
constexpr Duration kAwaitWithin = std::chrono::seconds(2);
// Every member may ask every other: in a larger cluster each does so less often.
constexpr auto kAskEveryPerMember = std::chrono::milliseconds(100);
constexpr std::size_t kMaxReplyBytes = std::size_t{8} << 20;
constexpr std::size_t kMaxCollectorsBytes = std::size_t{1} << 20;
constexpr int kLane = 0;

// The answers of all members, until the last one is there.
struct Gathering {
  MemberReports::Reports reports;
  std::atomic<std::size_t> open = 0;  // answers that are to come
  std::function<void(const MemberReports::Reports&)> done;

  void Take(std::size_t member, StatusOr<std::string> report) {
    reports[member] = std::move(report);
    Close();
  }
  void Close() {
    if (--open == 0) done(reports);
  }
};

// Empty: the member has no HTTP port, or its version does not report one.
std::string HttpAddressInReport(const std::string& report) {
  simdjson::dom::parser parser;
  std::string_view address;
  const bool is_there = parser.parse(report)["http_address"].get(address) == simdjson::SUCCESS;
  return is_there ? std::string(address) : "";
}

StatusOr<std::string> BucketBytesJson(const StoreSizes* sizes) {
  if (sizes == nullptr) return Unavailable("the node cannot measure its disks");
  std::map<std::string, std::uint64_t> sums;
  for (const PartitionSize& one : sizes->partitions) {
    for (const auto& [bucket, bytes] : one.bucket_bytes) sums[bucket] += bytes;
  }
  JsonWriter json;
  json.BeginObject();
  for (const auto& [bucket, bytes] : sums) json.Field(bucket, bytes);
  return json.EndObject().Take();
}

}  // namespace

MemberReports::MemberReports(ServerCore* core, std::vector<std::string> directories,
                             FrameSecurity security)
    : core_(core),
      directories_(std::move(directories)),
      partitions_([this] { return MeasurePartitions(); }, kPartitionsKept),
      damage_(std::make_shared<DamageSurvey>(&core->store())),
      links_({.max_reply_bytes = kMaxReplyBytes, .security = std::move(security)}) {
  core->AddProblemSource([core, damage = damage_](const std::string& name) {
    return ProblemsOfDamage(*core->node()->state(), name, damage->Poll());
  });
}

void MemberReports::SetHttpAddress(std::string address) {
  const std::lock_guard lock(mutex_);
  http_address_ = std::move(address);
}

void MemberReports::AskHttpAddresses(std::function<void(const HttpAddresses&)> done) {
  const SharedState state = core_->node()->state();
  const Instant now = SystemClock().Now();
  std::unique_lock lock(mutex_);
  const HttpAddresses known = http_addresses_;
  const bool is_fresh = now - http_addresses_at_ < kAddressesKept;
  lock.unlock();
  const bool knows_all = std::ranges::all_of(
      state->members, [&](const Member& member) { return known.contains(member.node); });
  if (knows_all && is_fresh) return done(known);
  AskAll(state, kNode, [this, state, known, now, done = std::move(done)](const Reports& reports) {
    HttpAddresses addresses;
    for (std::size_t i = 0; i < reports.size(); ++i) {
      const NodeId& node = state->members[i].node;
      if (reports[i].ok()) {
        addresses[node] = HttpAddressInReport(*reports[i]);
      } else if (const auto last = known.find(node); last != known.end()) {
        addresses.insert(*last);
      }
    }
    std::unique_lock relock(mutex_);
    http_addresses_ = addresses;
    http_addresses_at_ = now;
    relock.unlock();
    done(addresses);
  });
}

// Of one that listens everywhere, the host at which other nodes reach it.
std::string MemberReports::HttpAddress(const Member& self) {
  const std::lock_guard lock(mutex_);
  if (!IsWildcard(http_address_)) return http_address_;
  return self.address.substr(0, self.address.rfind(':')) +
         http_address_.substr(http_address_.rfind(':'));
}

std::string MemberReports::NodeJson() {
  const SharedState state = core_->node()->state();
  const Member* self = state->FindMember(core_->self());
  const StoreStats stats = core_->store().stats();
  const FileSystemsSpace space = SpaceUnder(directories_);
  const Instant now = SystemClock().Now();
  const std::optional<double> cpu = cpu_.PerSecond(CpuSecondsUsed(), now);
  std::optional<std::uint64_t> complete;
  for (const auto& [dc, mark] : core_->node()->WatermarksOf(kDefaultBucket)) {
    complete = std::min(complete.value_or(mark.value()), mark.value());
  }
  JsonWriter json;
  json.BeginObject().Field("name", self == nullptr ? "" : self->name);
  json.Field("http_address", self == nullptr ? "" : HttpAddress(*self)).Key("cpu_percent");
  cpu ? json.Decimal(100 * *cpu) : json.Null();
  json.Field("memory_bytes", ResidentBytes()).Field("stored_bytes", stats.segment_bytes);
  json.Field("reserved_bytes", stats.reserved_bytes);
  const auto add_rate = [&](const char* name, std::optional<double> rate) {
    rate ? json.Key(name).Decimal(*rate) : json.Key(name).Null();
  };
  add_rate("bytes_out_per_second", to_clients_.PerSecond(core_->metrics()->value_bytes_out(), now));
  add_rate("peer_bytes_per_second", between_nodes_.PerSecond(core_->metrics()->peer_bytes(), now));
  json.Field("disk_free_bytes", space.free_bytes).Field("disk_bytes", space.bytes);
  json.Key("disk_full").Bool(stats.disk_full).Key("disk_failed").Bool(stats.failed);
  json.Field("damaged", stats.records_quarantined).Key("lag_seconds");
  if (complete) {
    const std::chrono::duration<double> time = core_->clock().WallNow().time_since_epoch();
    json.Decimal(std::max(0.0, time.count() - 1 - static_cast<double>(*complete)));
  } else {
    json.Null();
  }
  WriteReportedProblems(core_->OwnProblems(), &json);
  WriteSeenProblems(core_->View(), &json);
  return json.EndObject().Take();
}

std::string MemberReports::TransfersJson() {
  const ClusterView view = core_->View();
  MemberTransfers member;
  member.pulls = {.name = {},
                  .error = {},
                  .pulls = view.pulls,
                  .waiting = view.pulls_waiting,
                  .foreign = view.foreign.size()};
  std::uint64_t pulled = core_->node()->counters().sync_bytes;
  for (const PullView& pull : view.pulls) pulled += pull.bytes;
  member.bytes_per_second = pulled_.PerSecond(static_cast<double>(pulled), SystemClock().Now());
  if (view.state->IsMoving()) {  // measuring costs a scan of the index
    if (const auto sizes = partitions_.Recent()) {
      for (const PartitionSize& one : sizes->partitions) {
        member.bytes[one.partition] = PartitionBytes::Of(*view.state, one.bucket_bytes);
      }
      member.bytes_known = true;
    }
  }
  return EncodeTransfers(member);
}

std::shared_ptr<const StoreSizes> MemberReports::MeasurePartitions() const {
  auto sizes = core_->store().Measure();
  return sizes.ok() ? std::make_shared<StoreSizes>(*std::move(sizes)) : nullptr;
}

MemberReports::Reports MemberReports::AwaitReports(std::string_view subject) {
  const auto promise = std::make_shared<std::promise<Reports>>();
  std::future<Reports> answered = promise->get_future();
  AskWithin(*core_->node()->state(), subject, kAwaitWithin,
            [promise](const Reports& reports) { promise->set_value(reports); });
  // The reports of the others come when the time for a hanging node is over.
  constexpr Duration kMargin = std::chrono::milliseconds(200);
  return answered.wait_for(kAwaitWithin + kMargin) == std::future_status::ready ? answered.get()
                                                                                : Reports();
}

std::optional<std::map<std::string, std::uint64_t>> MemberReports::AwaitBucketBytes() {
  const Reports reports = AwaitReports(kBuckets);
  if (reports.empty()) return std::nullopt;
  std::map<std::string, std::uint64_t> sums;
  simdjson::dom::parser parser;
  for (const StatusOr<std::string>& report : reports) {
    simdjson::dom::object buckets;
    if (!report.ok() || parser.parse(*report).get(buckets) != simdjson::SUCCESS)
      return std::nullopt;
    for (const auto [bucket, value] : buckets) {
      std::uint64_t bytes = 0;
      if (value.get(bytes) == simdjson::SUCCESS) sums[std::string(bucket)] += bytes;
    }
  }
  return sums;
}

void MemberReports::Describe(std::string_view subject, Done done) {
  if (subject == kNode) return done(NodeJson());
  if (subject == kActivity) {
    const Member* self = core_->node()->state()->FindMember(core_->self());
    return done(ActivityJson(core_, self == nullptr ? "" : self->name, directories_));
  }
  if (subject == kTransfers) return done(TransfersJson());
  if (subject == kBuckets) {
    return partitions_.Ask([done](const auto& sizes) { done(BucketBytesJson(sizes.get())); });
  }
  if (subject == kCollectors) {
    return done(collectors_.Encode(SystemClock().Now(), kMaxCollectorsBytes));
  }
  if (subject.starts_with(kWriters)) {
    const std::string bucket(subject.substr(kWriters.size()));
    std::vector<WriterStatus> writers;
    core_->node()->Look([&](const Node& node) { writers = node.watermarks().WritersOf(bucket); });
    return done(EncodeWriters(std::move(writers), kMaxReplyBytes));
  }
  done(Unimplemented("unknown report '{}'", subject));
}

void MemberReports::AskAll(const SharedState& state, std::string_view subject,
                           std::function<void(const Reports&)> done) {
  AskWithin(*state, subject, kAnswerWithin, std::move(done));
}

void MemberReports::AskWithin(const ClusterState& state, std::string_view subject, Duration timeout,
                              std::function<void(const Reports&)> done) {
  const auto gathering = std::make_shared<Gathering>();
  gathering->reports.resize(state.members.size(), Unavailable("not asked"));
  gathering->open = state.members.size() + 1;  // and this function
  gathering->done = std::move(done);
  const ClusterView view = core_->View();
  const auto is_away = [&view](const NodeId& node) {
    const auto index = view.state->IndexOf(node);
    if (!index) return false;
    const Health health = view.HealthOf(*index).health;
    return health == Health::kDead || health == Health::kLeft;
  };
  const Rope call = EncodeCall(CallMethod::kDescribeMember, Rope(Bytes(subject)));
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    const Member& member = state.members[i];
    if (member.node == core_->self()) {
      Describe(subject, [gathering, i](StatusOr<std::string> report) {
        gathering->Take(i, std::move(report));
      });
      continue;
    }
    if (is_away(member.node)) {
      gathering->Take(i, Unavailable("it is unreachable"));
      continue;
    }
    links_.Ask(
        member.address, kLane, FrameKind::kCall, call, timeout,
        [gathering, i](const StatusOr<SharedBytes>& reply) {
          if (!reply.ok()) return gathering->Take(i, reply.status());
          gathering->Take(i, std::string(reply->view()));
        },
        MarkOf(member.node));
  }
  gathering->Close();
}

void MemberReports::MergeCollectors(std::function<void()> done) {
  const Instant asked = SystemClock().Now();
  AskAll(core_->node()->state(), kCollectors,
         [this, asked, done = std::move(done)](const Reports& reports) {
           for (const StatusOr<std::string>& lines : reports) {
             if (lines.ok()) collectors_.Merge(*lines, asked);
           }
           collectors_.HandleExchanged(asked);
           if (done) done();
         });
}

void MemberReports::AddCollectors(const ClusterState& state, Reports* reports) {
  const auto self = state.IndexOf(core_->self());
  if (!self || !(*reports)[*self].ok()) return;
  std::string& json = *(*reports)[*self];
  json.insert(json.rfind('}'), ",\"collectors\":" + collectors_.Json(SystemClock().Now()));
}

ClusterProblems MemberReports::WithOwnProblems(ClusterProblems of_others) {
  // Every node knows all collectors, so this advice is not in the nodes' reports.
  for (ClusterProblem& advice : collectors_.Advice(SystemClock().Now())) {
    of_others.push_back(std::move(advice));
  }
  const std::uint64_t now = WallSeconds(core_->clock().WallNow());
  for (ClusterProblem& advice : ProblemsOfBucketLosses(*core_->node()->state(), now)) {
    of_others.push_back(std::move(advice));
  }
  for (ClusterProblem& own : core_->OwnProblems()) {
    own.text = AsUtf8(own.text);  // it may quote a hook's response, and protobuf takes only UTF-8
    own.next = AsUtf8(own.next);
    of_others.push_back(std::move(own));
  }
  std::ranges::stable_sort(of_others, {}, &ClusterProblem::node);  // the same order on every node
  return ProblemsOf(core_->View(), of_others);
}

void MemberReports::AskProblems(std::optional<Instant> deadline,
                                std::function<void(const ClusterProblems&)> done) {
  const ClusterView view = core_->View();
  const Duration timeout =
      deadline ? std::min(kProblemsWithin, (*deadline - SystemClock().Now()) / 2) : kProblemsWithin;
  AskWithin(*view.state, kNode, timeout,
            [this, view, done = std::move(done)](const Reports& reports) {
              ClusterProblems of_others = ProblemsInReports(view, reports);
              std::unique_lock lock(mutex_);
              heard_.problems = of_others;
              heard_.at = SystemClock().Now();
              lock.unlock();
              if (done) done(WithOwnProblems(std::move(of_others)));
            });
}

ClusterProblems MemberReports::KnownProblems() {
  const Instant now = SystemClock().Now();
  const Duration every = kAskEveryPerMember * std::ssize(core_->node()->state()->members);
  std::unique_lock lock(mutex_);
  ClusterProblems of_others = now - heard_.at < kReportsKept ? heard_.problems : ClusterProblems();
  const bool is_due = now - heard_.asked_at >= every;
  if (is_due) heard_.asked_at = now;
  lock.unlock();
  if (is_due) AskProblems(std::nullopt, nullptr);
  return WithOwnProblems(std::move(of_others));
}

void MemberReports::AskIsUsed(std::function<void(const Status&)> done) {
  constexpr Duration kUseWithin = std::chrono::milliseconds(500);  // a probe often waits only 1 s
  std::unique_lock lock(mutex_);
  if (is_used_ || SystemClock().Now() - started_ >= kMaxUnused) {
    lock.unlock();
    return done(OkStatus());
  }
  awaiting_use_.push_back(std::move(done));
  if (awaiting_use_.size() > 1) return;
  lock.unlock();
  const ClusterView view = core_->View();
  AskWithin(*view.state, kNode, kUseWithin,
            [this, view](const Reports& reports) { HandleUse(view, reports); });
}

void MemberReports::HandleUse(const ClusterView& view, const Reports& reports) {
  std::set<NodeId> heard;
  core_->node()->Look([&heard](const Node& node) { heard = RunningMembersOf(node); });
  const std::vector<std::string> names = NodesThatAvoidViewer(view, heard, reports);
  const Status status = names.empty()
                            ? OkStatus()
                            : Unavailable("{} has started, and is not yet used by {}",
                                          NameOf(*view.state, view.viewer), fmt::join(names, ", "));
  std::unique_lock lock(mutex_);
  is_used_ = status.ok();
  const auto waiting = std::exchange(awaiting_use_, {});
  lock.unlock();
  for (const auto& done : waiting) done(status);
}

void MemberReports::Stop() {
  links_.Stop();
  damage_->Stop();
  partitions_.Stop();
}

std::vector<MemberTransfers> TransfersOf(const ClusterState& state,
                                         const MemberReports::Reports& reports) {
  std::vector<MemberTransfers> members;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    auto report = reports[i].ok() ? DecodeTransfers(*reports[i]) : reports[i].status();
    MemberTransfers& member = members.emplace_back();
    if (report.ok()) {
      member = *std::move(report);
    } else {
      member.pulls.error = Message(report.status());
    }
    member.pulls.name = state.members[i].name;
  }
  AddBytesLeft(state, &members);
  return members;
}

std::string ArrayOf(const ClusterState& state, const MemberReports::Reports& reports) {
  std::string out = "[";
  for (std::size_t i = 0; i < reports.size(); ++i) {
    if (i > 0) out += ",\n";
    if (reports[i].ok()) {
      out += *reports[i];
      continue;
    }
    JsonWriter json;
    json.BeginObject().Field("name", state.members[i].name);
    out += json.Field("error", Message(reports[i].status())).EndObject().Take();
  }
  return out + "]\n";
}

}  // namespace carillon
