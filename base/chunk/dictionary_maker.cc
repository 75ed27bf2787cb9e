#include "base/chunk/dictionary_maker.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/random.h"

namespace carillon {

DictionaryMaker::~DictionaryMaker() {
  stopping_ = true;
  thread_.Stop();
}

Status DictionaryMaker::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

std::shared_ptr<const Dictionary> DictionaryMaker::Choose(const ChunkKey& key, ByteSpan lines) {
  if (lines.empty() || lines.size() > kMaxRawBytesWithDictionary) return nullptr;
  const Instant now = options_.clock->Now();
  std::unique_lock lock(mutex_);
  attempt_ended_.wait(lock, [&] {
    if (!options_.waits || !failure_.ok()) return true;
    const auto found = places_.find(key);
    return found == places_.end() || !found->second.busy || found->second.adopted;
  });
  Places::value_type* const one = FindPlace(key, now);
  if (one == nullptr) return nullptr;
  Place& place = one->second;
  place.used = now;
  Collect(one, lines, now);
  const Duration unchecked = place.adopted && store_.is_active ? now - place.confirmed : Duration{};
  if (!place.busy && (WantsMaking(place) || unchecked >= kCheckEvery)) Enqueue(one);
  return unchecked < kLease ? place.adopted : nullptr;
}

void DictionaryMaker::Collect(Places::value_type* one, ByteSpan lines, Instant now) {
  Place& place = one->second;
  if (place.rest_bytes > 0) {
    place.rest_bytes -= std::min<std::uint64_t>(place.rest_bytes, lines.size());
    return;
  }
  if (!place.trainer) {
    if (place.busy) return;
    if (!place.adopted) {
      if (!MakeRoom(now)) return;
      held_.push_back(one);
    }
    place.trainer = std::make_unique<DictionaryTrainer>(SampleBytesOf(place));
  }
  place.trainer->Add(lines);
}

// A large sample waits longer, and so may hold events that are deleted meanwhile. The deletion
// retires the place's dictionary, and Check then drops the sample.
std::size_t DictionaryMaker::SampleBytesOf(const Place& place) const {
  const auto large = std::ranges::count_if(held_, [](const Places::value_type* one) {
    return one->second.trainer && one->second.trainer->is_large();
  });
  return place.adopted && std::cmp_less(large, kMaxLargeSamples)
             ? DictionaryTrainer::kLargeSampleBytes
             : DictionaryTrainer::kSampleBytes;
}

bool DictionaryMaker::WantsMaking(const Place& place) const {
  if (!place.trainer) return false;
  return place.trainer->IsReady() || (!place.looked && place.trainer->seen_bytes() >= kLookBytes);
}

void DictionaryMaker::Enqueue(Places::value_type* one) {
  one->second.busy = true;
  if (!std::exchange(is_started_, true)) thread_.Start([this] { Loop(); });
  thread_.Post(&*one);
}

// Null: there are too many.
DictionaryMaker::Places::value_type* DictionaryMaker::FindPlace(const ChunkKey& key, Instant now) {
  const auto found = places_.find(key);
  if (found != places_.end()) return &*found;
  if (!MakeRoom(now)) return nullptr;  // without room there would be nothing to remember of it
  if (places_.size() >= kMaxPlaces) ForgetIdle(now);
  if (places_.size() >= kMaxPlaces) return nullptr;
  return &*places_.emplace(key, Place{}).first;
}

// For one more that is held. Looks at no more than max_held.
bool DictionaryMaker::MakeRoom(Instant now) {
  if (held_.size() < options_.max_held) return true;
  const auto oldest =
      std::min_element(held_.begin(), held_.end(), [](const auto* a, const auto* b) {
        if (a->second.busy != b->second.busy) return b->second.busy;
        return a->second.used < b->second.used;
      });
  if (oldest == held_.end()) return false;
  Place& place = (*oldest)->second;
  if (place.busy || now - place.used < kIdle) return false;
  Adopt(&place, nullptr);
  places_.erase((*oldest)->first);
  held_.erase(oldest);
  return true;
}

// Of those that only rest. Looks at all, and so seldom.
void DictionaryMaker::ForgetIdle(Instant now) {
  if (now - forgot_at_ < kIdle / 10) return;
  forgot_at_ = now;
  std::erase_if(places_, [now](const Places::value_type& one) {
    const Place& place = one.second;
    const bool held = place.trainer || place.adopted || place.busy;
    return !held && now - place.used >= kIdle;
  });
}

void DictionaryMaker::Adopt(Place* place, std::shared_ptr<const Dictionary> dictionary) {
  if (dictionary && !place->adopted) adopted_.fetch_add(1, std::memory_order_relaxed);
  if (!dictionary && place->adopted) adopted_.fetch_sub(1, std::memory_order_relaxed);
  place->adopted = std::move(dictionary);
}

void DictionaryMaker::Loop() {
  while (const auto places = thread_.Wait()) {
    for (Places::value_type* const one : *places) {
      if (stopping_) return;
      Status status = Check(one);
      if (status.ok()) status = Renew(one);
      const bool is_final = status.ok() || status.code() == StatusCode::kAlreadyExists;
      {
        const std::lock_guard lock(mutex_);
        if (!status.ok()) {
          failures_.fetch_add(1, std::memory_order_relaxed);
          failure_ = status;
        }
        if (is_final) Finish(one);
        if (!is_final || WantsMaking(one->second)) Enqueue(one);
      }
      attempt_ended_.notify_all();
      if (!is_final && !thread_.Pause(options_.pause)) return;
    }
  }
}

void DictionaryMaker::Finish(Places::value_type* one) {
  Place& place = one->second;
  place.busy = false;
  if (!place.trainer && !place.adopted) std::erase(held_, one);
}

// Drops the place's dictionary if it was retired.
Status DictionaryMaker::Check(Places::value_type* one) {
  Place& place = one->second;
  if (!place.adopted || !store_.is_active) return OkStatus();  // only this thread changes it now
  const Instant asked_at = options_.clock->Now();
  ChunkKey key = one->first;
  key.number = place.adopted->id();
  ASSIGN_OR_RETURN(const bool is_active, store_.is_active(key));
  const std::lock_guard lock(mutex_);
  place.confirmed = asked_at;
  if (is_active) return OkStatus();
  Adopt(&place, nullptr);
  place.trainer.reset();  // its samples may be of deleted events
  place.rest_bytes = 0;
  place.looked = false;
  return OkStatus();
}

// Looks for a dictionary, or trains one, if that is due.
Status DictionaryMaker::Renew(Places::value_type* one) {
  Place& place = one->second;
  std::unique_lock lock(mutex_);
  if (!WantsMaking(place)) return OkStatus();
  const DictionaryTrainer trainer = *place.trainer;  // the place goes on collecting
  const std::shared_ptr<const Dictionary> current = place.adopted;
  const Instant asked_at = options_.clock->Now();
  lock.unlock();
  const auto made = Make(one->first, trainer, current);
  lock.lock();
  if (!made.ok() && made.status().code() != StatusCode::kAlreadyExists) return made.status();
  if (made.ok()) Adopt(&place, *made);
  place.confirmed = asked_at;
  place.looked = true;
  if (trainer.IsReady()) {
    place.trainer.reset();
    const std::uint64_t keep_bytes = trainer.is_large() ? kKeepBytes : kRefineBytes;
    place.rest_bytes = place.adopted ? keep_bytes : kRestBytes;
  }
  return made.status();
}

// Null: none is worth it.
StatusOr<std::shared_ptr<const Dictionary>> DictionaryMaker::Make(
    const ChunkKey& place, const DictionaryTrainer& trainer,
    const std::shared_ptr<const Dictionary>& current) const {
  DictionaryStore::Dictionaries known;
  if (store_.find) {
    ASSIGN_OR_RETURN(known, store_.find(place));
  }
  // Small gains must not use up the dictionaries that a place may have. A writer that finds none
  // cannot count them.
  const bool refines = trainer.is_large() && !known.empty() && known.size() < kFewDictionaries;
  const std::size_t min_gain = refines ? kRefinedGainPercent : DictionaryTrainer::kMinGainPercent;
  if (current) known.insert(known.begin(), current);
  std::shared_ptr<const Dictionary> best = trainer.BestOf(known);
  if (!trainer.IsReady() || stopping_) return best;
  // The same samples must not get the id of a dictionary that was retired or removed.
  std::optional<Bytes> bytes = trainer.Train(static_cast<std::uint32_t>(RandomSeed()));
  if (!bytes) return best;
  ASSIGN_OR_RETURN(const auto fresh, Dictionary::Load(*std::move(bytes)));
  if (stopping_ || (best && !trainer.IsWorthIt(*fresh, *best, min_gain))) return best;
  ChunkKey key = place;
  key.number = fresh->id();
  RETURN_IF_ERROR(store_.store(key, fresh->bytes()));
  return fresh;
}

}  // namespace carillon
