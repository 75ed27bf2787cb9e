#include <algorithm>
#include <bit>
#include <charconv>

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/text/json_escapes.h"
#include "query/values/json_scanner.h"
#include "query/values/value.h"
#include "tools/riak/sereal.h"
#include "tools/riak/sereal_tags.h"

namespace carillon::riak {
namespace {

constexpr int kMaxJsonDepth = 1024;  // as of the parsers that let events in

void PutTag(unsigned tag, Bytes* out) {
  out->push_back(static_cast<char>(tag));
}

void PutSerealString(std::string_view text, Bytes* out) {
  const bool is_ascii =
      std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
  if (is_ascii && text.size() <= sereal::kMaxShortBytes) {
    PutTag(sereal::kShortBinary + text.size(), out);
    out->append(text);
    return;
  }
  PutTag(is_ascii ? sereal::kBinary : sereal::kUtf8, out);
  PutString(out, is_ascii ? std::string(text) : sql::WholeText(text));
}

bool TranscodeString(sql::JsonScanner* json, Bytes* out) {
  std::string_view inside;
  bool has_escapes = false;
  if (!json->TakeString(&inside, &has_escapes)) return false;
  std::string text;
  if (has_escapes) AppendUnescaped(inside, &text);
  PutSerealString(has_escapes ? std::string_view(text) : inside, out);
  return true;
}

bool TranscodeNumber(std::string_view word, Bytes* out) {
  std::uint64_t natural = 0;
  const auto read = std::from_chars(word.data(), word.data() + word.size(), natural);
  if (read.ec == std::errc() && read.ptr == word.data() + word.size()) {
    if (natural >= sereal::kFirstNegative) PutTag(sereal::kVarint, out);
    PutVarint(out, natural);  // a small one is its own tag
    return true;
  }
  const std::optional<sql::Value> number = sql::NumberOf(word);
  if (!number) {  // beyond a double, or no number
    PutSerealString(word, out);
    return !word.empty() && word.find_first_not_of("0123456789+-.eE") == std::string_view::npos;
  }
  if (number->kind == sql::Kind::kInteger) {
    const auto bits = static_cast<std::uint64_t>(number->integer);
    PutTag(sereal::kZigzag, out);
    PutVarint(out, (bits << 1) ^ (0 - (bits >> 63)));
  } else if (number->text.empty()) {
    PutTag(sereal::kDouble, out);
    PutFixed(out, std::bit_cast<std::uint64_t>(number->number));
  } else {
    PutSerealString(word, out);
  }
  return true;
}

// A reference to a hash or an array of `count` members.
Bytes ContainerHead(bool is_hash, std::uint64_t count) {
  Bytes head;
  if (count <= sereal::kMaxShortCount) {
    PutTag((is_hash ? sereal::kShortHash : sereal::kShortArray) + count, &head);
    return head;
  }
  PutTag(sereal::kReferenceToNext, &head);
  PutTag(is_hash ? sereal::kHash : sereal::kArray, &head);
  PutVarint(&head, count);
  return head;
}

// False: no JSON value begins there, and the end of `out` is to be discarded.
bool TranscodeValue(sql::JsonScanner* json, int depth, Bytes* out) {
  if (json->Peek() == '"') return TranscodeString(json, out);
  const bool is_hash = json->Take('{');
  if (!is_hash && !json->Take('[')) {
    const std::string_view word = json->TakeWord();
    if (word != "null" && word != "true" && word != "false") return TranscodeNumber(word, out);
    PutTag(word == "null" ? sereal::kUndef : word == "true" ? sereal::kTrue : sereal::kFalse, out);
    return true;
  }
  if (depth == kMaxJsonDepth) return false;
  const std::size_t head_at = out->size();
  out->push_back('\0');  // most heads have one byte
  std::uint64_t count = 0;
  for (; !json->Take(is_hash ? '}' : ']'); ++count) {
    if (count > 0 && !json->Take(',')) return false;
    if (is_hash && !(TranscodeString(json, out) && json->Take(':'))) return false;
    if (!TranscodeValue(json, depth + 1, out)) return false;
  }
  out->replace(head_at, 1, ContainerHead(is_hash, count));
  return true;
}

}  // namespace

Bytes EventsToSereal(ByteSpan events) {
  constexpr unsigned kVersion = 2;  // every decoder since 2013 reads it
  Bytes document(sereal::kOldMagic);
  PutTag(sereal::kPlain << 4 | kVersion, &document);
  PutVarint(&document, 0);  // the length of the header's suffix
  document += ContainerHead(false, ForEachEvent(events, [](std::string_view) { return true; }));
  ForEachEvent(events, [&](std::string_view event) {
    const std::size_t before = document.size();
    sql::JsonScanner json(event, event.size());
    if (!TranscodeValue(&json, 0, &document) || json.Peek() != '\0') {
      document.resize(before);
      PutSerealString(event, &document);
    }
    return true;
  });
  return document;
}

}  // namespace carillon::riak
