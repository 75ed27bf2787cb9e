#include "feed/services/history/destination_survey.h"

#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "feed/services/backup/names.h"
#include "feed/services/exports/window_files.h"

namespace carillon {
namespace {

// Ends the search for the directory that cannot be listed, which links may make endless.
constexpr int kMaxSearchDepth = 4;

// One directory that cannot be listed fails the list of all. The others are then listed singly.
Status ListReadable(Destination* destination, const std::string& prefix, int depth,
                    std::set<std::string>* names, std::vector<std::string>* skipped) {
  StatusOr<FilePage> page = destination->ListAll({.prefix = prefix});
  if (page.status().code() == StatusCode::kFailedPrecondition && depth < kMaxSearchDepth) {
    page = destination->ListAll({.prefix = prefix, .is_shallow = true});
  }
  RETURN_IF_ERROR(page.status());
  for (ListedFile& file : page->files) names->insert(std::move(file.name));
  for (const std::string& directory : page->directories) {
    const Status listed = ListReadable(destination, directory, depth + 1, names, skipped);
    // Every mounted disk has that directory, and only root can list it.
    if (listed.ok() || directory == prefix + "lost+found/") continue;
    skipped->push_back(fmt::format("{}: {}", directory, Message(listed)));
  }
  return OkStatus();
}

// The prefix of the backup to which a file belongs by its name. nullopt: there is none.
std::optional<std::string> BackupPrefixOf(std::string_view name) {
  for (std::size_t at = 0;; ++at) {
    if (backup::ParseName(name.substr(at))) return std::string(name.substr(0, at));
    at = name.find('/', at);
    if (at == std::string_view::npos) return std::nullopt;
  }
}

// Manifests, owner files, the columns of tables, and the turns of erasures.
bool IsBookkeeping(std::string_view name) {
  const bool is_of_table = name.starts_with('_') || name.contains("/_");
  const std::string_view file = name.substr(name.rfind('/') + 1);
  return file.ends_with(".manifest.json") || (is_of_table && file.starts_with("columns-")) ||
         (file.starts_with('_') && (file.ends_with(".manifest") || file.ends_with(".erasure")));
}

// As an exported file that was renamed or decompressed. Hadoop's checksums have such names too.
bool LooksLikeEvents(std::string_view file) {
  return !file.ends_with(".crc") && (file.contains(".ndjson") || file.contains(".parquet"));
}

}  // namespace

StatusOr<DestinationSurvey> SurveyDestination(Destination* destination, const std::string& bucket) {
  DestinationSurvey survey;
  std::set<std::string> names;
  RETURN_IF_ERROR(ListReadable(destination, "", 0, &names, &survey.skipped));
  for (const std::string& name : names) {
    if (const std::optional<std::string> prefix = BackupPrefixOf(name)) {
      bool& has_packs = survey.backups[*prefix];
      has_packs = has_packs ||
                  name.starts_with(fmt::format("{}{}{}~", *prefix, backup::kPacksRoot, bucket));
    } else if (const std::optional<ExportedPath> path = ParseExportedPath(name)) {
      if (path->bucket == bucket) survey.exported.push_back(name);
    } else if (name.empty() || name.ends_with('/') || IsBookkeeping(name)) {
      continue;  // some S3 servers list directories as files
    } else if (LooksLikeEvents(std::string_view(name).substr(name.rfind('/') + 1))) {
      survey.skipped.push_back(name + ": no export has a file with such a name");
    } else {
      survey.foreign.push_back(name);
    }
  }
  for (const auto& [prefix, has_packs] : survey.backups) {  // its other files have no events
    const std::string passes = prefix + backup::kPassesRoot;
    std::erase(survey.foreign, prefix + backup::kIdentityName);
    std::erase_if(survey.foreign,
                  [&](const std::string& name) { return name.starts_with(passes); });
  }
  return survey;
}

}  // namespace carillon
