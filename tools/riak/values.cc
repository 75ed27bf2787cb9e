#include "tools/riak/values.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/ingest/json_document.h"
#include "base/text/base64.h"
#include "base/text/json_escapes.h"
#include "base/text/json_writer.h"
#include "base/text/split.h"
#include "base/text/utf8.h"
#include "query/values/json_scanner.h"
#include "tools/riak/json_forms.h"
#include "tools/riak/sereal.h"

namespace carillon::riak {
namespace {

constexpr std::string_view kWhiteSpace = " \t\r\n";
constexpr std::string_view kWrapperStart = R"({"riak_content_type":)";
// A program that puts its array as a JSON string expects a string back. The white space at the end
// of each line records that, and whether the string held characters or the bytes of UTF-8.
constexpr std::string_view kEndOfQuotedText = "\t \t }\n";
constexpr std::string_view kEndOfQuotedBytes = "\t \t\t}\n";

std::string_view Trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
  return text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
}

StatusOr<Events> SplitArray(std::string_view json, std::string_view line_end = "}\n") {
  JsonDocument document;
  RETURN_IF_ERROR(document.Parse(json));
  if (!document.root().IsArray()) return InvalidArgument("the value is not a list of events");
  Events events;
  events.lines.reserve(json.size());
  for (const JsonValue item : document.root().items()) {
    ++events.count;
    if (!item.IsObject()) {
      return InvalidArgument("element {} of the list is not an object", events.count);
    }
    item.AppendLine(&events.lines);
    events.lines.pop_back();  // the closing brace
    events.lines += line_end;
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
  AppendUnescaped(inside, &text);
  return text;
}

// A Perl client that puts bytes as JSON writes each of them as a character of Latin-1.
std::optional<Bytes> BytesOfLatin1(std::string_view text) {
  Bytes bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    unsigned code = static_cast<unsigned char>(text[at]);
    if (code >= 0x80) {
      if ((code != 0xc2 && code != 0xc3) || ++at == text.size()) return std::nullopt;
      code = (code & 0x3) << 6 | (static_cast<unsigned char>(text[at]) & 0x3f);
    }
    bytes.push_back(static_cast<char>(code));
  }
  return bytes;
}

std::string Latin1OfBytes(ByteSpan bytes) {
  std::string text;
  for (const char c : bytes) AppendUtf8(static_cast<unsigned char>(c), &text);
  return text;
}

StatusOr<Events> SplitQuotedArray(std::string_view text) {
  StatusOr<Events> events = SplitArray(BytesOfLatin1(text).value_or(""), kEndOfQuotedBytes);
  if (!events.ok()) events = SplitArray(text, kEndOfQuotedText);
  if (events.ok() && events->count == 0) {
    return InvalidArgument("the value is an empty list in a JSON string");
  }
  return events;
}

// The error says why the value has no events of its own.
StatusOr<Events> OwnEvents(ByteSpan value, bool reads_sereal, Lease* memory) {
  const std::string_view text = Trimmed(value);
  if (text.starts_with('[')) return SplitArray(text);
  const std::optional<std::string> quoted = TextOfJsonString(text);
  if (quoted && Trimmed(*quoted).starts_with('[')) return SplitQuotedArray(*quoted);
  const std::optional<Bytes> unquoted = quoted ? BytesOfLatin1(*quoted) : std::nullopt;
  if (unquoted) value = *unquoted;
  if (!LooksLikeSereal(value)) {
    return InvalidArgument("the value is neither a JSON array nor Sereal");
  }
  if (!reads_sereal) return InvalidArgument("the value is Sereal, which needs --sereal");
  const StatusOr<std::string> json = SerealToJson(value, memory);
  if (!json.ok()) return Annotate(json.status(), "the value is Sereal that cannot become JSON");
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
    AppendUnescaped(inside, text);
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

StatusOr<Events> EventsOfContent(const Content& content, bool reads_sereal, Lease* memory) {
  StatusOr<Events> events = OwnEvents(content.value, reads_sereal, memory);
  if (events.status().code() == StatusCode::kResourceExhausted) return events;
  if (events.ok() && Unwrap(events->lines)) {
    events = InvalidArgument(
        "the value's only event has the fields in which the gateway wraps opaque values");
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

bool IsRepeatedPut(ByteSpan stored, const Content& content, ByteSpan lines) {
  // A gateway without --sereal, or of version 0.3, wraps more values.
  if (stored == lines || Unwrap(stored) == content) return true;
  JsonDocument before;
  JsonDocument now;
  return before.ParseSequence(stored).ok() && now.ParseSequence(lines).ok() &&
         SameJson(before.root(), now.root());
}

Content ContentOfEvents(ByteSpan lines, bool writes_sereal) {
  if (std::optional<Content> wrapped = Unwrap(lines)) return *std::move(wrapped);
  const bool is_quoted = lines.ends_with(kEndOfQuotedText) || lines.ends_with(kEndOfQuotedBytes);
  if (writes_sereal && !is_quoted)
    return {.value = EventsToSereal(lines), .type = "application/sereal"};
  Content content{.value = "[", .type = "application/json"};
  content.value.reserve(lines.size() + 2);
  ForEachEvent(lines, [&content](std::string_view event) {
    if (content.value.size() > 1) content.value += ',';
    const std::string_view object = Trimmed(event);
    if (object.starts_with('{') && object.ends_with('}')) {
      content.value.append(Trimmed(object.substr(0, object.size() - 1))).push_back('}');
    } else {
      AppendJsonString(event, &content.value);
    }
    return true;
  });
  content.value += ']';
  if (lines.ends_with(kEndOfQuotedBytes)) content.value = Latin1OfBytes(content.value);
  if (is_quoted) content.value = JsonString(content.value);
  content.value = AsciiJson(std::move(content.value));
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
    const std::string_view text = Trimmed(TakeUntil(&rest, '|'));
    if (text.empty()) continue;
    StatusOr<ChunkKey> key = ParseChunkKey(text);
    if (!key.ok()) {
      return InvalidArgument("a value of metadata is a list of keys with '|' between them: {}: {}",
                             JsonString(text.substr(0, kMaxChunkKeyBytes)), Message(key.status()));
    }
    if (key->epoch != second.epoch || key->dc != second.dc) {
      return InvalidArgument(
          "wrong second or dc: the metadata list {} names {}; put that key into the list {}",
          ManifestKey(second.epoch, second.dc), text, ManifestKey(key->epoch, key->dc));
    }
    keys.push_back(*std::move(key));
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace carillon::riak
