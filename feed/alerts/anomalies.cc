#include "feed/alerts/anomalies.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include "feed/alerts/level_signal.h"

namespace carillon {
namespace {

// Times, in seconds.
constexpr std::uint64_t kShortestChange = 45;
constexpr std::uint64_t kShortestRecovery = 30;  // a change goes on until it has been over so long
constexpr std::uint64_t kLongestPause = 60;      // within one change
constexpr std::uint64_t kShortestUsual = 120;    // the time that a change is compared with
constexpr std::uint64_t kLongestUsual = 1800;
constexpr std::uint64_t kNoiseBlock = 60;

// Evidence, in units of the noise.
constexpr double kEvidenceOfChange = 13;
constexpr double kEvidenceWithoutPeak = 7;
constexpr double kEvidenceOfCandidate = 1.5;
constexpr double kEvidenceOfEnd = 5;

// Ratios of levels.
constexpr double kSoughtRatio = 1.8;  // the search finds what is beyond about 1.35
constexpr double kWanderRatio = 1.15;
constexpr double kSimilarRatio = 1.3;
constexpr double kRatioToEarlierDays = 2;

constexpr double kLeastEvents = 20;
constexpr double kLeastMoreErrors = 0.002;  // as a share of the events

constexpr std::string_view kTooFewEvents = "too few events";
constexpr std::string_view kTooLittleHistory = "the events began too recently";

LevelChange::Kind KindOfFall(const LevelChange& fall) {
  using Kind = LevelChange::Kind;
  return fall.level < kSilentRatio * fall.usual ? Kind::kSilent : Kind::kDown;
}

// Finds the changes of one measure in the steps from `begin` on.
class ChangeSearch {
 public:
  ChangeSearch(const SeriesHistory& history, Measure measure, std::span<const double> shape,
               std::size_t begin)
      : history_(history),
        measure_(measure),
        all_({.first = begin, .limit = history.steps.size()}),
        plain_(measure, history.steps),
        shaped_(measure, history.steps, shape),
        // A young series has little or no time before the screen: its beginning counts instead.
        usual_(shaped_.TypicalLevel(
            {.first = begin,
             .limit = std::max(history.first, begin + std::min(all_.size() / 4, Longest()))})),
        noise_(shaped_.Noise(all_, std::min(Steps(kNoiseBlock), all_.size() / 16 + 1))) {}

  // Empty: Run can judge.
  std::string_view Obstacle() const {
    if (all_.size() < Shortest() + Steps(kShortestChange)) return kTooLittleHistory;
    return noise_ ? "" : kTooFewEvents;
  }
  double usual() const { return InUnit(usual_); }

  // Requires: no Obstacle.
  std::vector<LevelChange> Run() {
    Scan(/*rises=*/true);
    if (measure_ == Measure::kCount) Scan(/*rises=*/false);
    std::vector<LevelChange> changes;
    for (const LevelChange& change : found_) {
      if (change.limit > history_.first && !Recurs(change)) Report(change, &changes);
    }
    if (std::ranges::none_of(changes, &LevelChange::is_ongoing)) {
      if (const auto older = ChangeSinceEarlierDays()) changes.push_back(*older);
    }
    return changes;
  }

 private:
  std::size_t Steps(std::uint64_t seconds) const {
    return (seconds + history_.step_seconds - 1) / history_.step_seconds;
  }
  std::size_t Shortest() const { return std::max<std::size_t>(Steps(kShortestUsual), 3); }
  std::size_t Longest() const { return std::max<std::size_t>(Steps(kLongestUsual), 6); }

  double InUnit(double level) const {
    if (measure_ == Measure::kDuration) return std::exp(level);
    return measure_ == Measure::kCount ? level / static_cast<double>(history_.step_seconds) : level;
  }
  // The ratio of `a` to `b`, or its inverse for a fall: above 1 in the direction that is sought.
  double Excess(bool rises, const LevelSample& a, const LevelSample& b) const {
    return rises ? plain_.Ratio(a, b) : plain_.Ratio(b, a);
  }

  LevelSignal::Contrast SoughtContrast(bool rises) const {
    return shaped_.ContrastOf(shaped_.Scaled(usual_, rises ? kSoughtRatio : 1 / kSoughtRatio),
                              usual_);
  }

  // Page's cumulative sum: each stretch in which the evidence for another level builds up is a
  // candidate, up to the peak of that evidence.
  void Scan(bool rises) {
    const LevelSignal::Contrast contrast = SoughtContrast(rises);
    StepRange best{.first = all_.first, .limit = all_.first};
    double sum = 0;
    double peak = 0;
    for (std::size_t next = all_.first; next < all_.limit;) {
      sum += contrast.Of(shaped_.Sum({.first = next, .limit = next + 1})) / *noise_;
      ++next;
      if (sum > peak) {
        peak = sum;
        best.limit = next;
      }
      const bool has_paused =
          peak - sum > kEvidenceOfEnd && next - best.limit > Steps(kLongestPause);
      if (sum > 0 && !has_paused && next < all_.limit) continue;
      if (peak >= kEvidenceOfCandidate) next = Examine(rises, best);
      best = {.first = next, .limit = next};
      sum = peak = 0;
    }
  }

  // The part of `range` that its own level fits best.
  StepRange Narrowed(StepRange range) const {
    const LevelSignal::Contrast contrast = shaped_.ContrastOf(shaped_.Sum(range).level(), usual_);
    StepRange best = range;
    double sum = 0;
    double peak = 0;
    std::size_t first = range.first;
    for (std::size_t at = range.first; at < range.limit; ++at) {
      sum += contrast.Of(shaped_.Sum({.first = at, .limit = at + 1}));
      if (sum > peak) {
        peak = sum;
        best = {.first = first, .limit = at + 1};
      } else if (sum <= 0) {
        sum = 0;
        first = at + 1;
      }
    }
    return best;
  }

  // Returns the step up to which the candidate is dealt with, which lies beyond its first.
  std::size_t Examine(bool rises, StepRange candidate) {
    const StepRange core = Narrowed(Narrowed(candidate));
    // A change may have begun at a level between the usual one and that of its core.
    const StepRange front{.first = candidate.first, .limit = core.first};
    if (front.size() >= Steps(kShortestChange)) Examine(rises, front);
    if (const std::optional<LevelChange> change = Confirm(rises, core)) Add(*change, core.limit);
    return core.limit;
  }

  bool IsInChange(std::size_t step) const {
    return std::ranges::any_of(
        found_, [&](const LevelChange& one) { return step >= one.first && step < one.limit; });
  }

  // The last steps before `first` that are in no change.
  std::vector<std::size_t> UsualStepsBefore(std::size_t first) const {
    std::vector<std::size_t> steps;
    for (std::size_t at = first; at-- > all_.first && steps.size() < Longest();) {
      if (!IsInChange(at)) steps.push_back(at);
    }
    return steps;
  }
  static LevelSample SumOf(const LevelSignal& signal, const std::vector<std::size_t>& steps) {
    LevelSample sum;
    for (const std::size_t at : steps) sum.Add(signal.Sum({.first = at, .limit = at + 1}));
    return sum;
  }
  StepRange HeadOf(StepRange range) const {
    return {.first = range.first, .limit = std::min(range.limit, range.first + Longest())};
  }

  std::optional<LevelChange> Confirm(bool rises, StepRange range) const {
    if (range.size() < Steps(kShortestChange)) return std::nullopt;
    const std::vector<std::size_t> steps = UsualStepsBefore(range.first);
    if (steps.size() < Shortest()) return std::nullopt;
    const LevelSample before = SumOf(shaped_, steps);
    const LevelSample during = shaped_.Sum(range);
    const double score = EvidenceBeyondWander(rises, during, before) /
                         std::max(1.0, ErrorsOfOneFailure(range) / *noise_);
    if (score < kEvidenceOfChange || !IsLarge(rises, during, before, LeastRatioOf(measure_)) ||
        (range.size() > 1 &&
         EvidenceBeyondWander(rises, WithoutPeak(rises, range), before) < kEvidenceWithoutPeak)) {
      return std::nullopt;
    }
    // A slow drift is no change of level, and neither is what only differs from earlier days.
    const double jump = Excess(rises, plain_.Sum(HeadOf(range)), SumOf(plain_, steps));
    if (jump < kSimilarRatio || HappensDaily(rises, range, steps, jump)) return std::nullopt;

    const bool is_over = ShowsEnd(during, {.first = range.limit, .limit = all_.limit});
    const LevelSample plain = plain_.Sum(range);
    LevelChange change = Described(rises, before.level() * during.weight / plain.weight, plain);
    change.first = range.first;
    change.limit = is_over ? range.limit : all_.limit;
    change.is_ongoing = !is_over;
    change.score = score;
    return change;
  }

  // One failed request can be an error in several spans and lines. If failures are so rare that
  // some steps have none, the noise does not show that, but the smallest step with errors does.
  double ErrorsOfOneFailure(StepRange range) const {
    constexpr double kMaxErrorsOfFailure = 10;
    if (measure_ != Measure::kErrors) return 1;
    double fewest = kMaxErrorsOfFailure;
    bool has_gap = false;
    for (const StepTally& step : history_.steps.subspan(range.first, range.size())) {
      if (step.errors > 0) fewest = std::min(fewest, step.errors);
      has_gap = has_gap || (step.errors == 0 && step.events > 0);
    }
    return has_gap ? fewest : 1;
  }

  // Whether the steps `after` a change have the baseline again, and not the level `during` it.
  bool ShowsEnd(const LevelSample& during, StepRange after) const {
    const double evidence = -shaped_.ContrastOf(during.level(), usual_).Of(shaped_.Sum(after));
    return after.size() >= Steps(kShortestRecovery) && evidence / *noise_ > kEvidenceOfEnd;
  }

  // Real levels wander for minutes, which the noise between neighbours does not show.
  double EvidenceBeyondWander(bool rises, const LevelSample& during, LevelSample usual) const {
    usual.sum =
        shaped_.Scaled(usual.level(), rises ? kWanderRatio : 1 / kWanderRatio) * usual.weight;
    return Excess(rises, during, usual) > 1 ? shaped_.Difference(usual, during) / *noise_ : 0;
  }

  // Without the step that differs most, so that a spike and its neighbours are no change.
  LevelSample WithoutPeak(bool rises, StepRange range) const {
    const LevelSignal::Contrast contrast = SoughtContrast(rises);
    const auto evidence = [&](std::size_t at) {
      return contrast.Of(shaped_.Sum({.first = at, .limit = at + 1}));
    };
    std::size_t peak = range.first;
    for (std::size_t at = range.first; at < range.limit; ++at) {
      if (evidence(at) > evidence(peak)) peak = at;
    }
    LevelSample rest = shaped_.Sum({.first = range.first, .limit = peak});
    rest.Add(shaped_.Sum({.first = peak + 1, .limit = range.limit}));
    return rest;
  }

  bool IsLarge(bool rises, const LevelSample& now, const LevelSample& usual, double ratio) const {
    return Excess(rises, now, usual) >= ratio &&
           (measure_ != Measure::kErrors || now.level() - usual.level() >= kLeastMoreErrors);
  }

  LevelChange Described(bool rises, double usual, const LevelSample& during) const {
    using Kind = LevelChange::Kind;
    LevelChange change{
        .measure = measure_, .usual = InUnit(usual), .level = InUnit(during.level())};
    if (rises) {
      change.kind = change.usual > 0 ? Kind::kUp : Kind::kNew;
    } else {
      change.kind = KindOfFall(change);
    }
    return change;
  }

  // Whether most earlier days had such a level at this time, or such a jump.
  bool HappensDaily(bool rises, StepRange range, const std::vector<std::size_t>& before,
                    double jump) const {
    const auto is_alike = [&](std::span<const StepTally> steps) {
      const LevelSignal day(measure_, steps);
      if (day.Sum(range).weight <= 0) return false;
      if (Excess(rises, plain_.Sum(range), day.Sum(range)) < kSimilarRatio) return true;
      const LevelSample head = day.Sum(HeadOf(range));
      const LevelSample usual = SumOf(day, before);
      return day.Difference(head, usual) / *noise_ > kEvidenceOfEnd &&
             Excess(rises, head, usual) * kSimilarRatio >= jump;
    };
    const auto alike = std::ranges::count_if(history_.earlier_days, is_alike);
    return 2 * alike > std::ssize(history_.earlier_days);
  }

  // Joins it to the change before, if that has just ended or goes on. The evidence for `change`
  // ends at the step `core_limit`.
  void Add(const LevelChange& change, std::size_t core_limit) {
    const StepRange pause{.first = std::exchange(last_core_limit_, core_limit),
                          .limit = change.first};
    // The earlier change may seem to go on only because of this one.
    if (!found_.empty() && found_.back().rises() == change.rises() &&
        pause.limit > pause.first + Steps(kLongestPause) &&
        ShowsEnd(shaped_.Sum({.first = found_.back().first, .limit = pause.first}), pause)) {
      found_.back().limit = pause.first;
      found_.back().is_ongoing = false;
    }
    const bool continues = !found_.empty() && found_.back().rises() == change.rises() &&
                           change.first <= found_.back().limit + Steps(kLongestPause);
    if (!continues) return found_.push_back(change);
    LevelChange& joined = found_.back();
    joined.limit = change.limit;
    joined.is_ongoing = change.is_ongoing;
    joined.level = change.level;
    joined.score += change.score;
  }

  // Returns `change` for the steps of `range`, with their level.
  LevelChange Measured(LevelChange change, StepRange range) const {
    change.is_ongoing = change.is_ongoing && range.limit == change.limit;
    change.first = range.first;
    change.limit = range.limit;
    change.level = InUnit(plain_.Sum(range).level());
    if (!change.rises()) change.kind = KindOfFall(change);
    return change;
  }

  // A fall that ends without any events is reported as two changes, so that no mean hides an
  // outage.
  void Report(const LevelChange& change, std::vector<LevelChange>* changes) const {
    StepRange front{.first = change.first, .limit = change.limit};
    while (front.size() > 0 && history_.steps[front.limit - 1].events == 0) --front.limit;
    const StepRange silence{.first = front.limit, .limit = change.limit};
    const double missing = plain_.Sum(front).level() * static_cast<double>(silence.size());
    const bool has_stopped = !change.rises() && silence.size() >= Steps(kShortestRecovery) &&
                             (front.size() == 1 || missing / *noise_ >= kEvidenceOfChange);
    if (!has_stopped) {
      return changes->push_back(Measured(change, {.first = change.first, .limit = change.limit}));
    }
    if (front.size() >= Steps(kShortestChange) && front.limit > history_.first) {
      changes->push_back(Measured(change, front));
    }
    changes->push_back(Measured(change, silence));
  }

  // Whether it is one of the bursts, or of the pauses, that the series always has.
  bool Recurs(const LevelChange& change) const {
    const auto is_alike = [&](const LevelChange& one) {
      const bool is_as_far = change.rises() ? 2 * one.level >= change.level
                                            : one.level <= change.level + one.usual / 4;
      return one.rises() == change.rises() && one.limit <= change.first && is_as_far &&
             2 * (one.limit - one.first) >= change.limit - change.first;
    };
    return std::ranges::count_if(found_, is_alike) >= 2;
  }

  // A change that is older than all steps shows only against earlier days. The first steps, the
  // screen, and the last steps must differ from each of them. Counts need three days, so that a
  // weekend is no change.
  std::optional<LevelChange> ChangeSinceEarlierDays() const {
    const std::size_t days = measure_ == Measure::kCount ? 3 : 2;
    if (history_.earlier_days.size() < days || all_.first > 0) return std::nullopt;
    const StepRange screen{.first = history_.first, .limit = all_.limit};
    const StepRange start{.first = 0, .limit = std::min(all_.size() / 4 + 1, Longest())};
    const StepRange end{.first = all_.limit - Shortest(), .limit = all_.limit};
    LevelSample now;  // without the changes that have ended, which would lift its level
    for (std::size_t at = screen.first; at < screen.limit; ++at) {
      if (!IsInChange(at)) now.Add(plain_.Sum({.first = at, .limit = at + 1}));
    }
    if (now.weight <= 0) return std::nullopt;
    std::optional<LevelChange> nearest;
    for (const std::span<const StepTally> steps : history_.earlier_days) {
      const LevelSignal day(measure_, steps);
      const LevelSample then = day.Sum(screen);
      const bool rises = measure_ != Measure::kCount || now.level() > then.level();
      const double score = plain_.Difference(now, then) / *noise_;
      if (score < kEvidenceOfChange || !IsLarge(rises, now, then, kRatioToEarlierDays) ||
          !IsLarge(rises, plain_.Sum(start), day.Sum(start), kRatioToEarlierDays) ||
          Excess(rises, plain_.Sum(end), then) < kSimilarRatio ||
          (nearest && nearest->rises() != rises)) {
        return std::nullopt;
      }
      if (nearest && nearest->score <= score) continue;
      nearest = Described(rises, then.level(), now);
      nearest->score = score;
    }
    nearest->limit = all_.limit;
    nearest->is_ongoing = nearest->began_earlier = true;
    return Measured(*nearest, all_);
  }

  const SeriesHistory& history_;
  const Measure measure_;
  const StepRange all_;
  const LevelSignal plain_;
  const LevelSignal shaped_;  // relative to the daily rhythm
  const double usual_;        // a level of `shaped_`
  const std::optional<double> noise_;
  std::vector<LevelChange> found_;   // rises, and then falls, each by time
  std::size_t last_core_limit_ = 0;  // of the last call of Add
};

// The step in which the events began; 0 if randomness explains the silence before it.
std::size_t BeginningOf(std::span<const StepTally> steps) {
  const auto found =
      std::ranges::find_if(steps, [](const StepTally& one) { return one.events > 0; });
  const auto first = static_cast<std::size_t>(found - steps.begin());
  const LevelSignal counts(Measure::kCount, steps);
  const double evidence = counts.Difference(counts.Sum({.first = 0, .limit = first}),
                                            counts.Sum({.first = first, .limit = steps.size()}));
  return evidence >= kEvidenceOfChange ? first : 0;
}

void JudgeCounts(const SeriesHistory& history, std::size_t begin, SeriesVerdict* verdict) {
  const std::vector<double> shape = DailyShape(history);
  ChangeSearch search(history, Measure::kCount, shape, begin);
  std::string_view obstacle = search.Obstacle();
  std::vector<LevelChange>& changes = verdict->changes;
  if (obstacle.empty()) changes = search.Run();
  const bool rises_again = std::ranges::any_of(
      changes, [](const LevelChange& one) { return one.is_ongoing && one.rises(); });
  const auto is_new = [](const LevelChange& one) { return one.kind == LevelChange::Kind::kNew; };
  if (begin > 0 && !rises_again) {
    ChangeSearch whole(history, Measure::kCount, shape, 0);
    if (whole.Obstacle().empty()) {
      for (const LevelChange& change : whole.Run()) {
        // Events that return after an outage are not new.
        const bool returns = std::ranges::any_of(changes, [&](const LevelChange& one) {
          return !one.rises() && one.first < change.first;
        });
        if (is_new(change) && !returns) changes.push_back(change);
      }
    }
  }
  if (obstacle.empty() && TotalOf(history.steps).events < kLeastEvents) obstacle = kTooFewEvents;
  if (obstacle.empty()) verdict->usual_rate = search.usual();
  if (std::ranges::any_of(changes, is_new)) verdict->usual_rate = 0;
  if (changes.empty()) verdict->not_judged[static_cast<std::size_t>(Measure::kCount)] = obstacle;
}

// Why errors or durations cannot be judged; empty: the screen has enough of them.
std::string_view LackOf(const SeriesHistory& history, Measure measure) {
  const StepTally screen = TotalOf(history.steps.subspan(history.first));
  const bool of_errors = measure == Measure::kErrors;
  if (screen.events > 0 && (of_errors ? TotalOf(history.steps).rated : screen.timed) == 0) {
    return of_errors ? "no event has a status or a level" : "no event has a duration";
  }
  return (of_errors ? screen.events : screen.timed) < kLeastEvents ? kTooFewEvents : "";
}

}  // namespace

void StepTally::Add(const StepTally& other) {
  events += other.events;
  rated += other.rated;
  errors += other.errors;
  timed += other.timed;
  log_duration += other.log_duration;
}

StepTally TotalOf(std::span<const StepTally> steps) {
  StepTally total;
  for (const StepTally& step : steps) total.Add(step);
  return total;
}

double LeastRatioOf(Measure measure) {
  return measure == Measure::kErrors ? 2 : 1.5;
}

std::string_view ToString(Measure measure) {
  constexpr std::string_view kNames[] = {"count", "errors", "duration"};
  return kNames[static_cast<std::size_t>(measure)];
}

std::string_view ToString(LevelChange::Kind kind) {
  constexpr std::string_view kNames[] = {"up", "down", "silent", "new"};
  return kNames[static_cast<std::size_t>(kind)];
}

std::optional<double> LevelOfStep(const StepTally& step, Measure measure,
                                  std::uint64_t step_seconds) {
  if (measure == Measure::kCount) return step.events / static_cast<double>(step_seconds);
  const LevelSample sample = LevelSignal(measure, {&step, 1}).Sum({.first = 0, .limit = 1});
  if (sample.weight <= 0) return std::nullopt;
  return measure == Measure::kDuration ? std::exp(sample.level()) : sample.level();
}

UsualBand UsualBandOf(std::span<const StepTally> steps, std::uint64_t step_seconds,
                      const LevelChange& change) {
  constexpr std::size_t kLeastSteps = 6;
  const std::size_t count = std::max<std::size_t>(kLongestUsual / step_seconds, kLeastSteps);
  std::span<const StepTally> before = steps.first(change.first).last(std::min(count, change.first));
  // The silence before the first events of a young series is not usual.
  before = before.subspan(BeginningOf(before));
  std::vector<double> levels;
  for (const StepTally& step : before) {
    if (const auto level = LevelOfStep(step, change.measure, step_seconds)) {
      levels.push_back(*level);
    }
  }
  if (levels.empty() || change.began_earlier) return {.low = change.usual, .high = change.usual};
  std::ranges::sort(levels);
  const std::size_t tenth = levels.size() / 10;
  return {.low = std::min(change.usual, levels[tenth]),
          .high = std::max(change.usual, levels[levels.size() - 1 - tenth])};
}

SeriesVerdict JudgeSeries(const SeriesHistory& history) {
  SeriesVerdict verdict;
  if (history.first >= history.steps.size()) {
    verdict.not_judged.fill("the time range has no complete step yet");
    return verdict;
  }
  const std::size_t begin = BeginningOf(history.steps);
  JudgeCounts(history, begin, &verdict);
  for (const Measure measure : {Measure::kErrors, Measure::kDuration}) {
    std::string_view& obstacle = verdict.not_judged[static_cast<std::size_t>(measure)];
    obstacle = LackOf(history, measure);
    if (!obstacle.empty()) continue;
    ChangeSearch search(history, measure, {}, begin);
    obstacle = search.Obstacle();
    if (obstacle.empty()) std::ranges::copy(search.Run(), std::back_inserter(verdict.changes));
  }
  return verdict;
}

}  // namespace carillon
