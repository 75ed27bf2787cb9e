#include "collector/pipeline/sealer.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/random.h"

namespace carillon {
namespace {

constexpr Duration kBeatEvery = std::chrono::seconds(1);

// Below 2^53, so that every reader of JSON keeps it exact.
std::uint64_t RandomSealNumber() {
  return RandomSeed() % (std::uint64_t{1} << 52) + 1;
}

}  // namespace

Sealer::Sealer(SealerOptions options)
    : options_(std::move(options)),
      lateness_(options_.lateness),
      schedule_(RandomSealNumber(), options_.former_writers) {}

Sealer::~Sealer() {
  thread_.Stop();
}

// The first seal is computed before any request comes, so that late events cannot hold it.
void Sealer::Start(const OutboxLog* outbox) {
  outbox_ = outbox;
  Advance();
  thread_.Start([this] { Loop(); });
}

std::vector<std::uint64_t> Sealer::Stop() {
  const bool was_running = thread_.is_running();
  thread_.Stop();
  ReleaseAnswers(/*all=*/true);
  if (was_running) {
    Advance();
    SayGoodbye();
  }
  const std::lock_guard lock(mutex_);
  return schedule_.Unfinished();
}

std::uint64_t Sealer::writer() const {
  const std::lock_guard lock(mutex_);
  return schedule_.number();
}

std::int64_t Sealer::NowUs() const {
  return options_.clock->WallNow().time_since_epoch() / std::chrono::microseconds(1);
}

bool Sealer::UseBucket(std::string_view bucket) {
  const bool had_new = schedule_.HasNewBuckets();
  if (!schedule_.Use(bucket, options_.clock->Now())) return false;
  if (!had_new) answers_due_ = SystemClock().Now() + kAnnounceTime;
  if (!std::exchange(is_woken_, true)) thread_.Post(std::nullopt);
  return true;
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
  return PunctualEvents::LastClosed(std::min(request.received_us, NowUs()), lateness_);
}

void Sealer::Announce(std::string_view bucket) {
  const std::lock_guard lock(mutex_);
  UseBucket(bucket);
}

void Sealer::ExpectAgent(std::string_view bucket) {
  const std::lock_guard lock(mutex_);
  lateness_ = options_.lateness + kAgentLateness;
  UseBucket(bucket);
}

Sealer::Arrival Sealer::Begin(const IntakeRequest& request) {
  const std::lock_guard lock(mutex_);
  Arrival arrival{.runs = PunctualEvents::Find(request, ClosedAtArrival(request)),
                  .has_new_bucket = UseBuckets(request)};
  punctual_.Add(arrival.runs);
  return arrival;
}

Sealer::Arrival Sealer::Begin(const PackedChunk& chunk) {
  ExpectAgent(chunk.bucket);
  const std::lock_guard lock(mutex_);
  Arrival arrival;
  const Epoch epoch = chunk.info.key.epoch;
  if (epoch > PunctualEvents::LastClosed(NowUs(), lateness_)) {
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
  if (sealed_.newest().value() >= static_cast<std::uint64_t>(now_us / 1'000'000)) {
    schedule_.Renumber(RandomSealNumber());
    sealed_ = BucketSeals();
  }
  Epoch closed = PunctualEvents::LastClosed(now_us, lateness_);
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
    wait = std::min(ReleaseAnswers(/*all=*/false), beat_at - now);
  }
}

void Sealer::Send(const SealToSend& seal, const std::shared_ptr<Mailbox<Message>>& answers) {
  options_.store->CommitSecond({.bucket = seal.bucket,
                                .epoch = Epoch(WallSeconds(options_.clock->WallNow())),
                                .dc = options_.dc,
                                .chunks = {},
                                .seal = seal.seal},
                               [seal, answers](const Status& status) {
                                 answers->Post(Answer{seal, status});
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
