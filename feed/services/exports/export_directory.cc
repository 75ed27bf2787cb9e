#include "feed/services/exports/export_directory.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "feed/services/exports/window_files.h"

namespace carillon {
namespace {

void CheckListedFiles(const std::filesystem::path& manifest, std::vector<std::string>* missing) {
  std::ostringstream text;
  text << std::ifstream(manifest).rdbuf();
  const StatusOr<std::vector<ExportedFile>> files = DecodeManifest(text.str());
  if (!files.ok()) return missing->push_back(manifest);
  for (const ExportedFile& file : *files) {
    const std::filesystem::path path = manifest.parent_path() / file.name;
    std::error_code error;
    if (std::filesystem::file_size(path, error) != file.bytes) missing->push_back(path);
  }
}

}  // namespace

StatusOr<ExportDirectory> ReadExportDirectory(const std::string& path) {
  ExportDirectory found;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(path, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    if (name.starts_with('.')) {
      at.disable_recursion_pending();
    } else if (name.ends_with(".ndjson.zst") || name.ends_with(".ndjson.gz")) {
      found.files.push_back(at->path());
    } else if (name.starts_with("date=") &&
               at->path().parent_path().filename().native().starts_with('_')) {
      at.disable_recursion_pending();  // the manifests of a table
    } else if (name.ends_with(".manifest.json")) {
      CheckListedFiles(at->path(), &found.missing);
    }
  }
  if (error) return FailedPrecondition("cannot read {}: {}", path, error.message());
  std::ranges::sort(found.files);
  std::ranges::sort(found.missing);
  return found;
}

StatusOr<bool> IsBlankDirectory(Destination* destination) {
  if (!IsDirectory(*destination)) return false;
  const StatusOr<FilePage> top = destination->ListAll({.is_shallow = true});
  // A writer need not be allowed to list.
  if (top.status().code() == StatusCode::kFailedPrecondition) return false;
  RETURN_IF_ERROR(top.status());
  const auto is_year = [](const std::string& name) {
    return name.size() == 5 && name.find_first_not_of("0123456789") == 4;  // "2026/"
  };
  const auto is_marker = [](const ListedFile& file) { return file.name.starts_with('_'); };
  return std::ranges::none_of(top->directories, is_year) &&
         std::ranges::none_of(top->files, is_marker);
}

}  // namespace carillon
