// TailFiles::Look: what becomes of the files that are there.
#include <algorithm>

#include "base/checksum.h"
#include "collector/tail/tail_files.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxNames = 16;

// Devices of some file systems have other numbers after a reboot.
bool IsSame(const TailFile& file, const SeenFile& seen) {
  return file.identity.inode == seen.identity.inode &&
         file.identity.born_ns == seen.identity.born_ns &&
         (file.identity.device == seen.identity.device || file.path == seen.path);
}

bool MayGoOn(const TailFile& file, const SeenFile& seen) {
  return seen.size >= file.offset && seen.head.starts_with(file.head);
}

// As if all of it had been read.
void SetRead(const SeenFile& seen, TailFile* file) {
  file->offset = seen.size;
  file->head = seen.head;
  file->before = Crc32c(seen.end);
  file->in_cut_line = seen.size > 0 && !seen.end.ends_with('\n');
}

}  // namespace

// The one that it goes on as. kSame: by its inode; the newest, as an older one was there before it
// was truncated. kCopy: by its bytes alone; the one of which most is read.
TailFile* TailFiles::FindMissed(const SeenFile& seen, Likeness likeness,
                                const TailContents& contents) {
  TailFile* best = nullptr;
  for (auto entry = state_.files.rbegin(); entry != state_.files.rend(); ++entry) {
    TailFile& file = entry->second;
    if (watches_.at(entry->first).phase != Phase::kMissed || !MayGoOn(file, seen)) continue;
    const bool is_same = IsSame(file, seen);
    const bool may_have_copy = file.offset > 0 && !watches_.at(entry->first).was_copy;
    if (!is_same && (likeness == Likeness::kSame || !may_have_copy)) continue;
    if (best != nullptr && file.offset <= best->offset) continue;
    if (contents.crc_before(seen, file.offset) != file.before) continue;
    best = &file;
    if (likeness == Likeness::kSame) break;
  }
  return best;
}

// False: it is not known, or has grown since it was laid to rest.
bool TailFiles::LookAtKnown(const SeenFile& seen) {
  const TailFile* known = FindKnown(seen.identity);
  if (known == nullptr) return false;
  TailFile& file = state_.files.at(known->number);
  Watch& watch = watches_.at(file.number);
  if (watch.phase == Phase::kAtRest && seen.size != file.offset) {
    if (seen.size < file.offset) {
      Forget(file.number);
    } else {
      watch.phase = Phase::kMissed;
      watch.was_copy = true;
      known_.erase(file.identity);
    }
    return false;
  }
  if (seen.sibling || watch.seen) return true;
  watch.seen = true;
  if (watch.phase != Phase::kAtRest) watch.phase = Phase::kFollowed;
  if (file.path != seen.path) {
    if (watch.left.size() < kMaxNames) watch.left.insert(file.path);
    file.path = seen.path;
    changed_ = true;
  }
  return true;
}

std::string_view TailFiles::HeadOf(std::uint64_t number) const {
  const std::string& read = state_.files.at(number).head;
  const std::string& seen = watches_.at(number).head;
  return read.size() < seen.size() ? seen : read;
}

// Whether a longer file begins like it: it may be a copy of that.
bool TailFiles::MayBeInside(const SeenFile& seen, const std::vector<SeenFile>& others) const {
  return std::any_of(others.begin(), others.end(), [&](const SeenFile& other) {
    if (other.sibling || other.size < seen.size || other.identity == seen.identity) return false;
    const TailFile* known = other.head.empty() ? FindKnown(other.identity) : nullptr;
    return BeginAlike(seen.head, known == nullptr ? other.head : HeadOf(known->number));
  });
}

// Whether it is a copy of a file that was truncated, and ends before what was read of that.
bool TailFiles::IsInsideMissed(const SeenFile& seen, const TailContents& contents) const {
  for (const auto& [number, watch] : watches_) {
    const TailFile& file = state_.files.at(number);
    const bool may_be = watch.phase == Phase::kMissed && file.offset > seen.size &&
                        BeginAlike(seen.head, file.head);
    if (!may_be) continue;
    for (auto mark = watch.marks.rbegin(); mark != watch.marks.rend(); ++mark) {
      if (mark->offset > seen.size) continue;
      const bool inside = mark->offset > 0 && mark->until + kTailHoldBack >= watch.since &&
                          contents.crc_before(seen, mark->offset) == mark->before;
      if (inside) return true;
      break;
    }
  }
  return false;
}

// Whether it may still become a copy of a file that is missed.
bool TailFiles::WaitsForMissed(Instant now, const SeenFile& seen) {
  if (!state_.started.contains(seen.tail)) return false;
  const auto like = std::find_if(state_.files.begin(), state_.files.end(), [&](const auto& entry) {
    return watches_.at(entry.first).phase == Phase::kMissed && seen.size < entry.second.offset &&
           BeginAlike(seen.head, entry.second.head);
  });
  if (like == state_.files.end()) return false;
  if (now - Hold(now, seen).first < kTailHoldBack) return true;
  notes_.push_back(
      fmt::format("{} starts with the same bytes as {}, which is gone: reading it as a new file, "
                  "so lines in both files are sent twice",
                  seen.path, like->second.path));
  return false;
}

HeldFile& TailFiles::Hold(Instant now, const SeenFile& seen) {
  auto [entry, is_new] = held_.try_emplace(seen.identity, HeldFile{.first = now, .grown = now});
  HeldFile& held = entry->second;
  const bool same = seen.size >= held.seen.size && seen.head.starts_with(held.seen.head);
  if (!same) held = {.first = held.first};  // it was truncated
  if (seen.size != held.seen.size) held.grown = now;
  held.seen = seen;
  return held;
}

// Files that it may be a copy of. First those that had its name and are gone, the last of them
// first; then those that begin like it, by how much of them is read: one may be a copy of another.
std::vector<std::uint64_t> TailFiles::Leaders(const SeenFile& seen) const {
  std::vector<std::uint64_t> replaced;
  std::vector<std::uint64_t> alike;
  for (auto entry = watches_.rbegin(); entry != watches_.rend(); ++entry) {
    const auto& [number, watch] = *entry;
    if (watch.phase == Phase::kMissed) continue;
    const std::string_view head = HeadOf(number);  // empty: nothing was there when it was seen
    if (!watch.seen && state_.files.at(number).path == seen.path) {
      replaced.push_back(number);
    } else if (head.empty() || BeginAlike(seen.head, head)) {
      alike.push_back(number);
    }
  }
  std::stable_sort(alike.begin(), alike.end(), [&](std::uint64_t a, std::uint64_t b) {
    return state_.files.at(a).offset > state_.files.at(b).offset;
  });
  replaced.insert(replaced.end(), alike.begin(), alike.end());
  return replaced;
}

// Up to where it need not be compared with `known`: both have been read up to there, by this
// process or one before it.
std::uint64_t TailFiles::EqualStart(const SeenFile& seen, const TailFile& known,
                                    const TailContents& contents) {
  const TailFile* own = FindMissed(seen, Likeness::kSame, contents);
  if (own == nullptr || own->offset > known.offset) return 0;
  const SeenFile there{.path = known.path, .identity = known.identity};
  return contents.crc_before(there, own->offset) == own->before ? own->offset : 0;
}

// Whether it is held back, or goes on where another file is read to.
bool TailFiles::IsCopy(Instant now, const SeenFile& seen, const TailContents& contents,
                       std::vector<OpenTailFile>* opens) {
  const std::vector<std::uint64_t> leaders = Leaders(seen);
  if (leaders.empty()) return false;
  HeldFile& held = Hold(now, seen);
  for (const std::uint64_t number : leaders) {
    const TailFile& known = state_.files.at(number);
    const Watch& watch = watches_.at(number);
    const Comparison compared = contents.compare(
        seen, known, number == held.leader ? held.equal : EqualStart(seen, known, contents));
    const bool in_place =
        watch.phase != Phase::kAtRest &&
        (watch.left.contains(seen.path) || (!watch.seen && seen.path == known.path));
    const CopyVerdict verdict = JudgeCopy(compared, in_place, now - held.grown);
    if (verdict == CopyVerdict::kAnother) continue;
    if (verdict == CopyVerdict::kGoesOn) {
      const TailFile* missed = FindMissed(seen, Likeness::kCopy, contents);
      if (missed != nullptr && missed->offset > known.offset) return false;
      if (IsInsideMissed(seen, contents)) return false;
      GoOnBehind(now, seen, known, compared, contents, opens);
      return true;
    }
    // When it was truncated, what was known of its copy before stands.
    if (compared.result == Comparison::Result::kUnknown) return true;
    held.leader = number;
    // The truncation of a file of which nothing is read goes unnoticed.
    held.equal = known.offset == 0 ? 0 : compared.equal;
    held.inside = compared.result == Comparison::Result::kInside;
    const bool finished = compared.equal == compared.size ||
                          (now - held.grown >= kRestAfter && seen.size >= kLeastCopyBytes);
    if (held.inside && seen.size <= known.offset && finished) Rest(now, seen);
    return true;
  }
  // It is no copy after all: what was taken for one is its own.
  if (TailFile* own = FindOwn(seen); own != nullptr && watches_.at(own->number).was_copy) {
    Forget(own->number);
  }
  held.leader = 0;
  held.equal = 0;
  held.inside = false;
  return false;
}

void TailFiles::Settle(Instant now, const SeenFile& seen, const TailContents& contents,
                       std::vector<OpenTailFile>* opens) {
  const bool from_end = !state_.started.contains(seen.tail) && from_end_.contains(seen.tail);
  const bool may_be_new = !seen.sibling && seen.size > 0;
  if (may_be_new && !from_end && IsCopy(now, seen, contents, opens)) return;
  TailFile* own = FindMissed(seen, Likeness::kSame, contents);
  TailFile* missed = FindMissed(seen, Likeness::kCopy, contents);
  if (missed == nullptr || (own != nullptr && own->offset == missed->offset)) missed = own;
  if (missed == own && may_be_new && IsInsideMissed(seen, contents)) return Rest(now, seen);
  if (missed != nullptr) {
    if (own != nullptr && own != missed) Forget(own->number);
    return Follow(now, seen, missed, opens);
  }
  if (may_be_new && !WaitsForMissed(now, seen)) Begin(now, seen, opens);
}

void TailFiles::Follow(Instant now, const SeenFile& seen, TailFile* file,
                       std::vector<OpenTailFile>* opens) {
  Watch& watch = watches_.at(file->number);
  watch.phase = seen.sibling ? Phase::kLeaving : Phase::kFollowed;
  watch.since = now;
  watch.seen = true;
  watch.head = seen.head;
  watch.left.clear();
  if (IsSame(*file, seen) && file->path != seen.path) watch.left.insert(file->path);
  // A process that was killed before it had saved them has left none, but its position.
  const std::size_t head = std::min<std::uint64_t>(file->offset, kTailHeadBytes);
  if (file->head.size() < head) file->head = seen.head.substr(0, head);
  file->identity = seen.identity;
  file->path = seen.path;
  known_[seen.identity] = file->number;
  changed_ = true;
  opens->push_back({file->number, seen.path, seen.identity});
}

// `known` is read to its end, and is the beginning of the seen file.
void TailFiles::GoOnBehind(Instant now, const SeenFile& seen, const TailFile& known,
                           const Comparison& compared, const TailContents& contents,
                           std::vector<OpenTailFile>* opens) {
  if (!MakeRoom()) {
    ++too_many_;
    return;
  }
  TailFile file = known;
  if (const TailFile* own = FindOwn(seen); own != nullptr) Forget(own->number);
  file.number = state_.next_number++;
  file.tail = seen.tail;
  file.path = seen.path;
  file.identity = seen.identity;
  if (compared.trimmed > 0) {
    file.offset -= std::min(file.offset, compared.trimmed);
    file.head = seen.head.substr(0, std::min<std::uint64_t>(file.offset, kTailHeadBytes));
    file.before = contents.crc_before(seen, file.offset).value_or(0);
    file.in_cut_line = file.in_cut_line && file.offset > 0;
  }
  notes_.push_back(fmt::format("{} was replaced by a copy of itself: continuing at byte {}",
                               seen.path, file.offset));
  watches_.at(known.number).left_to_copy = compared.size;
  watches_[file.number] = {};
  TailFile& kept = state_.files[file.number] = std::move(file);
  Follow(now, seen, &kept, opens);
}

// What it was before it grew; nullptr: it was not known.
TailFile* TailFiles::FindOwn(const SeenFile& seen) {
  for (auto entry = state_.files.rbegin(); entry != state_.files.rend(); ++entry) {
    TailFile& file = entry->second;
    const bool missed = watches_.at(entry->first).phase == Phase::kMissed;
    if (missed && IsSame(file, seen) && MayGoOn(file, seen)) return &file;
  }
  return nullptr;
}

// All of it was read elsewhere.
void TailFiles::Rest(Instant now, const SeenFile& seen) {
  TailFile* file = FindOwn(seen);
  if (file == nullptr) {
    if (!MakeRoom()) return;
    notes_.push_back(fmt::format("{} is a copy of lines already read: skipping it", seen.path));
    ++copies_;
    const std::uint64_t number = state_.next_number++;
    file = &(state_.files[number] = {.number = number, .tail = seen.tail});
  }
  SetRead(seen, file);
  file->path = seen.path;
  file->identity = seen.identity;
  known_[seen.identity] = file->number;
  watches_[file->number] = {.phase = Phase::kAtRest, .since = now, .seen = true};
  changed_ = true;
}

void TailFiles::Begin(Instant now, const SeenFile& seen, std::vector<OpenTailFile>* opens) {
  if (!MakeRoom()) {
    ++too_many_;
    return;
  }
  TailFile file{.number = state_.next_number++, .tail = seen.tail, .path = seen.path};
  if (!state_.started.contains(seen.tail) && from_end_.contains(seen.tail)) SetRead(seen, &file);
  watches_[file.number] = {};
  TailFile& kept = state_.files[file.number] = std::move(file);
  Follow(now, seen, &kept, opens);
}

// First all that are what they were, then copies, then what is new; the longest first, as a copy
// that is not whole is shorter than its original.
void TailFiles::Look(Instant now, const std::vector<SeenFile>& seen, const TailContents& contents,
                     std::vector<OpenTailFile>* opens) {
  for (auto& [number, watch] : watches_) {
    watch.seen = false;
    if (watch.since == Instant()) watch.since = now;
  }
  std::vector<const SeenFile*> others;
  for (const SeenFile& one : seen) {
    if (!LookAtKnown(one)) others.push_back(&one);
  }
  std::vector<const SeenFile*> unsettled;
  for (const SeenFile* one : others) {
    if (LookAtKnown(*one)) continue;
    TailFile* same = FindMissed(*one, Likeness::kSame, contents);
    const TailFile* most = FindMissed(*one, Likeness::kCopy, contents);
    const bool may_be_copy = same == nullptr || watches_.at(same->number).was_copy ||
                             (most != nullptr && most->offset > same->offset) ||
                             held_.contains(one->identity) || MayBeInside(*one, seen);
    if (may_be_copy) {
      unsettled.push_back(one);
    } else {
      Follow(now, *one, same, opens);
    }
  }
  std::stable_sort(unsettled.begin(), unsettled.end(), [](const SeenFile* a, const SeenFile* b) {
    return a->sibling == b->sibling ? a->size > b->size : b->sibling;
  });
  for (const SeenFile* one : unsettled) {
    if (!LookAtKnown(*one)) Settle(now, *one, contents, opens);
  }
  for (const std::string& tail : tails_) {
    if (state_.started.insert(tail).second) changed_ = true;
  }
  std::erase_if(held_, [&](const auto& held) {
    return FindKnown(held.first) != nullptr ||
           std::none_of(others.begin(), others.end(),
                        [&](const SeenFile* one) { return one->identity == held.first; });
  });
  Age(now);
}

void TailFiles::Age(Instant now) {
  std::vector<std::uint64_t> old;
  for (auto& [number, watch] : watches_) {
    if (watch.phase == Phase::kFollowed && !watch.seen) {
      watch.phase = Phase::kLeaving;
      watch.since = now;
    } else if (watch.phase == Phase::kLeaving && now - watch.since >= kLeaveAfter) {
      watch.phase = Phase::kFinishing;
    } else if (watch.phase == Phase::kAtRest && watch.seen) {
      watch.since = now;
    } else if (watch.phase == Phase::kAtRest && now - watch.since >= kForgetAfter) {
      old.push_back(number);
    } else if (watch.phase == Phase::kMissed && now - watch.since >= kForgetAfter) {
      const TailFile& file = state_.files.at(number);
      notes_.push_back(
          fmt::format("{} was truncated or removed, and no copy was found within an hour: any "
                      "lines after byte {} are lost",
                      file.path, file.offset));
      ++forgotten_;
      old.push_back(number);
    }
  }
  for (const std::uint64_t number : old) Forget(number);
}

}  // namespace carillon
