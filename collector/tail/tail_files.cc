#include "collector/tail/tail_files.h"

#include <algorithm>

#include "base/checksum.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxMarks = 32;

}  // namespace

TailFiles::TailFiles(TailState state, std::set<std::string> tails, std::set<std::string> from_end)
    : state_(std::move(state)), tails_(std::move(tails)), from_end_(std::move(from_end)) {
  std::erase_if(state_.files,
                [&](const auto& entry) { return !tails_.contains(entry.second.tail); });
  for (const auto& [number, file] : state_.files) watches_[number] = {};
}

const TailFile* TailFiles::Find(std::uint64_t number) const {
  const auto found = state_.files.find(number);
  return found == state_.files.end() ? nullptr : &found->second;
}

const TailFile* TailFiles::FindKnown(const FileIdentity& identity) const {
  const auto found = known_.find(identity);
  return found == known_.end() ? nullptr : &state_.files.at(found->second);
}

// It is missed, or forgotten.
void TailFiles::Lose(std::uint64_t number) {
  const auto found = known_.find(state_.files.at(number).identity);
  if (found != known_.end() && found->second == number) known_.erase(found);
}

bool TailFiles::IsKnown(const FileIdentity& identity, std::uint64_t size) const {
  const TailFile* known = FindKnown(identity);
  if (known == nullptr) return false;
  return watches_.at(known->number).phase != Phase::kAtRest || known->offset == size;
}

std::vector<const TailFile*> TailFiles::Missed() const {
  std::vector<const TailFile*> missed;
  for (const auto& [number, file] : state_.files) {
    if (watches_.at(number).phase == Phase::kMissed) missed.push_back(&file);
  }
  return missed;
}

// False: all that are known are there.
bool TailFiles::MakeRoom() {
  if (state_.files.size() < kMaxTailFiles) return true;
  for (const auto& [number, watch] : watches_) {
    if (watch.phase != Phase::kMissed) continue;
    ++forgotten_;
    Forget(number);
    return true;
  }
  return false;
}

// What was held back because it is a part of `leader` is read with it.
void TailFiles::LetCopiesRest(std::uint64_t leader, Instant now) {
  std::vector<SeenFile> copies;
  for (auto& [identity, held] : held_) {
    if (held.leader != leader) continue;
    const bool read = held.inside && held.seen.size <= state_.files.at(leader).offset;
    if (read) copies.push_back(held.seen);
    held.leader = 0;
    held.equal = 0;
  }
  for (const SeenFile& copy : copies) Rest(now, copy);
}

void TailFiles::Forget(std::uint64_t number) {
  Lose(number);
  state_.files.erase(number);
  watches_.erase(number);
  changed_ = true;
}

// What nothing was read of is not missed.
void TailFiles::Miss(std::uint64_t number, Instant now) {
  if (state_.files.at(number).offset == 0) return Forget(number);
  LetCopiesRest(number, now);
  Watch& watch = watches_.at(number);
  watch.phase = Phase::kMissed;
  Lose(number);
  watch.since = now;
  changed_ = true;
}

void TailFiles::HandleNotOpen(std::uint64_t number, Instant now) {
  if (state_.files.contains(number)) Miss(number, now);
}

std::uint64_t TailFiles::ReadFrom(std::uint64_t number) const {
  const TailFile& file = state_.files.at(number);
  return file.offset - BytesBefore(file.offset);
}

std::optional<std::string_view> TailFiles::Check(std::uint64_t number, std::string_view bytes,
                                                 std::uint64_t size, Instant now,
                                                 std::uint64_t* instead) {
  const TailFile& file = state_.files.at(number);
  const std::size_t before = BytesBefore(file.offset);
  const bool goes_on = size >= file.offset && bytes.size() >= before &&
                       Crc32c(bytes.substr(0, before)) == file.before;
  if (file.offset == 0) {  // it may have been truncated since it was compared
    watches_.at(number).head = bytes.substr(0, kTailHeadBytes);
    for (auto& [identity, held] : held_) {
      if (held.leader == number && !BeginAlike(bytes, held.seen.head)) held.inside = false;
    }
  }
  if (goes_on) return bytes.substr(before);
  *instead = Replace(number, now);
  return std::nullopt;
}

std::uint64_t TailFiles::Replace(std::uint64_t number, Instant now) {
  ++replaced_;
  const TailFile old = state_.files.at(number);
  const bool followed = watches_.at(number).phase == Phase::kFollowed;
  Miss(number, now);
  if (!followed || !MakeRoom()) return 0;
  const std::uint64_t next = state_.next_number++;
  state_.files[next] = {
      .number = next, .tail = old.tail, .path = old.path, .identity = old.identity};
  known_[old.identity] = next;
  watches_[next] = {.phase = Phase::kFollowed, .since = now, .seen = true};
  return next;
}

TailAdvance TailFiles::AfterReading(std::uint64_t number, std::string_view bytes, std::size_t taken,
                                    bool in_cut_line) const {
  const TailFile& file = state_.files.at(number);
  const std::size_t end = BytesBefore(file.offset) + taken;  // in `bytes`
  TailAdvance after{.number = number,
                    .offset = file.offset + taken,
                    .in_cut_line = in_cut_line,
                    .head = file.head};
  const std::uint64_t first = file.offset - BytesBefore(file.offset);
  const std::size_t head = file.head.size();
  if (head < kTailHeadBytes && first <= head && head < after.offset) {
    const std::string_view known = bytes.substr(0, end);
    after.head += known.substr(head - first, kTailHeadBytes - head);
  }
  const std::size_t before = BytesBefore(after.offset);
  after.before = Crc32c(bytes.substr(end - before, before));
  return after;
}

void TailFiles::Advance(const TailAdvance& advance, Instant now) {
  TailFile& file = state_.files.at(advance.number);
  Watch& watch = watches_.at(advance.number);
  while (!watch.marks.empty() &&
         (watch.marks.size() >= kMaxMarks || now - watch.marks.front().until > kTailHoldBack)) {
    watch.marks.pop_front();
  }
  watch.marks.push_back({file.offset, file.before, now});
  file.offset = advance.offset;
  file.in_cut_line = advance.in_cut_line;
  // By it a copy is known: not to be lost with this process.
  changed_ = changed_ || file.head != advance.head;
  file.head = advance.head;
  file.before = advance.before;
  watch.since = now;
}

bool TailFiles::IsFinishing(std::uint64_t number) const {
  return watches_.at(number).phase == Phase::kFinishing;
}

bool TailFiles::IsRead(std::uint64_t number, std::uint64_t size) const {
  return size == state_.files.at(number).offset || size == watches_.at(number).left_to_copy;
}

void TailFiles::Close(std::uint64_t number) {
  LetCopiesRest(number, watches_.at(number).since);
  Forget(number);
}

}  // namespace carillon
