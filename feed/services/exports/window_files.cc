#include "feed/services/exports/window_files.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>

#include <fmt/chrono.h>
#include <re2/re2.h>
#include <simdjson.h>

#include "base/hash.h"
#include "base/model/manifest_text.h"
#include "base/text/json_writer.h"
#include "base/time/event_time.h"
#include "feed/json_fields.h"

namespace carillon {
namespace {

std::string LengthText(std::uint64_t seconds) {
  constexpr std::uint64_t kMinute = 60;
  constexpr std::uint64_t kHour = 3600;
  if (seconds % kHour == 0) return fmt::format("{}h", seconds / kHour);
  if (seconds % kMinute == 0) return fmt::format("{}m", seconds / kMinute);
  return fmt::format("{}s", seconds);
}

std::chrono::sys_seconds TimeOf(Epoch epoch) {
  return std::chrono::sys_seconds(std::chrono::seconds(epoch.value()));
}

std::string IsoText(Epoch epoch) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(TimeOf(epoch)));
}

void AppendTimeRange(const EpochRange& range, JsonWriter* json) {
  json->Field("from", IsoText(range.first)).Field("to", IsoText(range.limit));
}

void AppendCovered(const WindowFiles& window, JsonWriter* json) {
  const std::vector<EpochRange> ranges = window.covered.ranges();
  if (ranges.empty()) return AppendTimeRange(window.window, json);
  AppendTimeRange({.first = ranges.front().first, .limit = ranges.back().limit}, json);
  if (ranges.size() == 1) return;
  json->Key("gaps").BeginArray();
  for (std::size_t i = 1; i < ranges.size(); ++i) {
    json->BeginObject();
    AppendTimeRange({.first = ranges[i - 1].limit, .limit = ranges[i].first}, json);
    json->EndObject();
  }
  json->EndArray();
}

StatusOr<EpochRange> DecodeTimeRange(JsonFields fields) {
  const std::optional<std::int64_t> from = TimeOfText(fields.Text("from"));
  const std::optional<std::int64_t> to = TimeOfText(fields.Text("to"));
  if (!fields.ok() || !from || !to) return DataLoss("malformed manifest");
  return EpochRange{.first = Epoch(*from / kSecondUs), .limit = Epoch(*to / kSecondUs)};
}

void AppendFile(const ExportedFile& file, JsonWriter* json) {
  json->BeginObject().Field("name", file.name).Field("events", file.events);
  json->Field("bytes", file.bytes).Field("raw_bytes", file.raw_bytes);
  json->Field("sha256", file.sha256).Key("late").Bool(file.late);
  if (file.damaged > 0) json->Field("damaged_chunks", file.damaged);
  if (file.unfit > 0) json->Field("unfit_values", file.unfit);
  if (file.read_at > 0) json->Field("read_at", file.read_at);
  if (!file.erased_from.empty()) json->Field("erased_from", file.erased_from);
  json->EndObject();
}

std::optional<ExportedFile> ExportedFileOf(
    const simdjson::simdjson_result<simdjson::dom::element>& object) {
  JsonFields fields(object);
  ExportedFile file;
  file.name = fields.Text("name");
  file.events = fields.Number("events");
  file.bytes = fields.Number("bytes");
  file.raw_bytes = fields.Number("raw_bytes");
  file.sha256 = fields.Text("sha256");
  file.late = fields.Get<bool>("late");
  file.damaged = fields.GetOr<std::uint64_t>("damaged_chunks", 0);
  file.unfit = fields.GetOr<std::uint64_t>("unfit_values", 0);
  file.read_at = fields.GetOr<std::uint64_t>("read_at", 0);
  file.erased_from = fields.GetOr<std::string_view>("erased_from", "");
  if (!fields.ok()) return std::nullopt;
  return file;
}

}  // namespace

std::string WindowFiles::Subject() const {
  constexpr std::size_t kLongest = 100;  // a name of a file has 255 bytes at most
  std::string kind = bucket;
  if (!types.empty()) kind += "~" + types;
  for (char& c : kind) c = c == ',' ? '~' : c;
  if (kind.size() > kLongest) kind = fmt::format("{}~{:016x}", bucket, Hash64(types));
  return kind;
}

std::string WindowFiles::Stem() const {
  const auto time = fmt::gmtime(TimeOf(window.first));
  const std::string directory =
      is_table ? fmt::format("{0}/date={1:%Y-%m-%d}/hour={1:%H}", Subject(), time)
               : fmt::format("{:%Y/%m/%d/%H}", time);
  return fmt::format("{}/{}-{:%Y%m%dT%H%M%SZ}-{}{}{}", directory, Subject(), time,
                     LengthText(window.limit.value() - window.first.value()),
                     source.empty() ? "" : "-", source);
}

std::string WindowFiles::FileName(std::uint32_t number) const {
  return fmt::format("{}-{}.{}{}", Stem(), number, ending == kParquetEnding ? "" : "ndjson.",
                     ending);
}

std::string WindowFiles::ManifestName() const {
  std::string path = Stem() + ".manifest.json";
  if (is_table) return "_" + path;
  if (ending == kParquetEnding) path.insert(path.rfind('/') + 1, "_");
  return path;
}

std::string WindowFiles::PathOf(const std::string& name) const {
  const std::string stem = Stem();
  return stem.substr(0, stem.rfind('/') + 1) + name;
}

std::string WindowFiles::OwnerName() const {
  return fmt::format("_{}.manifest", Subject());
}

std::optional<ExportedPath> ParseExportedPath(const std::string& path) {
  static const RE2 pattern(
      R"(((?:.*/)?([^/~]+)(?:~[^/]*)?-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-\d+[hms](?:-[^/]+)?))"
      R"(-\d+\.(?:parquet|ndjson\.zst|ndjson\.gz))");
  ExportedPath parsed;
  std::array<unsigned, 6> time{};
  if (!RE2::FullMatch(path, pattern, &parsed.stem, &parsed.bucket, time.data(), &time[1], &time[2],
                      &time[3], &time[4], &time[5])) {
    return std::nullopt;
  }
  const auto days = static_cast<std::uint64_t>(DaysSince1970(time[0], time[1], time[2]));
  parsed.first = Epoch(((days * 24 + time[3]) * 60 + time[4]) * 60 + time[5]);
  if (path.starts_with("date=") || path.starts_with("hour=")) return parsed;
  parsed.manifest = parsed.stem + ".manifest.json";
  if (path.ends_with(kParquetEnding)) {
    // The '_' stands before the name of the table, or else before that of the file.
    const std::size_t table_end = path.rfind("/date=");
    const bool is_table =
        table_end != std::string::npos && path.find("/hour=", table_end) != std::string::npos;
    parsed.manifest.insert(path.rfind('/', is_table ? table_end - 1 : path.size()) + 1, "_");
  }
  return parsed;
}

std::string EncodeExportedFile(const ExportedFile& file) {
  JsonWriter json;
  AppendFile(file, &json);
  return json.Take();
}

StatusOr<ExportedFile> DecodeExportedFile(std::string_view text) {
  simdjson::dom::parser parser;
  std::optional<ExportedFile> file = ExportedFileOf(parser.parse(text));
  if (!file) return DataLoss("malformed record of an exported file: {}", text.substr(0, 100));
  return *std::move(file);
}

StatusOr<std::vector<ExportedFile>> DecodeManifest(std::string_view text) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(text);
  std::vector<ExportedFile> files;
  for (const bool is_missing : {false, true}) {
    simdjson::dom::array entries;
    if (object[is_missing ? "missing" : "files"].get(entries) != simdjson::SUCCESS) {
      if (is_missing) break;
      return DataLoss("malformed manifest");
    }
    for (const simdjson::dom::element entry : entries) {
      std::optional<ExportedFile> file = ExportedFileOf(simdjson::dom::element(entry));
      // A name is never a path: it may come from anybody who can write to the destination.
      if (!file || file->name.contains('/')) return DataLoss("malformed manifest");
      file->is_missing = is_missing;
      files.push_back(*std::move(file));
    }
  }
  return files;
}

StatusOr<ExportManifest> DecodeWholeManifest(std::string_view text) {
  ASSIGN_OR_RETURN(std::vector<ExportedFile> files, DecodeManifest(text));
  simdjson::dom::parser parser;
  JsonFields fields(parser.parse(text));
  WindowFiles window{.bucket = fields.Text("bucket"),
                     .types = fields.Text("types"),
                     .source = std::string(fields.GetOr<std::string_view>("source", "")),
                     .with_key = fields.GetOr("with_key", false)};
  ASSIGN_OR_RETURN(window.window, DecodeTimeRange(fields));
  window.is_partial = fields.GetOr("partial", false);
  if (fields.Has("without")) window.without = fields.Texts("without");
  window.covered.Add(window.window);
  for (const simdjson::dom::element one : fields.Elements("gaps")) {  // most have none
    ASSIGN_OR_RETURN(const EpochRange gap, DecodeTimeRange(JsonFields(one)));
    window.covered.Erase(gap);
  }
  return ExportManifest{std::move(window), std::move(files)};
}

std::string EncodeManifest(const WindowFiles& window, const std::vector<ExportedFile>& files) {
  std::uint64_t events = 0;
  std::uint64_t bytes = 0;
  for (const ExportedFile& file : files) {
    if (file.is_missing) continue;
    events += file.events;
    bytes += file.bytes;
  }
  JsonWriter json;
  json.BeginObject().Field("bucket", window.bucket).Field("types", window.types);
  if (!window.source.empty()) json.Field("source", window.source);
  if (window.with_key) json.Key("with_key").Bool(true);
  AppendCovered(window, &json);
  if (window.is_partial) json.Key("partial").Bool(true);
  AddWithout(window.without, &json);
  json.Field("events", events).Field("bytes", bytes).Key("files").BeginArray();
  for (const ExportedFile& file : files) {
    if ((file.events > 0 || !file.erased_from.empty()) && !file.is_missing) AppendFile(file, &json);
  }
  if (std::ranges::any_of(files, &ExportedFile::is_missing)) {
    json.EndArray().Key("missing").BeginArray();
    for (const ExportedFile& file : files) {
      if (file.is_missing) AppendFile(file, &json);
    }
  }
  return json.EndArray().EndObject().Take() + "\n";
}

}  // namespace carillon
