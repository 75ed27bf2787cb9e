#include "base/process/work.h"

#include <pthread.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <utility>

namespace carillon {
namespace {

// Linux weighs such a thread 272 against 1024, which is a fifth of their sum.
constexpr int kBulkNice = 6;

struct WorkRule {
  const char* name = "";
  bool is_bulk = false;
  int weight = 1;
};

// In the order of WorkKind.
constexpr std::array<WorkRule, kWorkKinds> kWorkRules = {{
    {.name = "requests"},
    {.name = "writes"},
    {.name = "reads"},
    {.name = "index"},
    {.name = "followers"},
    {.name = "upkeep"},
    {.name = "queries", .is_bulk = true, .weight = 3},
    {.name = "columns", .is_bulk = true, .weight = 6},  // or each query would parse these events
    {.name = "columns", .is_bulk = true},
    {.name = "lists", .is_bulk = true},
    {.name = "history", .is_bulk = true},
    {.name = "jobs", .is_bulk = true},
    {.name = "repair", .is_bulk = true},
    {.name = "index", .is_bulk = true},
    {.name = "scrub", .is_bulk = true},
}};

const WorkRule& RuleOfWork(WorkKind kind) {
  return kWorkRules[static_cast<std::size_t>(kind)];
}

Duration ReadCpuClock(clockid_t clock) {
  timespec used{};
  (void)::clock_gettime(clock, &used);  // the clock of a running thread exists
  return std::chrono::duration_cast<Duration>(std::chrono::seconds(used.tv_sec) +
                                              std::chrono::nanoseconds(used.tv_nsec));
}

CpuDemand CpuDemandOfThread(pid_t thread) {
  std::int64_t ran_ns = 0;
  std::int64_t waited_ns = 0;
  std::ifstream("/proc/self/task/" + std::to_string(thread) + "/schedstat") >> ran_ns >> waited_ns;
  return {.ran = std::chrono::duration_cast<Duration>(std::chrono::nanoseconds(ran_ns)),
          .waited = std::chrono::duration_cast<Duration>(std::chrono::nanoseconds(waited_ns))};
}

// The running threads that have a kind, and the CPU time of each kind.
class WorkLedger {
 public:
  // Never destroyed, because a thread may end after main.
  static WorkLedger& OfProcess() {
    static auto* const ledger = new WorkLedger();
    return *ledger;
  }

  // These two apply to the calling thread.
  void Enter(WorkKind kind) {
    const std::lock_guard lock(mutex_);
    const auto [entry, is_new] = threads_.try_emplace(::gettid());
    if (is_new) {
      (void)::pthread_getcpuclockid(::pthread_self(), &entry->second.clock);  // it is running
    } else {
      Book(&entry->second);
    }
    entry->second.kind = kind;
  }
  void Leave() {
    const std::lock_guard lock(mutex_);
    if (auto entry = threads_.extract(::gettid())) Book(&entry.mapped());
  }

  std::map<pid_t, WorkKind> Threads() {
    const std::lock_guard lock(mutex_);
    std::map<pid_t, WorkKind> kinds;
    for (const auto& [id, thread] : threads_) kinds[id] = thread.kind;
    return kinds;
  }

  // `index`: the CPU time of RocksDB's threads without a kind. Requests get all remaining time.
  std::map<WorkKind, Duration> Totals(Duration index) {
    const std::lock_guard lock(mutex_);
    Duration rest = ReadCpuClock(CLOCK_PROCESS_CPUTIME_ID);
    for (auto& [id, thread] : threads_) Book(&thread);
    used_[WorkKind::kIndex] = std::max(used_[WorkKind::kIndex], index);
    for (const auto& [kind, time] : used_) rest -= time;
    used_[WorkKind::kRequests] += std::max(rest, Duration::zero());
    return used_;
  }

 private:
  struct Thread {
    WorkKind kind = WorkKind::kRequests;
    clockid_t clock = 0;
    Duration booked{};
  };
  void Book(Thread* thread) {
    const Duration now = std::max(thread->booked, ReadCpuClock(thread->clock));
    used_[thread->kind] += now - std::exchange(thread->booked, now);
  }

  std::mutex mutex_;
  std::map<pid_t, Thread> threads_;
  std::map<WorkKind, Duration> used_;
};

struct ThreadWork {
  ~ThreadWork() {
    if (is_classified) WorkLedger::OfProcess().Leave();
  }
  WorkKind kind = WorkKind::kRequests;
  bool is_classified = false;
};
thread_local ThreadWork own_work;

// RocksDB starts and names its own threads, which last as long as the process.
Duration CpuTimeOfIndex() {
  const std::map<pid_t, WorkKind> known = WorkLedger::OfProcess().Threads();
  Duration time{};
  std::error_code error;
  for (std::filesystem::directory_iterator task("/proc/self/task", error), end;
       !error && task != end; task.increment(error)) {
    const auto id = static_cast<pid_t>(std::strtol(task->path().filename().c_str(), nullptr, 10));
    if (known.contains(id)) continue;
    std::string name;
    std::ifstream(task->path() / "comm") >> name;
    if (name.starts_with("rocksdb:")) time += CpuDemandOfThread(id).ran;
  }
  return time;
}

}  // namespace

bool IsBulk(WorkKind kind) {
  return RuleOfWork(kind).is_bulk;
}

int WeightOf(WorkKind kind) {
  return RuleOfWork(kind).weight;
}

void ClassifyThread(WorkKind kind, const char* name) {
  if (own_work.is_classified && own_work.kind == kind) return;
  own_work.kind = kind;
  WorkLedger::OfProcess().Enter(kind);
  if (std::exchange(own_work.is_classified, true)) return;
  (void)::pthread_setname_np(::pthread_self(), name);  // only for people
  if (!IsBulk(kind)) return;
  // Linux applies both calls to one thread. The second fails only if the priority is lower already.
  const int of_main_thread = ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid()));
  (void)::setpriority(PRIO_PROCESS, 0, of_main_thread + kBulkNice);
}

std::thread StartThread(WorkKind kind, const char* name, std::function<void()> work) {
  return std::thread([kind, name, work = std::move(work)] {
    ClassifyThread(kind, name);
    work();
  });
}

WorkKind KindOfThread() {
  return own_work.kind;
}

std::map<std::string, double> CpuSecondsByWork() {
  std::map<std::string, double> seconds;
  for (const WorkRule& rule : kWorkRules) seconds[rule.name] = 0;
  for (const auto& [kind, time] : WorkLedger::OfProcess().Totals(CpuTimeOfIndex())) {
    seconds[RuleOfWork(kind).name] += std::chrono::duration<double>(time).count();
  }
  return seconds;
}

CpuDemand CpuDemandOfWrites() {
  CpuDemand sum;
  for (const auto& [id, kind] : WorkLedger::OfProcess().Threads()) {
    if (kind != WorkKind::kRequests && kind != WorkKind::kWrites) continue;
    const CpuDemand one = CpuDemandOfThread(id);
    sum.ran += one.ran;
    sum.waited += one.waited;
  }
  return sum;
}

SurveyTimer::SurveyTimer()
    : began_(SystemClock().Now()), cpu_before_(ReadCpuClock(CLOCK_THREAD_CPUTIME_ID)) {}

Duration SurveyTimer::Rest(Duration least) const {
  const Duration cpu = ReadCpuClock(CLOCK_THREAD_CPUTIME_ID) - cpu_before_;
  return std::max<Duration>({least, cpu * 49, (SystemClock().Now() - began_) * 4});
}

}  // namespace carillon
