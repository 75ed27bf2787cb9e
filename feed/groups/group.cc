#include "feed/groups/group.h"

#include <simdjson.h>

#include "base/model/chunk_key.h"
#include "base/text/json_writer.h"

namespace carillon {

Status Validate(const Group& group) {
  constexpr std::uint64_t kLongestWindow = 3600;
  constexpr std::uint64_t kMostBytes = std::uint64_t{1} << 30;
  RETURN_IF_ERROR(CheckName("group", group.name));
  RETURN_IF_ERROR(CheckName("bucket", group.bucket));
  if (!group.types.empty()) RETURN_IF_ERROR(CheckNameList("type", group.types));
  if (group.window == 0 || group.window > kLongestWindow) {
    return InvalidArgument("invalid window of {} s: expected 1 to {}", group.window,
                           kLongestWindow);
  }
  if (group.batch_bytes == 0 || group.batch_bytes > kMostBytes) {
    return InvalidArgument("invalid batch size of {} bytes: expected 1 to {}", group.batch_bytes,
                           kMostBytes);
  }
  return OkStatus();
}

std::string EncodeGroup(const Group& group) {
  JsonWriter json;
  json.BeginObject().Field("name", group.name).Field("bucket", group.bucket);
  json.Field("types", group.types).Field("generation", group.generation);
  json.Field("since", group.since).Field("window", group.window);
  json.Field("batch_bytes", group.batch_bytes).Key("files").Bool(group.files);
  json.Field("purpose", group.purpose);
  return json.EndObject().Take() + "\n";
}

StatusOr<Group> DecodeGroup(std::string_view line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  Group group;
  const auto text = [&](const char* name, std::string* to) {
    std::string_view value;
    const bool is_there = object[name].get(value) == simdjson::SUCCESS;
    if (is_there) *to = value;
    return is_there;
  };
  const bool is_group = text("name", &group.name) && text("bucket", &group.bucket) &&
                        text("types", &group.types) && text("purpose", &group.purpose) &&
                        object["generation"].get(group.generation) == simdjson::SUCCESS &&
                        object["since"].get(group.since) == simdjson::SUCCESS &&
                        object["window"].get(group.window) == simdjson::SUCCESS &&
                        object["batch_bytes"].get(group.batch_bytes) == simdjson::SUCCESS &&
                        object["files"].get(group.files) == simdjson::SUCCESS;
  if (!is_group) return DataLoss("malformed group definition: {}", line.substr(0, 100));
  return group;
}

std::string EncodeGroupRange(const EpochRange& range) {
  return fmt::format("{{\"from\":{},\"to\":{}}}\n", range.first.value(), range.limit.value());
}

StatusOr<EpochRange> DecodeGroupRange(std::string_view line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  std::uint64_t first = 0;
  std::uint64_t limit = 0;
  if (object["from"].get(first) != simdjson::SUCCESS ||
      object["to"].get(limit) != simdjson::SUCCESS) {
    return DataLoss("malformed group range: {}", line.substr(0, 100));
  }
  return EpochRange{.first = Epoch(first), .limit = Epoch(limit)};
}

}  // namespace carillon
