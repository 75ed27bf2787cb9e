#include "feed/services/backup/repository.h"

#include <algorithm>
#include <ranges>
#include <type_traits>

#include "base/time/backoff.h"

namespace carillon::backup {
namespace {

using std::chrono_literals::operator""ms;

// A prune may remove files between two requests. The reader then begins again.
constexpr int kMaxListRounds = 5;

Status DamageOf(const std::string& file, const Status& why) {
  if (why.code() != StatusCode::kDataLoss) return Annotate(why, file);
  return DataLoss("{}: damaged: {}", file, Message(why));
}

// Whoever owns the other files, such as a node, may one day empty the directory.
Status CheckHasNoOtherFiles(const std::string& place, const FilePage& top) {
  const std::set<std::string> expected = {kIdentityName, kStatesRoot,   kPacksRoot,
                                          kCatalogsRoot, kReceiptsRoot, "lost+found/"};
  std::vector<std::string> names = top.directories;
  for (const ListedFile& file : top.files) names.push_back(file.name);
  for (const std::string& name : names) {
    if (name.empty() || name.starts_with('.') || expected.contains(name)) continue;
    return FailedPrecondition("{} has no backup, but other files, such as {}: use an empty one",
                              place, name);
  }
  return OkStatus();
}

Status BackupIsGone(const KnownBackup& backup) {
  return DataLoss(
      "the backup in {} is gone: mount its disk, or bring its files back. To begin a new backup "
      "there, run carillon backup forget{} with that destination, and start the backup again",
      backup.place, backup.bucket.empty() ? "" : " --bucket " + backup.bucket);
}

}  // namespace

std::string ToString(const Damage& damage) {
  return fmt::format("{}: {}", damage.file, damage.reason);
}

std::vector<FileId> FileSet::Missing() const {
  std::vector<FileId> missing;
  for (const auto& [id, token] : receipts) {
    if (!files.contains(id) && (missing.empty() || missing.back() != id)) missing.push_back(id);
  }
  return missing;
}

Bytes FileSet::Token() const {
  Bytes newest;
  for (const auto& [id, token] : receipts) {
    if (!files.contains(id)) return {};
    if (!token.empty()) newest = token;
  }
  return newest;
}

template <typename Request>
auto Repository::Repeat(const Request& request) -> decltype(request()) {
  Instant give_up;  // from the first failure on, because one write of a pack may take minutes
  for (std::uint64_t failures = 1;; ++failures) {
    auto result = request();
    Status status;
    if constexpr (std::is_same_v<decltype(result), Status>) {
      status = result;
    } else {
      status = result.status();
    }
    if (failures == 1) give_up = environment_->Now() + patience_;
    if (status.code() != StatusCode::kUnavailable || environment_->Now() >= give_up) return result;
    environment_->Sleep(BackoffAfter(failures, 20ms, 2000ms));
  }
}

FileId Repository::NewId(const FileId& after) const {
  return NextFileId(after, Now(), environment_->RandomNumber());
}

Status Repository::Create(const std::string& name, const FileContent& content) {
  const Status status =
      Repeat([&] { return destination_->Create(name, content, [] { return true; }); });
  if (status.code() != StatusCode::kAlreadyExists) return status;
  // It must be the file of an earlier try.
  ASSIGN_OR_RETURN(const auto size, Repeat([&] { return destination_->SizeOf(name); }));
  if (size == content.bytes().size()) return OkStatus();
  return Unavailable("{} refuses to create {} as if that file existed, but does not have it",
                     place(), name);
}

StatusOr<std::optional<Bytes>> Repository::Get(const std::string& name, FileRange range) {
  return Repeat([&] { return destination_->Get(name, range); });
}

Status Repository::Remove(const std::string& name) {
  return Repeat([&] { return destination_->Remove(name); });
}

Status Repository::RemoveLeftovers(std::uint64_t before) {
  return destination_->RemoveLeftovers(WallTime(std::chrono::seconds(before)));
}

Status Repository::ForEachFile(const std::string& prefix,
                               const std::function<void(const ParsedName&, std::uint64_t)>& visit) {
  FileQuery query{.prefix = prefix};
  do {
    ASSIGN_OR_RETURN(FilePage page, Repeat([&] { return destination_->List(query); }));
    if (!page.next.empty() && page.next == query.token) {
      return FailedPrecondition(
          "{} returns the same page of a list again, so its files cannot be listed", place());
    }
    for (const ListedFile& file : page.files) {
      if (const std::optional<ParsedName> name = ParseName(file.name)) visit(*name, file.size);
    }
    query.token = std::move(page.next);
  } while (!query.token.empty());
  return OkStatus();
}

StatusOr<Uuid> Repository::ReadIdentity() {
  constexpr std::uint64_t kMaxIdentityBytes = 4096;
  ASSIGN_OR_RETURN(auto file, Get(kIdentityName, {.length = kMaxIdentityBytes}));
  if (!file) {
    ASSIGN_OR_RETURN(const FileSet states, ListStates());
    if (states == FileSet()) return NotFound("{} has no backup", place());
    // Another process may have begun the backup just now.
    ASSIGN_OR_RETURN(file, Get(kIdentityName, {.length = kMaxIdentityBytes}));
    if (!file) return DataLoss("{}/{}: missing", place(), kIdentityName);
  }
  const StatusOr<Uuid> cluster = DecodeIdentity(*file);
  if (cluster.ok()) return cluster;
  return DamageOf(fmt::format("{}/{}", place(), kIdentityName), cluster.status());
}

Status Repository::Claim(const Uuid& cluster, const std::vector<KnownBackup>& known) {
  StatusOr<Uuid> owner = ReadIdentity();
  if (owner.status().code() == StatusCode::kNotFound) {
    for (const KnownBackup& one : known) {
      if (destination_->IsAlso(one.place)) return BackupIsGone(one);
    }
    const FileQuery top{.is_shallow = true};
    ASSIGN_OR_RETURN(const FilePage page, Repeat([&] { return destination_->ListAll(top); }));
    RETURN_IF_ERROR(CheckHasNoOtherFiles(place(), page));
    RETURN_IF_ERROR(Create(kIdentityName, FileContent(EncodeIdentity(cluster))));
    owner = ReadIdentity();
  }
  if (!owner.ok() || *owner == cluster) return owner.status();
  return FailedPrecondition(
      "{} has the backup of another cluster ({}), and this is cluster {}: use a new destination",
      place(), *owner, cluster);
}

Status Repository::CheckClaim(const Uuid& cluster) {
  const StatusOr<Uuid> owner = ReadIdentity();
  const bool is_gone =
      owner.ok() ? *owner != cluster : owner.status().code() == StatusCode::kNotFound;
  return is_gone ? BackupIsGone({.place = place(), .bucket = ""}) : owner.status();
}

// Receipts are listed first, so that a writer never makes a file look missing. A prune can, but
// then the next list differs.
StatusOr<std::map<std::uint64_t, FileSet>> Repository::ListSets(const std::string& prefix) {
  std::map<std::uint64_t, FileSet> sets;
  std::vector<FileId> missing;
  for (int round = 0; round < kMaxListRounds; ++round) {
    sets.clear();
    RETURN_IF_ERROR(ForEachFile(kReceiptsRoot + prefix, [&](const ParsedName& name, std::uint64_t) {
      sets[name.hour.value_or(0)].receipts.emplace(name.id, name.token);
    }));
    RETURN_IF_ERROR(ForEachFile(prefix, [&](const ParsedName& name, std::uint64_t) {
      sets[name.hour.value_or(0)].files.insert(name.id);
    }));
    const std::vector<FileId> before = std::exchange(missing, {});
    for (const auto& [hour, set] : sets) {
      std::ranges::copy(set.Missing(), std::back_inserter(missing));
    }
    if (missing.empty() || missing == before) break;
  }
  return sets;
}

StatusOr<FileSet> Repository::ListStates() {
  ASSIGN_OR_RETURN(auto sets, ListSets(kStatesRoot));
  return std::move(sets[0]);
}

StatusOr<SavedState> Repository::ReadState(const FileId& id) {
  ASSIGN_OR_RETURN(const std::optional<Bytes> file, Get(StateName(id)));
  if (!file) return DataLoss("{}: missing", StateName(id));
  StatusOr<SavedState> state = DecodeState(*file);
  if (state.ok()) return state;
  return DamageOf(StateName(id), state.status());
}

StatusOr<std::optional<std::pair<FileId, SavedState>>> Repository::FindState(std::uint64_t time) {
  ASSIGN_OR_RETURN(FileSet states, ListStates());
  for (const FileId& id : states.Missing()) states.files.insert(id);
  std::erase_if(states.files, [time](const FileId& id) { return id.time > time; });
  if (states.files.empty()) return std::nullopt;
  const FileId id = *states.files.rbegin();
  ASSIGN_OR_RETURN(SavedState state, ReadState(id));
  return std::pair(id, std::move(state));
}

Status Repository::WriteState(const FileId& id, const SavedState& state) {
  RETURN_IF_ERROR(Create(StateName(id), FileContent(EncodeState(state))));
  return Create(ReceiptName(StateName(id), ""), FileContent(Bytes()));
}

StatusOr<std::map<std::uint64_t, FileSet>> Repository::ListHours(const BucketLife& bucket) {
  return ListSets(DirectoryOf(kCatalogsRoot, bucket));
}

StatusOr<std::set<std::uint64_t>> Repository::ListHoursWithFiles(const BucketLife& bucket) {
  std::set<std::uint64_t> hours;
  for (const std::string& root : {std::string(kReceiptsRoot) + kCatalogsRoot,
                                  std::string(kCatalogsRoot), std::string(kPacksRoot)}) {
    const FileQuery query{.prefix = DirectoryOf(root, bucket), .is_shallow = true};
    ASSIGN_OR_RETURN(const FilePage page, Repeat([&] { return destination_->ListAll(query); }));
    for (const std::string& directory : page.directories) {
      if (const auto hour = ParseHourDirectory(directory)) hours.insert(*hour);
    }
  }
  return hours;
}

StatusOr<bool> Repository::ReadCatalogs(const FileSet& files, LoadedHour* hour) {
  const BucketHour which = hour->catalog.hour;
  CatalogBuilder builder(which);
  builder.AddAll(std::move(hour->catalog));
  for (const FileId& id : files.files) {
    if (hour->files.files.contains(id)) continue;
    const std::string name = CatalogName(which, id);
    ASSIGN_OR_RETURN(const std::optional<Bytes> file, Get(name));
    if (!file) return false;
    StatusOr<Catalog> catalog = DecodeCatalog(*file);
    if (catalog.ok() && catalog->hour != which)
      catalog = DataLoss("the catalog file belongs to another hour than its path says");
    if (catalog.status().code() == StatusCode::kDataLoss) {
      hour->damage.push_back({name, fmt::format("damaged: {}", Message(catalog.status()))});
      continue;
    }
    RETURN_IF_ERROR(Annotate(catalog.status(), name));
    for (const Pack& pack : catalog->packs) hour->named_packs.insert(pack.id);
    builder.AddAll(*std::move(catalog));
  }
  for (const FileId& id : files.Missing()) {
    hour->damage.push_back({CatalogName(which, id), "missing"});
  }
  hour->catalog = std::move(builder).Finish();
  hour->files = files;
  return true;
}

StatusOr<LoadedHour> Repository::LoadHour(const BucketHour& hour, LoadedHour known) {
  for (int round = 0; round < kMaxListRounds; ++round) {
    ASSIGN_OR_RETURN(auto sets, ListSets(DirectoryOf(kCatalogsRoot, hour)));
    const FileSet& files = sets[hour.hour];
    const bool is_part = round == 0 && known.catalog.hour == hour && known.damage.empty() &&
                         std::ranges::includes(files.files, known.files.files);
    if (is_part && known.files == files) return known;
    if (!is_part) {
      known = {};
      known.catalog.hour = hour;
    }
    ASSIGN_OR_RETURN(const bool is_read, ReadCatalogs(files, &known));
    if (is_read) return known;
  }
  return Unavailable("the files of {} are removed faster than they can be read",
                     DirectoryOf(kCatalogsRoot, hour));
}

Status Repository::WriteCatalog(const FileId& id, const Catalog& catalog, ByteSpan token) {
  const std::string name = CatalogName(catalog.hour, id);
  RETURN_IF_ERROR(Create(name, FileContent(EncodeCatalog(catalog))));
  return WriteReceipt(name, token);
}

// A prune removes the receipts that exist after it has removed the catalog. A later receipt is its
// writer's to remove.
Status Repository::WriteReceipt(const std::string& catalog, ByteSpan token) {
  RETURN_IF_ERROR(Create(ReceiptName(catalog, token), FileContent(Bytes())));
  ASSIGN_OR_RETURN(const auto size, Repeat([&] { return destination_->SizeOf(catalog); }));
  return size ? OkStatus() : Remove(ReceiptName(catalog, token));
}

StatusOr<std::map<FileId, std::uint64_t>> Repository::ListPacks(const BucketHour& hour) {
  std::map<FileId, std::uint64_t> packs;
  RETURN_IF_ERROR(
      ForEachFile(DirectoryOf(kPacksRoot, hour),
                  [&](const ParsedName& name, std::uint64_t n) { packs[name.id] = n; }));
  return packs;
}

}  // namespace carillon::backup
