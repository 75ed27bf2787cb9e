#include "collector/tail/tail_files.h"

#include <algorithm>

#include "base/checksum.h"

namespace carillon {

TailFiles::TailFiles(TailState state, std::set<std::string> tails, std::set<std::string> from_end)
    : state_(std::move(state)), tails_(std::move(tails)), from_end_(std::move(from_end)) {
  std::erase_if(state_.files,
                [&](const auto& entry) { return !tails_.contains(entry.second.tail); });
  for (const auto& [number, file] : state_.files) {
    watches_[number].phase = file.copy ? Phase::kAtRest : Phase::kMissed;
    if (file.copy) {
      known_[file.identity] = number;
    } else {
      missed_.insert(number);
    }
  }
}

const TailFile* TailFiles::Find(std::uint64_t number) const {
  const auto found = state_.files.find(number);
  return found == state_.files.end() ? nullptr : &found->second;
}

TailFile* TailFiles::FindKnown(const FileIdentity& identity) {
  const auto found = known_.find(identity);
  return found == known_.end() ? nullptr : &state_.files.at(found->second);
}

// It is missed, or forgotten.
void TailFiles::Lose(std::uint64_t number) {
  const auto found = known_.find(state_.files.at(number).identity);
  if (found != known_.end() && found->second == number) known_.erase(found);
}

bool TailFiles::IsOpen(const FileIdentity& identity) const {
  const auto found = known_.find(identity);
  return found != known_.end() && watches_.at(found->second).phase != Phase::kAtRest;
}

std::vector<const TailFile*> TailFiles::Missed() const {
  std::vector<const TailFile*> missed;
  for (const std::uint64_t number : missed_) missed.push_back(Find(number));
  return missed;
}

// False: all that are known are there.
bool TailFiles::MakeRoom() {
  if (state_.files.size() < kMaxTailFiles) return true;
  if (missed_.empty()) return false;
  ++forgotten_;
  Forget(*missed_.begin());
  return true;
}

// A copy is read when its original is read as far as the copy goes.
void TailFiles::MarkReadCopies() {
  for (auto& [number, file] : state_.files) {
    const TailFile* original = file.original == 0 ? nullptr : Find(file.original);
    if (original == nullptr || original->offset < file.offset) continue;
    file.original = 0;
    changed_ = true;
  }
}

void TailFiles::Forget(std::uint64_t number) {
  Lose(number);
  state_.files.erase(number);
  watches_.erase(number);
  missed_.erase(number);
  changed_ = true;
}

// What nothing was read of is not missed.
void TailFiles::Miss(std::uint64_t number, Instant now) {
  if (state_.files.at(number).offset == 0) return Forget(number);
  Watch& watch = watches_.at(number);
  watch.phase = Phase::kMissed;
  missed_.insert(number);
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

bool TailFiles::Check(std::uint64_t number, std::string_view bytes, Instant now) {
  TailFile& file = state_.files.at(number);
  const std::size_t before = BytesBefore(file.offset);
  const std::uint64_t first = ReadFrom(number);
  const bool has_head = first <= file.head.size();  // `bytes` begin in it, or at its end
  const bool goes_on = bytes.size() >= before && Crc32c(bytes.substr(0, before)) == file.before &&
                       (!has_head || bytes.starts_with(std::string_view(file.head).substr(first)));
  if (!goes_on) {
    ++replaced_;
    watches_.at(number).source = file.identity;
    Miss(number, now);
    return false;
  }
  if (has_head) {
    const std::string_view more =
        bytes.substr(file.head.size() - first, kTailHeadBytes - file.head.size());
    file.head += more;
    changed_ = changed_ || !more.empty();  // by it a copy is known
  }
  return true;
}

TailAdvance TailFiles::AfterReading(std::uint64_t number, std::string_view bytes, std::size_t taken,
                                    bool in_cut_line) const {
  const TailFile& file = state_.files.at(number);
  const std::size_t end = BytesBefore(file.offset) + taken;  // in `bytes`
  const std::size_t before = BytesBefore(file.offset + taken);
  return {.number = number,
          .offset = file.offset + taken,
          .in_cut_line = in_cut_line,
          .before = Crc32c(bytes.substr(end - before, before))};
}

void TailFiles::Advance(const TailAdvance& advance, Instant now) {
  TailFile& file = state_.files.at(advance.number);
  file.offset = advance.offset;
  file.in_cut_line = advance.in_cut_line;
  file.before = advance.before;
  watches_.at(advance.number).since = now;
}

bool TailFiles::IsFinishing(std::uint64_t number) const {
  return watches_.at(number).phase == Phase::kFinishing;
}

bool TailFiles::IsRead(std::uint64_t number, std::uint64_t size) const {
  return size == state_.files.at(number).offset || size == watches_.at(number).left_to_copy;
}

void TailFiles::Close(std::uint64_t number) {
  MarkReadCopies();
  Forget(number);
}

}  // namespace carillon
