#include "collector/pipeline/sealer.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/random.h"

namespace carillon {
namespace {

constexpr Duration kBeatEvery = std::chrono::seconds(1);

// The SealsFile is written again when its clock is wrong by so much.
constexpr std::int64_t kMaxClockErrorUs = 500'000;

std::string NameAfter(const std::string& name, std::uint64_t set_backs) {
  return WriterNameOf(set_backs == 0 ? name : fmt::format("{}.{}", name, set_backs));
}

}  // namespace

Sealer::Sealer(SealerOptions options, SealsFile saved)
    : options_(std::move(options)),
      process_(static_cast<std::uint32_t>(RandomSeed()) | 1U),
      saved_(std::move(saved)),
      set_backs_(saved_.set_backs),
      schedule_(NameAfter(options_.name, set_backs_), saved_.former, options_.has_one_bucket) {
  if (saved_.wall_us != 0) {
    inherited_ = PunctualEvents::LastClosed(SavedClockUs(), options_.lateness);
  }
  for (const std::string& bucket : saved_.buckets) Announce(bucket);
}

Sealer::~Sealer() {
  thread_.Stop();
}

// The first seal is computed before any request comes, so that late events cannot hold it.
void Sealer::Start(const OutboxLog* outbox) {
  outbox_ = outbox;
  Advance();
  thread_.Start([this] { Loop(); });
}

void Sealer::Stop() {
  const bool was_running = thread_.is_running();
  thread_.Stop();
  ReleaseAnswers(/*all=*/true);
  if (!was_running) return;
  Advance();
  SayGoodbye();
  Save();
}

std::uint64_t Sealer::writer() const {
  const std::lock_guard lock(mutex_);
  return SealOf(schedule_.name(), {}).number();
}

std::int64_t Sealer::NowUs() const {
  return options_.clock->WallNow().time_since_epoch() / std::chrono::microseconds(1);
}

std::int64_t Sealer::SteadyUs() const {
  return options_.clock->Now().time_since_epoch() / std::chrono::microseconds(1);
}

// What the clock of the SealsFile shows now. After a reboot, it is behind.
std::int64_t Sealer::SavedClockUs() const {
  return saved_.wall_us + std::max<std::int64_t>(SteadyUs() - saved_.steady_us, 0);
}

// Writes the SealsFile if it is outdated. Until then, the intake and the outbox name a new bucket.
void Sealer::Save() {
  std::unique_lock lock(mutex_);
  SealsFile file{.set_backs = set_backs_,
                 .former = schedule_.former(),
                 .buckets = schedule_.Buckets(),
                 .wall_us = saved_.wall_us,
                 .steady_us = saved_.steady_us};
  lock.unlock();
  const bool is_clock_wrong = std::abs(NowUs() - SavedClockUs()) > kMaxClockErrorUs;
  if (file == saved_ && (file.buckets.empty() || !is_clock_wrong)) return;
  file.wall_us = NowUs();
  file.steady_us = SteadyUs();
  // After an error, the next beat tries again.
  if (WriteSealsFile(options_.files, options_.directory, file).ok()) saved_ = std::move(file);
}

bool Sealer::UseBucket(std::string_view bucket) {
  const bool had_new = schedule_.HasNewBuckets();
  const bool is_new = schedule_.Use(bucket, options_.clock->Now());
  if (is_new && !had_new) answers_due_ = SystemClock().Now() + kAnnounceTime;
  if (schedule_.needs_tick() && !std::exchange(is_woken_, true)) thread_.Post(std::nullopt);
  return is_new;
}

bool Sealer::UseBuckets(const IntakeRequest& request) {
  bool has_new = false;
  std::string_view last;
  for (const PreparedEvent& event : request.events) {
    if (event.bucket == std::exchange(last, event.bucket)) continue;
    has_new = UseBucket(event.bucket) || has_new;
  }
  return has_new;
}

Epoch Sealer::ClosedAtArrival(const IntakeRequest& request) const {
  return PunctualEvents::LastClosed(std::min(request.received_us, NowUs()), options_.lateness);
}

void Sealer::Announce(std::string_view bucket) {
  const std::lock_guard lock(mutex_);
  UseBucket(bucket);
}

void Sealer::Probe(const std::string& bucket, std::function<void(Status)> done) {
  std::unique_lock lock(mutex_);
  Seal seal = SealOf(schedule_.name(), Seal::kNothing);
  lock.unlock();
  Send(bucket, std::move(seal), std::move(done));
}

Sealer::Arrival Sealer::Begin(const IntakeRequest& request) {
  const std::lock_guard lock(mutex_);
  Arrival arrival{.runs = PunctualEvents::Find(request, ClosedAtArrival(request)),
                  .has_new_bucket = UseBuckets(request)};
  punctual_.Add(arrival.runs);
  return arrival;
}

Sealer::Arrival Sealer::Begin(const PackedChunk& chunk) {
  const std::lock_guard lock(mutex_);
  UseBucket(chunk.bucket);
  Arrival arrival;
  const Epoch epoch = chunk.info.key.epoch;
  if (epoch > PunctualEvents::LastClosed(NowUs(), options_.lateness)) {
    arrival.runs = {{.bucket = std::make_shared<const std::string>(chunk.bucket), .epoch = epoch}};
  }
  punctual_.Add(arrival.runs);
  return arrival;
}

void Sealer::HandleKept(const Arrival& arrival, std::uint64_t number) {
  const std::lock_guard lock(mutex_);
  punctual_.HandleKept(arrival.runs, number);
}

void Sealer::End(const Arrival& arrival) {
  const std::lock_guard lock(mutex_);
  punctual_.Remove(arrival.runs);
}

void Sealer::HandleWritten(std::span<const CoveredEvent> events) {
  const std::lock_guard lock(mutex_);
  punctual_.HandleWritten(events);
}

void Sealer::HandleFound(const IntakeRequest& request) {
  const std::lock_guard lock(mutex_);
  UseBuckets(request);
  for (const PunctualEvents::Run& run : PunctualEvents::Find(request, ClosedAtArrival(request))) {
    KeepLeast(run.epoch, &unreplayed_);
  }
}

void Sealer::HandleReplayed(std::uint64_t number, const IntakeRequest& request,
                            std::span<const EventFate> fates) {
  const std::lock_guard lock(mutex_);
  PunctualEvents::Runs runs = PunctualEvents::Find(request, ClosedAtArrival(request), fates);
  punctual_.Add(runs);
  punctual_.HandleKept(std::move(runs), number);
}

void Sealer::FinishReplay() {
  const std::lock_guard lock(mutex_);
  unreplayed_.reset();
}

void Sealer::AfterAnnouncements(std::function<void()> answer) {
  {
    const std::lock_guard lock(mutex_);
    if (answers_due_ && !stopped_) return answers_.push_back(std::move(answer));
  }
  answer();
}

// Returns the time until it must be called again.
Duration Sealer::ReleaseAnswers(bool all) {
  std::vector<std::function<void()>> answers;
  {
    const std::lock_guard lock(mutex_);
    stopped_ = stopped_ || all;
    if (answers_due_ && schedule_.HasNewBuckets() && !all) {
      const Duration left = *answers_due_ - SystemClock().Now();
      if (left > Duration(0)) return left;
    }
    answers_due_.reset();
    answers.swap(answers_);
  }
  for (const auto& answer : answers) answer();
  return kBeatEvery;
}

// Computes the seals. It looks at the clock, the counted events, and the outbox in the order of an
// event's way, so an event that moves on meanwhile is seen in the next place.
void Sealer::Advance() {
  const std::int64_t now_us = NowUs();
  std::unique_lock lock(mutex_);
  // The clock was set back, so that new events would be late. A writer's seal never goes back.
  const Epoch promised = std::max(sealed_.newest(), inherited_);
  if (promised.value() >= static_cast<std::uint64_t>(now_us / 1'000'000)) {
    schedule_.Rename(NameAfter(options_.name, ++set_backs_));
    sealed_ = BucketSeals();
    inherited_ = {};
  }
  Epoch closed = PunctualEvents::LastClosed(now_us, options_.lateness);
  if (unreplayed_) closed = StopBefore(*unreplayed_, closed);
  const std::map<std::string, Epoch> unwritten = punctual_.Oldest();
  lock.unlock();
  sealed_.Advance(closed, unwritten, *outbox_);
}

void Sealer::Loop() {
  Instant beat_at = options_.clock->Now() + kBeatEvery;
  Duration wait{0};
  while (const auto messages = thread_.Wait(wait)) {
    const Instant now = options_.clock->Now();
    const bool is_beat = now >= beat_at;
    if (is_beat) {
      Advance();
      beat_at = now + kBeatEvery;
    }
    std::vector<SealToSend> seals;
    {
      const std::lock_guard lock(mutex_);
      for (const Message& answer : *messages) {
        if (answer) schedule_.Handle(answer->sent, answer->status, now);
      }
      is_woken_ = false;
      seals = schedule_.Tick(sealed_, is_beat, now);
    }
    for (const SealToSend& seal : seals) Send(seal, thread_.mailbox());
    if (is_beat) Save();
    wait = std::min(ReleaseAnswers(/*all=*/false), beat_at - options_.clock->Now());
  }
}

void Sealer::Send(const SealToSend& seal, const std::shared_ptr<Mailbox<Message>>& answers) {
  Send(seal.bucket, seal.seal, [seal, answers](const Status& status) {
    answers->Post(Answer{seal, status});
  });
}

void Sealer::Send(const std::string& bucket, Seal seal, std::function<void(Status)> done) {
  seal.process = process_;
  options_.store->CommitSecond(
      {.bucket = bucket,
       .epoch = Epoch(WallSeconds(options_.clock->WallNow())),
       .dc = options_.dc,
       .chunks = {},
       .seal = std::move(seal)},
      [call = calls_, done = std::move(done)](const Status& status) mutable {
        done(status);
        call.reset();
      });
}

// A chunk from a clock that was far ahead may wait for days, and no reader waits for its second.
std::vector<SealToSend> Sealer::Leave() {
  const std::map<std::string, Epoch> waiting = outbox_->FirstWaiting(
      [this](const std::string& bucket) { return OutboxLog::After{.epoch = sealed_.Of(bucket)}; });
  const std::uint64_t now = WallSeconds(options_.clock->WallNow());
  std::set<std::string> uncommitted;
  for (const auto& [bucket, second] : waiting) {
    if (!IsFromFuture(second.value(), now)) uncommitted.insert(bucket);
  }
  const std::lock_guard lock(mutex_);
  if (unreplayed_) return {};
  for (const auto& [bucket, second] : punctual_.Oldest()) uncommitted.insert(bucket);
  return schedule_.Leave(sealed_, uncommitted);
}

void Sealer::SayGoodbye() {
  // A seal that arrived after the leave would make the cluster wait for this writer again.
  calls_.reset();
  calls_ended_.wait_for(kGoodbyeTime / 2);
  const std::vector<SealToSend> seals = Leave();
  const auto mailbox = std::make_shared<Mailbox<Message>>();
  for (const SealToSend& seal : seals) Send(seal, mailbox);
  const Instant until = SystemClock().Now() + kGoodbyeTime;
  for (std::size_t answered = 0; answered < seals.size();) {
    const auto answers = mailbox->Wait(until - SystemClock().Now());
    if (!answers || answers->empty()) return;
    answered += answers->size();
    const std::lock_guard handling(mutex_);
    for (const Message& answer : *answers) {
      if (answer) schedule_.Handle(answer->sent, answer->status, options_.clock->Now());
    }
  }
}

}  // namespace carillon
