#include "storage/accepted_loss.h"

#include <algorithm>
#include <string_view>

#include "base/model/chunk_key.h"

namespace carillon {
namespace {

constexpr const char* kAcceptedLossFile = "accepted-loss";
constexpr EpochRange kAnySecond{.first = Epoch(), .limit = Epoch(kMaxEpoch)};

std::string PathOfAcceptedLoss(const std::string& directory) {
  return directory + "/" + kAcceptedLossFile;
}

}  // namespace

Status NoteAcceptedLoss(FileSystem* files, const std::string& directory,
                        const std::vector<Loss>& losses) {
  ASSIGN_OR_RETURN(std::optional<EpochRange> all, ReadAcceptedLoss(files, directory));
  for (const Loss& loss : losses) {
    const EpochRange one = loss.seconds.first < loss.seconds.limit ? loss.seconds : kAnySecond;
    const EpochRange before = all.value_or(one);
    all = {.first = std::min(before.first, one.first), .limit = std::max(before.limit, one.limit)};
  }
  if (!all) return OkStatus();
  return ReplaceFile(files, directory, kAcceptedLossFile,
                     fmt::format("{} {}", all->first, std::min(all->limit, kAnySecond.limit)));
}

StatusOr<std::optional<EpochRange>> ReadAcceptedLoss(FileSystem* files,
                                                     const std::string& directory) {
  const std::string path = PathOfAcceptedLoss(directory);
  if (!files->Exists(path)) return std::optional<EpochRange>();
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(files, path, 4096));
  const std::string_view text = bytes;
  const std::size_t space = text.find(' ');
  if (space == std::string_view::npos) return std::optional(kAnySecond);
  const auto first = ParseDecimal("second", text.substr(0, space), kMaxEpoch);
  const auto limit = ParseDecimal("second", text.substr(space + 1), kMaxEpoch);
  if (!first.ok() || !limit.ok() || *first >= *limit) return std::optional(kAnySecond);
  return std::optional(EpochRange{.first = Epoch(*first), .limit = Epoch(*limit)});
}

Status ForgetAcceptedLoss(FileSystem* files, const std::string& directory) {
  RETURN_IF_ERROR(files->Remove(PathOfAcceptedLoss(directory)));
  return files->SyncDirectory(directory);
}

}  // namespace carillon
