#include "tools/carillon/riak/values.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/chunk/chunk_codec.h"
#include "base/ingest/json_document.h"
#include "base/json_writer.h"
#include "query/json_scanner.h"
#include "tools/carillon/riak/sereal.h"

namespace carillon::riak {
namespace {

constexpr std::string_view kWhiteSpace = " \t\r\n";
constexpr std::string_view kWrapperStart = R"({"riak_content_type":)";

std::string_view Trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
  return text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
}

StatusOr<Events> SplitArray(std::string_view json) {
  thread_local JsonDocument document;
  RETURN_IF_ERROR(document.Parse(json));
  if (!document.root().IsArray()) return InvalidArgument("it is not a list");
  Events events;
  events.lines.reserve(json.size());
  for (const JsonValue item : document.root().items()) {
    ++events.count;
    if (!item.IsObject()) {
      return InvalidArgument("element {} of the list is not an object", events.count);
    }
    item.AppendLine(&events.lines);
    events.lines += '\n';
  }
  return events;
}

// Of a JSON string, and nothing else.
std::optional<std::string> TextOfJsonString(std::string_view json) {
  sql::JsonScanner scanner(json, json.size());
  std::string_view inside;
  bool has_escapes = false;
  if (!scanner.TakeString(&inside, &has_escapes) || scanner.at() != json.data() + json.size()) {
    return std::nullopt;
  }
  std::string text;
  sql::AppendUnescaped(inside, &text);
  return text;
}

// A Perl client that puts bytes as JSON writes each of them as a character of Latin-1.
std::optional<Bytes> SerealInJsonString(std::string_view json) {
  if (!json.starts_with("\"=")) return std::nullopt;
  const std::optional<std::string> text = TextOfJsonString(json);
  if (!text) return std::nullopt;
  Bytes bytes;
  for (std::size_t at = 0; at < text->size(); ++at) {
    unsigned code = static_cast<unsigned char>((*text)[at]);
    if (code >= 0x80) {
      if ((code != 0xc2 && code != 0xc3) || ++at == text->size()) return std::nullopt;
      code = (code & 0x3) << 6 | (static_cast<unsigned char>((*text)[at]) & 0x3f);
    }
    bytes.push_back(static_cast<char>(code));
  }
  return LooksLikeSereal(bytes) ? std::optional(std::move(bytes)) : std::nullopt;
}

// The error says why the value has no events of its own.
StatusOr<Events> OwnEvents(ByteSpan value, bool reads_sereal) {
  const std::string_view text = Trimmed(value);
  if (text.starts_with('[')) return SplitArray(text);
  const std::optional<Bytes> quoted = SerealInJsonString(text);
  if (!quoted && !LooksLikeSereal(value)) {
    return InvalidArgument("it is neither a JSON array nor Sereal");
  }
  if (!reads_sereal) return InvalidArgument("it is Sereal, which needs --sereal");
  const StatusOr<std::string> json = SerealToJson(quoted ? ByteSpan(*quoted) : value);
  if (!json.ok()) return Annotate(json.status(), "it is Sereal that cannot become JSON");
  return SplitArray(*json);
}

Bytes Wrap(const Content& content) {
  std::string line(kWrapperStart);
  AppendJsonString(content.type, &line);
  if (!content.encoding.empty()) {
    line += R"(,"riak_content_encoding":)";
    AppendJsonString(content.encoding, &line);
  }
  if (!content.charset.empty()) {
    line += R"(,"riak_charset":)";
    AppendJsonString(content.charset, &line);
  }
  return line.append(R"(,"riak_value":")").append(ToBase64(content.value)).append("\"}\n");
}

// Only of exactly what Wrap makes.
std::optional<Content> Unwrap(ByteSpan lines) {
  sql::JsonScanner scanner(lines, lines.size());
  const auto take = [&scanner](std::string_view name, std::string* text) {
    std::string_view inside;
    bool has_escapes = false;
    if (!scanner.Take(name) || !scanner.TakeString(&inside, &has_escapes)) return false;
    sql::AppendUnescaped(inside, text);
    return true;
  };
  Content content;
  std::string base64;
  if (!take(kWrapperStart, &content.type)) return std::nullopt;
  take(R"(,"riak_content_encoding":)", &content.encoding);
  take(R"(,"riak_charset":)", &content.charset);
  if (!take(R"(,"riak_value":)", &base64) || !scanner.Take("}\n") ||
      scanner.at() != lines.data() + lines.size()) {
    return std::nullopt;
  }
  std::optional<Bytes> value = FromBase64(base64);
  if (!value) return std::nullopt;
  content.value = *std::move(value);
  return content;
}

}  // namespace

StatusOr<Events> EventsOfContent(const Content& content, bool reads_sereal) {
  StatusOr<Events> events = OwnEvents(content.value, reads_sereal);
  if (events.ok() && Unwrap(events->lines)) {
    events = InvalidArgument("its only event looks like a wrapped value");
  }
  if (!events.ok()) {
    events = Events{
        .lines = Wrap(content), .count = 1, .why_wrapped = std::string(Message(events.status()))};
  }
  std::size_t longest = 0;
  if (events->lines.size() > kMaxEventBytes) {
    ForEachEvent(events->lines, [&longest](std::string_view event) {
      longest = std::max(longest, event.size());
      return true;
    });
  }
  if (longest <= kMaxEventBytes) return events;
  return InvalidArgument("the value makes an event of {} bytes; the limit is {}", longest,
                         kMaxEventBytes);
}

Content ContentOfEvents(ByteSpan lines, bool writes_sereal) {
  if (std::optional<Content> wrapped = Unwrap(lines)) return *std::move(wrapped);
  if (writes_sereal) return {.value = EventsToSereal(lines), .type = "application/sereal"};
  Content content{.value = "[", .type = "application/json"};
  content.value.reserve(lines.size() + 2);
  ForEachEvent(lines, [&content](std::string_view event) {
    if (content.value.size() > 1) content.value += ',';
    const std::string_view object = Trimmed(event);
    if (object.starts_with('{') && object.ends_with('}')) {
      content.value += object;
    } else {
      AppendJsonString(event, &content.value);
    }
    return true;
  });
  content.value += ']';
  return content;
}

StatusOr<ChunkKey> ParseMetadataKey(std::string_view text) {
  const std::size_t dash = text.find('-');
  if (dash == std::string_view::npos) {
    return InvalidArgument("a key of metadata is EPOCH-DC, such as 1428415043-1");
  }
  ASSIGN_OR_RETURN(const std::uint64_t epoch,
                   ParseDecimal("epoch", text.substr(0, dash), kMaxEpoch));
  RETURN_IF_ERROR(CheckName("dc", text.substr(dash + 1)));
  return ChunkKey{.epoch = Epoch(epoch), .dc = std::string(text.substr(dash + 1))};
}

StatusOr<std::vector<ChunkKey>> ParseKeyList(std::string_view value, const ChunkKey& second) {
  const std::optional<std::string> quoted = TextOfJsonString(Trimmed(value));
  std::vector<ChunkKey> keys;
  for (std::string_view rest = quoted ? std::string_view(*quoted) : value; !rest.empty();) {
    const std::size_t end = std::min(rest.find('|'), rest.size());
    const std::string_view text = Trimmed(rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
    if (text.empty()) continue;
    StatusOr<ChunkKey> key = ParseChunkKey(text);
    if (!key.ok()) {
      return InvalidArgument("a value of metadata is a list of keys with '|' between them: {}: {}",
                             JsonString(text.substr(0, kMaxChunkKeyBytes)), Message(key.status()));
    }
    if (key->epoch != second.epoch || key->dc != second.dc) {
      return InvalidArgument("the list {} names {}; put that key into the list {}",
                             ManifestKey(second.epoch, second.dc), text,
                             ManifestKey(key->epoch, key->dc));
    }
    keys.push_back(*std::move(key));
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace carillon::riak
