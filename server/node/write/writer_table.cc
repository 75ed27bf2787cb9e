#include "server/node/write/writer_table.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

namespace carillon {
namespace {

// Writers fall silent *with* the last one of a dc if they were heard this shortly before it.
constexpr std::uint64_t kTogetherSeconds = 30;
// A node passes on what it has from another node about once in so many seconds.
constexpr std::uint64_t kPassOnSeconds = 16;
// A restart makes one clash. Two processes make one each second.
constexpr std::uint32_t kClashesOfSharedName = 3;
constexpr std::uint64_t kClashSeconds = 3;
constexpr std::uint64_t kSharedSeconds = 15;

void UpdateOrigin(const WriterOrigin& news, WriterOrigin* origin) {
  if (!news.address.empty()) origin->address = news.address;
  if (!news.user.empty()) origin->user = news.user;
  if (!news.cell.empty()) origin->cell = news.cell;
}

// Without a stamp, only the times of different nodes order a seal and a leave. So a seal must be
// clearly later, or a slow replica would make seconds wait for a writer that has left.
std::uint64_t StampOfLine(const HeardSealLine& line) {
  constexpr std::uint64_t kDoubtSeconds = 5;
  if (line.seal.stamp != 0) return line.seal.stamp;
  return (line.heard_at + (line.seal.leaves() ? kDoubtSeconds : 0)) * 1000;
}

void AddWithin(const EpochRange& range, MissingWriter writer, std::vector<MissingWriter>* writers) {
  writer.seconds = {.first = std::max(writer.seconds.first, range.first),
                    .limit = std::min(writer.seconds.limit, range.limit)};
  if (writer.seconds.first < writer.seconds.limit) writers->push_back(std::move(writer));
}

}  // namespace

void WriterTable::Heard::HandleSign(std::uint64_t heard_at) {
  if (at != 0 && heard_at >= at + kQuietSeconds) silence = EpochsFrom(at, heard_at);
  at = std::max(at, heard_at);
}

void WriterTable::Heard::Merge(const Heard& other) {
  if (other.sealed > sealed) std::tie(sealed, sealer) = std::tie(other.sealed, other.sealer);
  if (other.has_left != has_left) {
    if (std::tie(other.stamp, other.has_left) < std::tie(stamp, has_left)) return;
    has_left = other.has_left;
    at = other.at;  // the time of the loser does not count, and a leave is no silence
  }
  stamp = std::max(stamp, other.stamp);
  HandleSign(other.at);
}

void WriterTable::NoteProcess(const HeardSealLine& line, Writer* writer) {
  const Seal& seal = line.seal;
  if ((seal.process & kRepeats) != 0) return;
  const bool is_other = std::exchange(writer->process, seal.process) != seal.process;
  // One logger may well send late events again and again.
  const bool is_of_old_second = seal.epoch.value() + kSharedSeconds < writer->heard.sealed.value();
  // One logger's seals can overtake each other: those of a request's attempts, and those of two
  // seconds that go through different nodes.
  const Heard& heard = writer->heard;
  const bool is_overtaken = seal.epoch == heard.sealed
                                ? seal.process == heard.sealer
                                : seal.stamp != 0 && seal.stamp < heard.stamp;
  const bool clashes = is_other && seal.process != 0 && seal.epoch <= heard.sealed &&
                       !heard.has_left && !is_of_old_second && !is_overtaken;
  if (!clashes || line.heard_at == writer->clash_at) return;
  if (line.heard_at > writer->clash_at + kClashSeconds) writer->clashes = 0;
  writer->clash_at = line.heard_at;
  if (++writer->clashes >= kClashesOfSharedName) writer->shared_at = line.heard_at;
}

SealBefore WriterTable::Hear(const HeardSealLine& line, bool is_direct, const WriterOrigin& origin,
                             const Context& context) {
  const Seal& seal = line.seal;
  Writer& writer = writers_[seal.number()];
  const Heard before = writer.heard;
  if (is_direct && !seal.leaves()) NoteProcess(line, &writer);
  writer.shared_at = std::max(writer.shared_at, line.shared_at);
  writer.heard.Merge({.sealed = seal.epoch,
                      .at = line.heard_at,
                      .stamp = StampOfLine(line),
                      .has_left = seal.leaves(),
                      .sealer = seal.process & ~kRepeats});
  const bool is_named = writer.name.empty() && !seal.name.empty();
  if (is_named) writer.name = seal.name;
  if (origin != WriterOrigin()) {
    if (writer.origin == nullptr) writer.origin = std::make_unique<WriterOrigin>();
    UpdateOrigin(origin, writer.origin.get());
  }
  const Heard& heard = writer.heard;
  const bool has_changed = std::tie(heard.sealed, heard.at, heard.stamp, heard.has_left) !=
                           std::tie(before.sealed, before.at, before.stamp, before.has_left);
  // It may have come and gone since a list began.
  if (has_changed && !writer.counted && heard.at >= context.live_from) ++arrivals_;
  // A list of one bucket may not ask the replicas of a seal for all buckets.
  const bool is_needed = seal.of_all_buckets() || heard.has_left || before.has_left ||
                         heard.at / kPassOnSeconds != before.at / kPassOnSeconds;
  if (is_direct || is_named || (has_changed && is_needed)) Publish(seal.number(), &writer, context);
  Update(seal.number(), &writer, context);
  if (writers_.size() >= trim_at_) Trim(seal.of_all_buckets(), context);
  return {.sealed = before.sealed,
          .stamp = before.stamp,
          .has_left = before.has_left,
          .sealer = before.sealer};
}

void WriterTable::HearSign(std::uint64_t number, const Context& context) {
  const auto found = writers_.find(number);
  if (found == writers_.end() || found->second.heard.at >= context.now) return;
  found->second.heard.HandleSign(context.now);
  Publish(number, &found->second, context);
  Update(number, &found->second, context);
}

void WriterTable::HandleOfAll(std::uint64_t number, const Context& context) {
  const auto found = writers_.find(number);
  if (found != writers_.end()) Update(number, &found->second, context);
}

void WriterTable::HearComplete(Epoch epoch) {
  complete_ = std::max(complete_.value_or(epoch), epoch);
}

void WriterTable::HandleListed(std::uint64_t now) {
  if (newest_sign_ + kQuietSeconds <= now) quiet_since_ = newest_sign_;
}

const WriterTable::Writer* WriterTable::Find(std::uint64_t number) const {
  const auto found = writers_.find(number);
  return found == writers_.end() ? nullptr : &found->second;
}

WriterTable::Heard WriterTable::Join(std::uint64_t number, const Writer& writer,
                                     const Context& context) {
  Heard heard = writer.heard;
  const Writer* const of_all = context.of_all == nullptr ? nullptr : context.of_all->Find(number);
  if (of_all != nullptr) heard.Merge(of_all->heard);
  return heard;
}

bool WriterTable::FellSilentWithAll(std::uint64_t at) const {
  return quiet_since_ != 0 && at <= quiet_since_ && at + kTogetherSeconds >= quiet_since_;
}

bool WriterTable::HasJustReturned(std::uint64_t number, const Writer& writer,
                                  const Context& context) const {
  const auto has_returned = [&](const Writer* one) {
    return one != nullptr && FellSilentWithAll(one->heard.silence.first.value()) &&
           one->heard.silence.limit.value() >= context.live_from;
  };
  return has_returned(&writer) || (quiet_since_ != 0 && context.of_all != nullptr &&
                                   has_returned(context.of_all->Find(number)));
}

bool WriterTable::IsRecent(const Heard& heard, const Context& context) const {
  return heard.at >= context.live_from || (was_cut_off_ && FellSilentWithAll(heard.at));
}

void WriterTable::Update(std::uint64_t number, Writer* writer, const Context& context) {
  if (!was_cut_off_ && HasJustReturned(number, *writer, context)) return Judge(context);
  Count(number, writer, context);
}

void WriterTable::Count(std::uint64_t number, Writer* writer, const Context& context) {
  const Heard heard = Join(number, *writer, context);
  greatest_ = std::max(greatest_, heard.sealed);
  newest_sign_ = std::max(newest_sign_, heard.at);
  if (!heard.has_left && !IsRecent(heard, context)) {
    given_up_.insert(number);
    return Uncount(writer);
  }
  given_up_.erase(number);
  if (heard.has_left) return Uncount(writer);
  if (writer->counted == heard.sealed) return;
  if (!writer->counted) {
    ++arrivals_;
    writer->live_since = context.now;
  }
  Uncount(writer);
  writer->counted = heard.sealed;
  ++live_seals_[heard.sealed];
}

void WriterTable::Uncount(Writer* writer) {
  if (!writer->counted) return;
  const auto found = live_seals_.find(*writer->counted);
  if (--found->second == 0) live_seals_.erase(found);
  writer->counted.reset();
}

void WriterTable::Judge(const Context& context) {
  was_cut_off_ = quiet_since_ != 0 && std::ranges::any_of(writers_, [&](const auto& one) {
                   return HasJustReturned(one.first, one.second, context);
                 });
  for (auto& [number, writer] : writers_) Count(number, &writer, context);
}

void WriterTable::SetBack(Epoch horizon, const Context& context) {
  for (auto& [number, writer] : writers_) {
    if (writer.heard.sealed > horizon) writer.heard.sealed = Seal::kNothing;
    writer.heard.at = std::min(writer.heard.at, context.now);
    writer.heard.stamp = std::min(writer.heard.stamp, context.now * 1000);
    writer.heard.silence = {};
    writer.clash_at = writer.shared_at = 0;
    writer.live_since = std::min(writer.live_since, context.now);
  }
  if (complete_ > horizon) complete_.reset();
  greatest_ = {};
  newest_sign_ = quiet_since_ = 0;
  ++arrivals_;
  Judge(context);
}

void WriterTable::Publish(std::uint64_t number, Writer* writer, const Context& context) {
  changes_.erase(writer->sequence);
  writer->sequence = ++*context.sequence;
  changes_.emplace_hint(changes_.end(), writer->sequence, number);
}

void WriterTable::Erase(std::uint64_t number) {
  auto entry = writers_.extract(number);
  Uncount(&entry.mapped());
  changes_.erase(entry.mapped().sequence);
  given_up_.erase(number);
}

// Each run of a short program may be a new writer. One that has left stays while it is listed,
// because a node that has missed its leave would list it as given up. A silent one stays longer,
// because it may return with a seal for all its buckets only.
void WriterTable::Trim(bool is_of_all, const Context& context) {
  constexpr std::size_t kMinGrowth = 64;
  std::vector<std::uint64_t> obsolete;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> former;  // last sign, and number
  std::size_t live = 0;
  bool keeps_greatest = false;
  for (const auto& [number, writer] : writers_) {
    const Heard heard = Join(number, writer, context);
    if (writer.counted) ++live;
    if (heard.sealed == greatest_ && !std::exchange(keeps_greatest, true)) continue;
    // Without its leave of all buckets, the writer would seem silent in each of them.
    if (heard.has_left && heard.at < context.listed_from && !is_of_all) {
      obsolete.push_back(number);
    } else if (!writer.counted) {
      former.emplace_back(heard.at, number);
    }
  }
  std::ranges::sort(former, std::greater());
  for (std::size_t i = kMaxFormerWriters; i < former.size(); ++i) {
    obsolete.push_back(former[i].second);
  }
  for (const std::uint64_t number : obsolete) Erase(number);
  if (live > kMaxWriters) Fold(context);
  trim_at_ = (writers_.size() * 9 / 8) + kMinGrowth;
}

// Replaces the writers that were heard longest ago by one that is as slow as the slowest of them,
// and lives as long as the last. So the limit delays seconds, and completes none.
void WriterTable::Fold(const Context& context) {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> live;  // last sign, and number
  for (const auto& [number, writer] : writers_) {
    if (writer.counted) live.emplace_back(Join(number, writer, context).at, number);
  }
  std::ranges::sort(live);
  live.resize(live.size() - kMaxWriters + 1);
  const auto seal_of = [this](const auto& one) { return *writers_.at(one.second).counted; };
  const auto slowest = *std::ranges::min_element(live, {}, seal_of);
  const std::uint64_t at = live.back().first;
  const Heard heard{.sealed = seal_of(slowest), .at = at, .stamp = at * 1000};
  std::unique_ptr<WriterOrigin> origin = std::move(writers_.at(slowest.second).origin);
  for (const auto& one : live) Erase(one.second);
  // A number that no writer raises, and that another node gives only to an equal seal.
  constexpr std::uint64_t kOdd = 0x9e3779b97f4a7c15;
  const std::uint64_t number = (slowest.second + heard.sealed.value()) * kOdd % Seal::kNumbers;
  Writer& folded = writers_[number];
  folded.heard.Merge(heard);
  folded.origin = std::move(origin);
  Publish(number, &folded, context);
  Count(number, &folded, context);
}

void WriterTable::AddNews(const std::string& dc, std::uint64_t sequence,
                          std::vector<HeardSealLine>* lines) const {
  for (auto change = changes_.upper_bound(sequence); change != changes_.end(); ++change) {
    const std::uint64_t number = change->second;
    const Writer& writer = writers_.at(number);
    const Heard& heard = writer.heard;
    lines->push_back({.dc = dc,
                      .seal = {.writer = number | (heard.has_left ? Seal::kLeaves : 0),
                               .epoch = heard.sealed,
                               .name = writer.name,
                               .process = heard.sealer,
                               .stamp = heard.stamp},
                      .heard_at = heard.at,
                      .shared_at = writer.shared_at});
  }
}

void WriterTable::AddGivenUp(const std::string& dc, const EpochRange& range, std::uint64_t seconds,
                             const Context& context, std::vector<MissingWriter>* writers) const {
  for (const std::uint64_t number : given_up_) {
    const Writer& writer = writers_.at(number);
    const Heard heard = Join(number, writer, context);
    const std::uint64_t first = heard.sealed > Seal::kNothing ? heard.sealed.value() + 1 : heard.at;
    AddWithin(range, {dc, writer.NameOr(number), EpochsFrom(first, heard.at + seconds)}, writers);
  }
  if (!has_live_writer() || sealed() >= complete_) return;
  for (const auto& [number, writer] : writers_) {
    if (!writer.counted || writer.counted >= complete_) continue;
    const EpochRange silence = Join(number, writer, context).silence;
    if (silence.first.value() + kWriterWaitSeconds > silence.limit.value()) continue;
    const Epoch limit = std::min(silence.limit, Epoch(complete_->value() + 1));
    AddWithin(range, {dc, writer.NameOr(number), {Epoch(writer.counted->value() + 1), limit}},
              writers);
  }
}

Epoch WriterTable::AddOverdue(const std::string& dc, const EpochRange& range, Epoch overdue,
                              std::vector<MissingWriter>* writers) const {
  Epoch waiting = overdue;
  if (!has_live_writer() || Epoch(sealed().value() + 1) >= overdue) return waiting;
  for (const auto& [number, writer] : writers_) {
    if (!writer.counted) continue;
    const Epoch unsealed(writer.counted->value() + 1);
    if (Epoch(writer.live_since) > overdue) {
      waiting = std::min(waiting, unsealed);
    } else if (unsealed < overdue) {
      const Epoch first = *writer.counted > Seal::kNothing ? unsealed : Epoch(writer.live_since);
      AddWithin(range, {dc, writer.NameOr(number), {first, overdue}}, writers);
    }
  }
  return waiting;
}

void WriterTable::AddStatus(const std::string& dc, const Context& context,
                            std::vector<WriterStatus>* writers) const {
  for (const auto& [number, writer] : writers_) {
    const Heard heard = Join(number, writer, context);
    if (!IsRecent(heard, context) && heard.at < context.listed_from) continue;
    const WriterState former = heard.has_left ? WriterState::kLeft : WriterState::kGivenUp;
    WriterStatus& status =
        writers->emplace_back(WriterStatus{.dc = dc,
                                           .number = number,
                                           .sealed = heard.sealed,
                                           .heard_at = heard.at,
                                           .state = writer.counted ? WriterState::kLive : former,
                                           .name = writer.name});
    const Writer* const of_all = context.of_all == nullptr ? nullptr : context.of_all->Find(number);
    for (const Writer* one : {&writer, of_all}) {
      if (one == nullptr) continue;
      if (one->origin != nullptr) UpdateOrigin(*one->origin, &status.origin);
      if (one->shared_at != 0 && one->shared_at + kSharedSeconds > context.now) {
        status.is_shared = true;
      }
    }
  }
}

}  // namespace carillon
