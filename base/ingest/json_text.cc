#include "base/ingest/json_text.h"

#include <charconv>
#include <cmath>

#include <fmt/format.h>

namespace carillon {
namespace {

// The surrogate that three bytes at the start of `text` write; 0: they write none.
std::uint32_t SurrogateAt(std::string_view text) {
  const auto byte = [text](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  if (text.size() < 3 || byte(0) != 0xed) return 0;
  if ((byte(1) & 0xe0) != 0xa0 || (byte(2) & 0xc0) != 0x80) return 0;
  return 0xd000u | (byte(1) & 0x3fu) << 6 | (byte(2) & 0x3fu);
}

template <typename Number>
void AppendShortest(Number value, std::string* out) {
  if (!std::isfinite(value)) {
    out->append("null");
    return;
  }
  char buffer[32];
  const auto result = std::to_chars(buffer, buffer + sizeof buffer, value);
  out->append(buffer, result.ptr);
}

}  // namespace

std::string JoinSurrogates(std::string text) {
  constexpr std::size_t kBytes = 3;
  std::size_t at = text.find('\xed');
  if (at == std::string::npos) return text;
  const std::string_view all = text;
  std::string out(all.substr(0, at));
  while (at < all.size()) {
    const std::uint32_t high = SurrogateAt(all.substr(at));
    if (high == 0) {
      out.push_back(all[at++]);
      continue;
    }
    at += kBytes;
    const std::uint32_t low = high < 0xdc00 ? SurrogateAt(all.substr(at)) : 0;
    if (low < 0xdc00) {
      out.append(kReplacementCharacter);
      continue;
    }
    at += kBytes;
    AppendUtf8(0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00), &out);
  }
  return out;
}

std::uint32_t HexOf(std::string_view four) {
  std::uint32_t value = 0;
  for (const char c : four) {
    std::uint32_t digit = 0;
    if (c >= '0' && c <= '9') {
      digit = static_cast<std::uint32_t>(c - '0');
    } else if (c >= 'a' && c <= 'f') {
      digit = static_cast<std::uint32_t>(c - 'a' + 10);
    } else if (c >= 'A' && c <= 'F') {
      digit = static_cast<std::uint32_t>(c - 'A' + 10);
    } else {
      return kNoHex;
    }
    value = value << 4 | digit;
  }
  return four.size() == 4 ? value : kNoHex;
}

void AppendJsonNumber(double value, std::string* out) {
  AppendShortest(value, out);
}

void AppendJsonNumber(float value, std::string* out) {
  AppendShortest(value, out);
}

JsonObjectWriter::JsonObjectWriter(std::string* out) : out_(out) {
  out_->push_back('{');
}

std::string* JsonObjectWriter::Begin(std::string_view name) {
  if (!empty_) out_->push_back(',');
  empty_ = false;
  AppendJsonString(name, out_);
  out_->push_back(':');
  return out_;
}

void JsonObjectWriter::Add(std::string_view name, std::string_view json) {
  Begin(name)->append(json);
}

void JsonObjectWriter::AddText(std::string_view name, std::string_view text) {
  AppendJsonString(text, Begin(name));
}

void JsonObjectWriter::AddInteger(std::string_view name, std::int64_t value) {
  fmt::format_to(std::back_inserter(*Begin(name)), "{}", value);
}

void JsonObjectWriter::AddMember(const JsonMember& member) {
  if (!empty_) out_->push_back(',');
  empty_ = false;
  out_->append(member.name.raw());
  out_->push_back(':');
  member.value.AppendLine(out_);
}

void JsonObjectWriter::AddMembersOf(JsonValue object, std::span<const std::string_view> without) {
  const std::size_t before = out_->size();
  if (!empty_) out_->push_back(',');
  const std::size_t begin = out_->size();
  object.AppendMembers(without, out_);
  if (out_->size() == begin) {
    out_->resize(before);
  } else {
    empty_ = false;
  }
}

void JsonObjectWriter::End() {
  out_->push_back('}');
}

}  // namespace carillon
