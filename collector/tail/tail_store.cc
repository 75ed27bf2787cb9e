#include "collector/tail/tail_store.h"

#include <optional>
#include <utility>

#include "base/process/log.h"
#include "base/random.h"

namespace carillon {
namespace {

constexpr char kFileName[] = "TAIL";
constexpr char kSecondName[] = "TAIL.2";  // the same bytes, written after the first

StatusOr<std::optional<TailState>> ReadState(FileSystem* files, const std::string& path) {
  if (!files->Exists(path)) return std::optional<TailState>();
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(files, path, kMaxTailStateBytes));
  ASSIGN_OR_RETURN(TailState state, DecodeTailState(bytes));
  return std::optional(std::move(state));
}

}  // namespace

StatusOr<std::unique_ptr<TailStore>> TailStore::Open(FileSystem* files, std::string directory) {
  std::unique_ptr<TailStore> store(new TailStore(files, std::move(directory)));
  const std::string path = store->directory_ + "/" + kFileName;
  const std::string second_path = store->directory_ + "/" + kSecondName;
  auto first = ReadState(files, path);
  auto second = ReadState(files, second_path);
  const bool has_second = second.ok() && second->has_value();
  if (first.ok() && !first->has_value()) {
    LogInfo("tail: {} is missing: files are read as if new{}", path,
            has_second ? ", so lines may come twice. To go on where reading ended, stop, copy " +
                             second_path + " to it, and start again"
                       : "");
    store->state_.salt = RandomSeed();
    return store;
  }
  if (!first.ok()) {
    if (first.status().code() != StatusCode::kDataLoss || !has_second) {
      return Annotate(first.status(), path + " (without it all files would be read as if new)");
    }
    LogWarning("tail: {} is damaged ({}): positions are taken from {}", path,
               Message(first.status()), second_path);
    store->state_ = **std::move(second);
    return store;
  }
  store->state_ = **std::move(first);
  if (has_second && IsAhead(**second, store->state_)) {
    LogWarning("tail: {} is an older copy: positions are taken from {}, which is newer", path,
               second_path);
    store->state_ = **std::move(second);
    return store;
  }
  store->saved_ = has_second && **second == store->state_;
  return store;
}

void TailStore::Believe(const IntakeRequest& request) {
  const std::lock_guard lock(mutex_);
  for (const PreparedEvent& event : request.events) carillon::Believe(event.id, &state_);
}

TailState TailStore::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

void TailStore::Set(TailState state) {
  const std::lock_guard lock(mutex_);
  saved_ = saved_ && state == state_;
  state_ = std::move(state);
}

void TailStore::Advance(const std::vector<TailAdvance>& advances) {
  const std::lock_guard lock(mutex_);
  for (const TailAdvance& advance : advances) {
    const auto found = state_.files.find(advance.number);
    if (found == state_.files.end()) continue;
    TailFile& file = found->second;
    file.offset = advance.offset;
    file.in_cut_line = advance.in_cut_line;
    file.before = advance.before;
    saved_ = false;
  }
}

Status TailStore::Save() {
  const std::lock_guard saving(saving_);
  Bytes bytes;
  {
    const std::lock_guard lock(mutex_);
    if (saved_) return OkStatus();
    bytes = EncodeTailState(state_);
    saved_ = true;
  }
  Status status = ReplaceFile(files_, directory_, kFileName, bytes);
  if (status.ok()) status = ReplaceFile(files_, directory_, kSecondName, bytes);
  const std::lock_guard lock(mutex_);
  saved_ = saved_ && status.ok();
  save_error_ = status;
  return status;
}

Status TailStore::save_error() const {
  const std::lock_guard lock(mutex_);
  return save_error_;
}

}  // namespace carillon
