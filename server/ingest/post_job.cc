#include <utility>

#include "base/ingest/event_id.h"
#include "base/model/bucket_edges.h"
#include "base/process/flush_scope.h"
#include "base/random.h"
#include "server/ingest/ingest_job.h"
#include "server/ingest/repeat_check.h"

namespace carillon {
namespace {

// One POST /v1/events: Begin, Claim if it has a key, Cut, and writes, which a RepeatCheck directs
// if events have ids.
class PostJob final : public IngestJob {
 public:
  explicit PostJob(Parts parts) : IngestJob(std::move(parts)) {
    const auto arrival = core()->clock().WallNow().time_since_epoch();
    rules_.terms.arrival_ms = static_cast<std::uint64_t>(arrival / std::chrono::milliseconds(1));
    own_arrival_ms_ = rules_.terms.arrival_ms;
    rules_.max_future_seconds = max_future_seconds();
    rules_.target = request().target;
  }

 private:
  using StepAfter = Status (*)(PostJob*, Status);

  std::shared_ptr<PostJob> Self() { return std::static_pointer_cast<PostJob>(shared_from_this()); }

  Status Begin(const ClusterState& /*state*/) override {
    RETURN_IF_ERROR(Unpack());
    rules_.terms.max_chunk_bytes = bucket().max_chunk_bytes;
    rules_.generation = generation();
    if (request().idempotency_key.empty()) {
      rules_.idempotency_key = ToString(RandomUuid());
      return Cut();
    }
    rules_.idempotency_key = KeyInGeneration(request().idempotency_key, generation());
    rules_.terms.fingerprint = FingerprintOf(rules_.target, request().body);
    return WithClaimsBucket(
        kIdempotencyBucket, kIdempotencySeconds, [](PostJob* job, Status found) {
          return found.ok() ? job->Claim(kIdempotencyBucket, &PostJob::HandleClaim)
                            : std::move(found);
        });
  }

  // Calls `next` once the bucket of claims exists, or with the reason why it cannot be used.
  Status WithClaimsBucket(const char* name, std::uint64_t seconds, StepAfter next) {
    const SharedState state = core()->node()->state();
    if (const BucketProperties* const claims = state->FindBucket(name)) {
      if (claims->ttl_seconds == seconds) return next(this, OkStatus());
      return next(this, FailedPrecondition("an Idempotency-Key needs the bucket {} to have a ttl "
                                           "of {}",
                                           name, FormatTtl(seconds)));
    }
    if (!MayWait()) return next(this, Unavailable("cannot create the bucket {}", name));
    Ask(
        CreateBucketInput{
            .request = {}, .name = name, .properties = {.ttl_seconds = seconds}, .deadline = {}},
        [self = Self(), name, seconds, next](const Answer& answer) {
          const StatusCode code = answer.status.code();
          if (code == StatusCode::kOk || code == StatusCode::kAlreadyExists ||
              code == StatusCode::kAborted) {
            constexpr Duration kUntilKnown = std::chrono::milliseconds(50);
            return self->After(kUntilKnown, [job = self.get(), name, seconds, next] {
              return job->WithClaimsBucket(name, seconds, next);
            });
          }
          self->Then([job = self.get(), name, next, status = answer.status] {
            return next(job, Annotate(status, fmt::format("cannot create the bucket {}", name)));
          });
        });
    return OkStatus();
  }

  // Proposes the request's terms for its key, and calls `next` with those that have won.
  Status Claim(const char* claims_bucket, Status (PostJob::*next)(const StatusOr<PostTerms>&)) {
    ClaimOrder order{.bucket = claims_bucket,
                     .owner = OwnerOfTerms(rules_.terms),
                     .ids = {ClaimIdOfPost(rules_.target.bucket, rules_.idempotency_key, ballot_)}};
    const auto handle = [claims_bucket, next](const Answer& answer, PostJob* job) {
      if (!answer.status.ok()) return (job->*next)(answer.status);
      const auto& claims = std::get<ClaimsAnswer>(answer.value);
      if (claims.verdicts.front() != ClaimVerdict::kUndecided) {
        return (job->*next)(TermsOfOwner(claims.owners.front()));
      }
      // A replica that is away or fails makes the answer an error. So all have voted, and without
      // an owner their votes are split for good: every attempt finds that, and takes the next id.
      if (!claims.owners.front().value().IsNil() || !job->MayWait()) {
        return (job->*next)(Unavailable("too few of its replicas agree"));
      }
      ++job->ballot_;
      return job->Claim(claims_bucket, next);
    };
    Ask(ClaimInput{.request = {}, .order = std::move(order), .deadline = {}},
        [self = Self(), handle](Answer answer) {
          self->Then(std::bind_front(handle, std::move(answer), self.get()));
        });
    return OkStatus();
  }

  Status HandleClaim(const StatusOr<PostTerms>& first) {
    RETURN_IF_ERROR(Annotate(first.status(), "cannot record the Idempotency-Key"));
    if (first->fingerprint != rules_.terms.fingerprint) {
      return AlreadyExists("this Idempotency-Key was used for another body or other parameters");
    }
    rules_.terms = *first;
    return Cut();
  }

  Status Cut() {
    const std::uint64_t now = WallSeconds(core()->clock().WallNow());
    const TtlPast ttl{.ttl_seconds = bucket().ttl_seconds};
    rules_.oldest = EdgesOf(ttl, now).shown;
    rules_.oldest_at_arrival = EdgesOf(ttl, rules_.terms.arrival_ms / 1000).shown;
    ASSIGN_OR_RETURN(cut_, CutIntoChunks(request().body, rules_, &memory()));
    counts_ = cut_.counts;
    if (cut_.untimed_ids > 0 && request().idempotency_key.empty()) {
      counts_.warnings.push_back(WarningOfUncheckedIds(cut_.untimed_ids));
    }
    if (cut_.ids.events.empty()) return Store(std::move(cut_.chunks));
    return WithClaimsBucket(kEventIdBucket, kEventIdSeconds, [](PostJob* job, Status found) {
      job->may_claim_ids_ = std::move(found).ok();
      return job->BeginIds();
    });
  }

  // A body in which all events have ids is its own key, so that its attempts need not wait for each
  // other. Events without ids may be new ones in an equal body.
  Status BeginIds() {
    const bool all_have_ids = cut_.ids.events.size() == counts_.accepted + counts_.rejected;
    if (all_have_ids && may_claim_ids_ && request().idempotency_key.empty() && !has_key_of_body_) {
      has_key_of_body_ = true;
      rules_.terms.fingerprint = FingerprintOf(rules_.target, request().body);
      rules_.idempotency_key = KeyInGeneration(
          KeyOfBody(request().body, rules_.terms, bucket().ttl_seconds), generation());
      return Claim(kEventIdBucket, &PostJob::HandleClaimOfBody);
    }
    repeats_.emplace(rules_, std::move(cut_));
    return CheckRepeats();
  }

  Status HandleClaimOfBody(const StatusOr<PostTerms>& first) {
    const bool is_repeat =
        first.ok() && *first != rules_.terms && Epoch(first->arrival_ms / 1000) > rules_.oldest;
    if (is_repeat) rules_.terms = *first;
    // Once the claim has expired, the same body makes other chunks.
    rules_.idempotency_key += fmt::format("\n{}", rules_.terms.arrival_ms);
    return is_repeat ? Cut() : BeginIds();
  }

  Status CheckRepeats() {
    const auto now = core()->clock().WallNow().time_since_epoch() / std::chrono::milliseconds(1);
    RepeatCheck::Step step =
        repeats_->Next(static_cast<std::uint64_t>(now), may_claim_ids_ && MayWait());
    if (const auto* done = std::get_if<RepeatCheck::Done>(&step)) {
      RETURN_IF_ERROR(CheckGeneration());
      // A repeated body makes the chunks of its first attempt again.
      const bool is_repeated_body = has_key_of_body_ && RepeatWrittenAt().has_value();
      counts_.repeats = is_repeated_body ? counts_.accepted : done->repeated_events;
      counts_.deleted += done->deleted_events;
      counts_.warnings.append_range(done->warnings);
      return Succeed(std::move(counts_));
    }
    if (workers().stopping) return Unavailable("the node is shutting down");
    if (auto* selection = std::get_if<RepeatCheck::Selection>(&step)) {
      rules_.selected = std::move(selection->events);
      rules_.idempotency_key = std::move(selection->key);
      ASSIGN_OR_RETURN(auto chunks, CutSelected(request().body, rules_, &memory()));
      return Store(std::move(chunks));
    }
    if (const auto* pause = std::get_if<Duration>(&step)) {
      if (*pause == Duration::zero()) return CheckRepeats();
      After(*pause, [this] { return CheckRepeats(); });
      return OkStatus();
    }
    auto& calls = std::get<RepeatCheck::Calls>(step);
    answers_.assign(calls.size(), {});
    unanswered_ = calls.size();
    const FlushScope together;
    for (std::size_t i = 0; i < calls.size(); ++i) {
      const auto done = [self = Self(), i](Answer answer) {
        self->answers_[i] = std::move(answer);
        if (--self->unanswered_ == 0)
          self->Then([job = self.get()] { return job->HandleAnswers(); });
      };
      std::visit([&](auto& call) { Ask(std::move(call), done); }, calls[i]);
    }
    return OkStatus();
  }

  Status HandleAnswers() {
    RETURN_IF_ERROR(repeats_->Handle(answers_));
    return CheckRepeats();
  }

  Status Store(std::vector<ChunkToWrite> chunks) {
    return Write({.chunks = std::move(chunks), .skips_expired = true}, PutTurns::kNever,
                 /*keeps_body=*/repeats_.has_value());
  }

  std::optional<std::uint64_t> RepeatWrittenAt() const override {
    if (rules_.terms.arrival_ms == own_arrival_ms_) return std::nullopt;
    return rules_.terms.arrival_ms / 1000;
  }

  Status HandleWritten(const ChunkWrites::Outcome& outcome) override {
    counts_.deleted += outcome.deleted_events + outcome.refused_events;
    return repeats_ ? CheckRepeats() : Succeed(std::move(counts_));
  }

  std::uint64_t own_arrival_ms_ = 0;  // a repeat takes the terms of the first request
  std::uint32_t ballot_ = 0;
  CutRules rules_;
  CutBody cut_;
  PostCounts counts_;
  bool may_claim_ids_ = false;
  bool has_key_of_body_ = false;
  std::optional<RepeatCheck> repeats_;
  std::vector<Answer> answers_;  // to its calls; each fills its own
  std::atomic<std::size_t> unanswered_ = 0;
};

}  // namespace

std::shared_ptr<IngestJob> MakePostJob(IngestJob::Parts parts) {
  return std::make_shared<PostJob>(std::move(parts));
}

}  // namespace carillon
