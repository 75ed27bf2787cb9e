#include "feed/services/graphite/protocol.h"

#include <algorithm>
#include <array>
#include <bit>

#include <fmt/format.h>

#include "base/hash.h"

namespace carillon {
namespace {

template <typename Number>
void PutBigEndian(Number number, std::string* out) {
  for (int shift = static_cast<int>(sizeof(Number)) * 8 - 8; shift >= 0; shift -= 8) {
    out->push_back(static_cast<char>(number >> shift & 0xff));
  }
}

void PutLittleEndian(std::uint32_t number, std::string* out) {
  for (int shift = 0; shift < 32; shift += 8) {
    out->push_back(static_cast<char>(number >> shift & 0xff));
  }
}

// Bytes of the space beyond ASCII that `text` begins with, or 0. Carbon splits lines at these too.
std::size_t WideSpaceAt(std::string_view text) {
  constexpr std::array<std::string_view, 19> kSpaces = {
      "\u0085", "\u00a0", "\u1680", "\u2000", "\u2001", "\u2002", "\u2003",
      "\u2004", "\u2005", "\u2006", "\u2007", "\u2008", "\u2009", "\u200a",
      "\u2028", "\u2029", "\u202f", "\u205f", "\u3000"};
  const auto* const found =
      std::find_if(kSpaces.begin(), kSpaces.end(),
                   [&](std::string_view space) { return text.starts_with(space); });
  return found == kSpaces.end() ? 0 : found->size();
}

}  // namespace

std::string GraphiteName(std::string_view text) {
  std::string name;
  for (std::size_t at = 0; at < text.size();) {
    const char c = text[at];
    const bool is_wide = static_cast<unsigned char>(c) >= 0x80;
    const std::size_t space = is_wide ? WideSpaceAt(text.substr(at)) : 0;
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') || c == '-' || (is_wide && space == 0);
    name.push_back(is_plain ? c : '_');
    at += std::max<std::size_t>(space, 1);
  }
  if (name.size() <= kMostNameBytes) return name.empty() ? "_" : name;
  const std::string hash = fmt::format("-{:016x}", Hash64(text));
  std::size_t kept = kMostNameBytes - hash.size();
  while (kept > 0 && (name[kept] & 0xc0) == 0x80) --kept;  // within a character
  return name.substr(0, kept) + hash;
}

std::string GraphitePlain(const std::vector<GraphitePoint>& points) {
  std::string out;
  for (const GraphitePoint& point : points) {
    out += fmt::format("{} {} {}\n", point.path, point.value, point.epoch);
  }
  return out;
}

// Lists of (path, (epoch, value)).
std::string GraphitePickle(const std::vector<GraphitePoint>& points) {
  constexpr std::string_view kBegin = "\x80\x02](";  // protocol 2, an empty list, a mark
  constexpr std::string_view kEnd = "e.";            // into the list, the end
  std::string out;
  std::string body(kBegin);
  const auto finish = [&] {
    body += kEnd;
    PutBigEndian(static_cast<std::uint32_t>(body.size()), &out);
    out += body;
    body = kBegin;
  };
  for (const GraphitePoint& point : points) {
    constexpr std::size_t kBesidePath = 21;
    const std::size_t size = point.path.size() + kBesidePath;
    if (body.size() > kBegin.size() && body.size() + size + kEnd.size() > kMaxPickleBytes) {
      finish();
    }
    body += 'X';  // text
    PutLittleEndian(static_cast<std::uint32_t>(point.path.size()), &body);
    body += point.path;
    body += 'J';  // integer
    PutLittleEndian(static_cast<std::uint32_t>(point.epoch), &body);
    body += 'G';  // double
    PutBigEndian(std::bit_cast<std::uint64_t>(point.value), &body);
    body += "\x86\x86";  // two pairs
  }
  if (body.size() > kBegin.size()) finish();
  return out;
}

}  // namespace carillon
