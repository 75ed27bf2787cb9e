#include "feed/groups/group.h"

#include <simdjson.h>

#include "base/model/chunk_key.h"
#include "base/text/json_writer.h"
#include "feed/json_fields.h"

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
  JsonFields fields(parser.parse(line));
  Group group{.name = fields.Text("name"),
              .bucket = fields.Text("bucket"),
              .types = fields.Text("types"),
              .generation = fields.Number("generation"),
              .since = fields.Number("since"),
              .window = fields.Number("window"),
              .batch_bytes = fields.Number("batch_bytes"),
              .files = fields.Get<bool>("files"),
              .purpose = fields.Text("purpose")};
  if (!fields.ok()) return DataLoss("malformed group definition: {}", line.substr(0, 100));
  return group;
}

std::string EncodeGroupRange(const EpochRange& range) {
  return fmt::format("{{\"from\":{},\"to\":{}}}\n", range.first.value(), range.limit.value());
}

StatusOr<EpochRange> DecodeGroupRange(std::string_view line) {
  simdjson::dom::parser parser;
  JsonFields fields(parser.parse(line));
  const EpochRange range{.first = Epoch(fields.Number("from")),
                         .limit = Epoch(fields.Number("to"))};
  if (!fields.ok())
    return DataLoss("malformed record of a time range that a consumer group requested: {}",
                    line.substr(0, 100));
  return range;
}

}  // namespace carillon
