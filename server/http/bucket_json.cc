#include "server/http/bucket_json.h"

#include <limits>

#include "base/text/byte_size.h"
#include "base/text/json_writer.h"
#include "server/http/json_reader.h"

namespace carillon {
namespace {

template <typename T>
Status ReadNumber(std::string_view name, simdjson::dom::element value, std::optional<T>* out) {
  if (*out) return InvalidArgument("member '{}' is given twice", name);
  ASSIGN_OR_RETURN(const std::uint64_t number,
                   JsonUnsigned(name, value, std::numeric_limits<T>::max()));
  *out = static_cast<T>(number);
  return OkStatus();
}

// A number of bytes, or a text such as "512k".
template <typename T>
Status ReadSize(std::string_view name, simdjson::dom::element value, std::optional<T>* out) {
  std::string_view text;
  if (*out || value.get(text) != simdjson::SUCCESS) return ReadNumber(name, value, out);
  const StatusOr<std::uint64_t> bytes = ParseByteSize(text);
  if (!bytes.ok()) return Annotate(bytes.status(), name);
  if (*bytes > std::numeric_limits<T>::max()) {
    return InvalidArgument("{} '{}' is out of range", name, text);
  }
  *out = static_cast<T>(*bytes);
  return OkStatus();
}

Status ReadTtl(simdjson::dom::element value, BucketChange* change, std::string* warning) {
  constexpr std::uint64_t kHour = 3600;  // a number from here on is surely meant as seconds
  if (change->ttl_seconds) return InvalidArgument("member 'ttl' is given twice");
  std::string text;
  if (std::uint64_t seconds = 0; value.get(seconds) == simdjson::SUCCESS) {
    text = std::to_string(seconds);
  } else {
    ASSIGN_OR_RETURN(text, JsonText("ttl", value));
  }
  ASSIGN_OR_RETURN(change->ttl_seconds, ParseTtl(text));
  const bool has_unit = text.find_first_not_of("0123456789") != std::string::npos;
  if (!has_unit && *change->ttl_seconds < kHour && warning != nullptr) {
    *warning = fmt::format("ttl {0} means {0} seconds: name the unit, as in 30d or 36h", text);
  }
  return OkStatus();
}

Status ReadMember(std::string_view name, simdjson::dom::element value, BucketChange* change) {
  if (name == "n_val") return ReadNumber(name, value, &change->n_val);
  if (name == "w") return ReadNumber(name, value, &change->w);
  if (name == "max_chunk_bytes") return ReadSize(name, value, &change->max_chunk_bytes);
  if (name == "quota_bytes_per_second") {
    return ReadSize(name, value, &change->quota_bytes_per_second);
  }
  if (name == "rack_quorum" || name == "columns") {
    std::optional<bool>& flag = name == "columns" ? change->columns : change->rack_quorum;
    if (flag) return InvalidArgument("member '{}' is given twice", name);
    ASSIGN_OR_RETURN(flag, JsonFlag(name, value));
    return OkStatus();
  }
  if (name == "pinned_fields") {
    if (change->pinned_fields) return InvalidArgument("member '{}' is given twice", name);
    ASSIGN_OR_RETURN(change->pinned_fields, JsonText(name, value));
    return OkStatus();
  }
  if (name == "log_columns") {
    return ForEachMember(
        name, value, [&](std::string_view column, simdjson::dom::element sql) -> Status {
          ASSIGN_OR_RETURN(change->log_columns[std::string(column)], JsonText(column, sql));
          return OkStatus();
        });
  }
  if (name != "sync") return InvalidArgument("unknown member '{}'", name);
  if (change->sync) return InvalidArgument("member 'sync' is given twice");
  ASSIGN_OR_RETURN(const std::string_view text, JsonText(name, value));
  ASSIGN_OR_RETURN(change->sync, ParseSyncMode(text));
  return OkStatus();
}

}  // namespace

std::string BucketJson(std::string_view name, const BucketProperties& properties) {
  std::string defined;
  for (const auto& [column, sql] : properties.log_columns) {
    defined += fmt::format("{}{}:{}", defined.empty() ? R"(,"log_columns":{)" : ",",
                           JsonString(column), JsonString(sql));
  }
  if (!defined.empty()) defined += '}';
  return fmt::format(
      R"({{"name":{},"n_val":{},"w":{},"ttl":"{}","sync":"{}","max_chunk_bytes":{},)"
      R"("quota_bytes_per_second":{},"rack_quorum":{},"columns":{},)"
      R"("pinned_fields":{}{}}})",
      JsonString(name), properties.n_val, properties.w, FormatTtl(properties.ttl_seconds),
      ToString(properties.sync), properties.max_chunk_bytes, properties.quota_bytes_per_second,
      properties.rack_quorum, properties.columns, JsonString(properties.pinned_fields), defined);
}

StatusOr<BucketChange> ParseBucketJson(ByteSpan body, std::string* warning) {
  BucketChange change;
  if (body.empty()) return change;
  RETURN_IF_ERROR(ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    return name == "ttl" ? ReadTtl(value, &change, warning) : ReadMember(name, value, &change);
  }));
  return change;
}

}  // namespace carillon
