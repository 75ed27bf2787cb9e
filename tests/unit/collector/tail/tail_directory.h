#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/checksum.h"
#include "collector/tail/tail_files.h"

namespace carillon {

// A directory with files, and a reader that reads all there is whenever it is told to.
class TailDirectory {
 public:
  struct Disk {
    std::uint64_t inode = 0;
    std::string bytes;
  };
  static constexpr char kTail[] = "app";

  TailDirectory() { Restart(); }

  // A new process with the positions of the last one.
  void Restart(bool from_end = false) {
    const TailState state = files_.has_value() ? files_->state() : TailState{.salt = 1};
    std::set<std::string> from_ends;
    if (from_end) from_ends.insert(kTail);
    files_.emplace(state, std::set<std::string>{kTail}, from_ends);
    open_.clear();
  }

  void Write(const std::string& path, const std::string& bytes) {
    auto [file, made] = disk_.try_emplace(path, std::make_shared<Disk>());
    if (made) file->second->inode = ++inodes_;
    file->second->bytes += bytes;
  }
  void Rename(const std::string& from, const std::string& to) {
    disk_[to] = disk_.at(from);
    disk_.erase(from);
  }
  void Copy(const std::string& from, const std::string& to, std::size_t bytes = 1 << 20) {
    Write(to, disk_.at(from)->bytes.substr(0, bytes));
  }

  static FileIdentity IdentityOf(const Disk& file) { return {.device = 1, .inode = file.inode}; }

  SeenFile See(const std::string& path, const Disk& file) {
    const std::string& bytes = file.bytes;
    return {.path = path,
            .tail = kTail,
            .identity = IdentityOf(file),
            .size = bytes.size(),
            .head = bytes.substr(0, kTailHeadBytes),
            .end = bytes.substr(bytes.size() - std::min(bytes.size(), kTailBeforeBytes))};
  }

  // Patterns match `matching` of the directory, and all else is beside it.
  void Look(Duration later = std::chrono::seconds(1)) {
    now_ += later;
    std::vector<SeenFile> seen;
    for (const auto& [path, file] : disk_) {
      if (matching_.empty() || matching_.contains(path)) seen.push_back(See(path, *file));
    }
    for (const auto& [path, file] : disk_) {
      SeenFile sibling = See(path, *file);
      sibling.sibling = true;
      if (!matching_.empty() && !matching_.contains(path)) seen.push_back(sibling);
    }
    std::vector<OpenTailFile> opens;
    files_->Look(now_, seen, Contents(), &opens);
    for (const OpenTailFile& open : opens) open_[open.number] = disk_.at(open.path);
    for (const std::string& note : files_->TakeNotes()) notes_.push_back(note);
  }

  static std::optional<std::uint32_t> CrcBefore(const Disk& file, std::uint64_t offset) {
    if (file.bytes.size() < offset) return std::nullopt;
    return Crc32c(file.bytes.substr(offset - BytesBefore(offset), BytesBefore(offset)));
  }

  TailContents Contents() {
    return {.crc_before = [this](const SeenFile& one,
                                 std::uint64_t offset) -> std::optional<std::uint32_t> {
              const auto file = disk_.find(one.path);
              return file == disk_.end() ? std::nullopt : CrcBefore(*file->second, offset);
            },
            .compare =
                [this](const SeenFile& one, const TailFile& known) {
                  const auto open = open_.find(known.number);
                  return Compare(one, open != open_.end() ? *open->second : *disk_.at(known.path),
                                 known);
                }};
  }

  Comparison Compare(const SeenFile& seen, const Disk& file, const TailFile& known) const {
    using Result = Comparison::Result;
    const std::string one = disk_.at(seen.path)->bytes.substr(0, seen.size);
    const std::string& other = file.bytes;
    if (CrcBefore(file, known.offset) != known.before) return {};
    const std::size_t least = std::min(one.size(), other.size());
    const auto end = std::mismatch(one.begin(), one.begin() + least, other.begin()).first;
    const auto equal = static_cast<std::uint64_t>(end - one.begin());
    const Result result = equal < least               ? Result::kDiffer
                          : one.size() > other.size() ? Result::kLonger
                                                      : Result::kInside;
    const bool linked = std::any_of(disk_.begin(), disk_.end(),
                                    [&](const auto& entry) { return entry.second.get() == &file; });
    for (std::size_t at = 1; result == Result::kDiffer && !linked && at < other.size(); ++at) {
      if (one.size() < kLeastCopyBytes || !one.starts_with(other.substr(at))) continue;
      return {.result = Result::kLonger,
              .equal = other.size() - at,
              .size = other.size(),
              .trimmed = at,
              .linked = false,
              .read = other.find('\n', known.offset) == std::string::npos};
    }
    return {.result = result,
            .equal = equal,
            .size = other.size(),
            .linked = linked,
            .read = other.find('\n', known.offset) == std::string::npos};
  }

  // All lines that are new, in all files that are open. It looks again after a truncation.
  std::vector<std::string> Read() {
    const auto bytes_of = [this](std::uint64_t number) {
      const std::string_view bytes = open_.at(number)->bytes;
      return bytes.substr(std::min<std::uint64_t>(files_->ReadFrom(number), bytes.size()));
    };
    const auto is_truncated = [&](const auto& open) {
      return !files_->Check(open.first, bytes_of(open.first), now_);
    };
    if (std::erase_if(open_, is_truncated) > 0) Look(Duration(0));
    std::vector<std::string> lines;
    for (auto next = open_.begin(); next != open_.end();) {
      const std::uint64_t number = next++->first;
      const std::string_view bytes = bytes_of(number);
      TakeLines(number, bytes, bytes.substr(BytesBefore(files_->Find(number)->offset)), &lines);
    }
    return lines;
  }

  void TakeLines(std::uint64_t number, std::string_view bytes, std::string_view fresh,
                 std::vector<std::string>* lines) {
    std::size_t taken = 0;
    bool in_cut_line = files_->Find(number)->in_cut_line;
    for (std::size_t end; (end = fresh.find('\n', taken)) != std::string_view::npos;) {
      if (!in_cut_line) lines->emplace_back(fresh.substr(taken, end - taken));
      in_cut_line = false;
      taken = end + 1;
    }
    const std::uint64_t size = open_.at(number)->bytes.size();
    if (files_->IsFinishing(number) && !files_->IsRead(number, size) && taken < fresh.size()) {
      lines->emplace_back(fresh.substr(taken));
      taken = fresh.size();
    }
    if (taken > 0) {
      files_->Advance(files_->AfterReading(number, bytes, taken, in_cut_line), now_);
    }
    if (files_->IsFinishing(number) && files_->IsRead(number, size)) {
      files_->Close(number);
      open_.erase(number);
    }
  }

  std::optional<TailFiles> files_;
  std::map<std::string, std::shared_ptr<Disk>> disk_;
  std::map<std::uint64_t, std::shared_ptr<Disk>> open_;

  std::set<std::string> matching_;  // empty: all
  std::vector<std::string> notes_;
  std::uint64_t inodes_ = 100;
  Instant now_{std::chrono::hours(1)};
};

}  // namespace carillon
