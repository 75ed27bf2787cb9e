#include "feed/exports/export_directory.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "feed/exports/window_files.h"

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
    } else if (name.ends_with(".manifest.json")) {
      CheckListedFiles(at->path(), &found.missing);
    }
  }
  if (error) return FailedPrecondition("cannot read {}: {}", path, error.message());
  std::ranges::sort(found.files);
  std::ranges::sort(found.missing);
  return found;
}

}  // namespace carillon
