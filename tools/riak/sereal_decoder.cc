#include <algorithm>
#include <bit>
#include <cmath>
#include <iterator>
#include <utility>
#include <vector>

#include <simdjson.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/text/json_writer.h"
#include "base/text/utf8.h"
#include "tools/riak/sereal.h"
#include "tools/riak/sereal_tags.h"

namespace carillon::riak {
namespace {

constexpr unsigned kNewestSerealVersion = 5;
// Shared references let 200 bytes stand for 2^40 values, so the JSON has a limit of its own.
constexpr std::size_t kJsonBytesForAnyBody = std::size_t{1} << 20;
constexpr std::size_t kJsonBytesPerBodyByte = 1024;
// Work is a tag that is read, or a byte that is moved to sort a hash.
constexpr std::size_t kWorkPerJsonByte = 8;
// For the JSON while it grows, its parsed form, and its lines.
constexpr std::size_t kMemoryPerJsonByte = 8;
constexpr std::size_t kJsonBytesPerCharge = 16 << 10;

Status ChargeMore(std::size_t bytes, Lease* memory) {
  return memory == nullptr ? OkStatus() : memory->Resize(memory->size() + bytes);
}

Status TooLargeBody() {
  return InvalidArgument("the Sereal body has more than {} bytes", kMaxSerealBytes);
}

StatusOr<Bytes> FromSnappy(ByteSpan packed, Lease* memory) {
  std::size_t size = 0;
  if (!snappy::GetUncompressedLength(packed.data(), packed.size(), &size) ||
      size > kMaxSerealBytes) {
    return TooLargeBody();
  }
  RETURN_IF_ERROR(ChargeMore(size, memory));
  Bytes body;
  if (!snappy::IsValidCompressedBuffer(packed.data(), packed.size()) ||
      !snappy::Uncompress(packed.data(), packed.size(), &body)) {
    return InvalidArgument("the Sereal body's Snappy data is malformed");
  }
  return body;
}

StatusOr<Bytes> FromZlib(ByteSpan packed, std::uint64_t size, Lease* memory) {
  constexpr std::size_t kBestRatio = 1032;  // of deflate
  if (size > kMaxSerealBytes) return TooLargeBody();
  RETURN_IF_ERROR(ChargeMore(size, memory));
  Bytes body(std::min<std::size_t>(size, packed.size() * kBestRatio), '\0');
  uLongf written = body.size();
  const int result = uncompress(reinterpret_cast<Bytef*>(body.data()), &written,
                                reinterpret_cast<const Bytef*>(packed.data()), packed.size());
  if (result != Z_OK || written != size) {
    return InvalidArgument("the Sereal body's zlib data is malformed");
  }
  return body;
}

StatusOr<Bytes> FromZstd(ByteSpan packed, Lease* memory) {
  const std::size_t size = ZSTD_getFrameContentSize(packed.data(), packed.size());  // unknown: huge
  RETURN_IF_ERROR(ChargeMore(std::min(size, kMaxRawChunkBytes), memory));
  StatusOr<Bytes> body = DecodeChunkValue(packed);  // one frame, as in a chunk
  if (!body.ok()) return InvalidArgument("the Sereal body's zstd data is malformed or too large");
  if (body->size() > kMaxSerealBytes) return TooLargeBody();
  return body;
}

// `rest`: what follows the header.
StatusOr<Bytes> BodyOf(unsigned compression, ByteSpan rest, Lease* memory) {
  if (compression == sereal::kPlain) {
    if (rest.size() > kMaxSerealBytes) return TooLargeBody();
    RETURN_IF_ERROR(ChargeMore(rest.size(), memory));
    return Bytes(rest);
  }
  if (compression == sereal::kSnappyToEnd) return FromSnappy(rest, memory);
  Decoder input(rest);
  const std::uint64_t size = compression == sereal::kZlib ? input.Varint() : 0;
  const ByteSpan packed = input.String();
  if (!input.Done()) {
    return InvalidArgument(
        "the compressed Sereal body does not have the length that the document states");
  }
  if (compression == sereal::kSnappy) return FromSnappy(packed, memory);
  if (compression == sereal::kZlib) return FromZlib(packed, size, memory);
  if (compression == sereal::kZstd) return FromZstd(packed, memory);
  return InvalidArgument("the Sereal compression {} is unknown", compression);
}

// Writes the value of a body as JSON. A tag that refers to an earlier one reads that one again.
class SerealReader {
 public:
  // `first_offset`: the offset by which tags refer to the first byte of `body`.
  SerealReader(ByteSpan body, std::size_t first_offset, Lease* memory)
      : body_(body),
        first_offset_(first_offset),
        max_bytes_(
            std::min(kMaxSerealBytes, kJsonBytesForAnyBody + kJsonBytesPerBodyByte * body.size())),
        memory_(memory) {}

  StatusOr<std::string> Read() {
    Decoder input(body_);
    RETURN_IF_ERROR(ReadValue(&input, 0));
    if (input.Take(input.remaining()).find_first_not_of(sereal::kPad) != ByteSpan::npos) {
      return InvalidArgument("extra bytes follow the Sereal document's value");
    }
    return std::move(json_);
  }

 private:
  struct Member {
    std::size_t begin = 0;  // in json_
    std::size_t name_bytes = 0;
    std::size_t bytes = 0;
  };

  std::uint8_t ReadTag(Decoder* input) {
    std::uint8_t tag = sereal::kPad;
    for (; tag == sereal::kPad; ++work_) tag = input->Fixed<std::uint8_t>() & sereal::kTagMask;
    return tag;
  }

  // Reads the offset behind a tag, and returns the body from there on.
  StatusOr<Decoder> Follow(Decoder* input) const {
    const std::size_t tag_at = body_.size() - input->remaining() - 1;
    const std::uint64_t offset = input->Varint();
    if (offset < first_offset_ || offset - first_offset_ >= tag_at) {
      return InvalidArgument("the Sereal tag at offset {} refers to no earlier value", tag_at);
    }
    return Decoder(body_.substr(offset - first_offset_));
  }

  static std::optional<ByteSpan> StringOf(std::uint8_t tag, Decoder* input) {
    if (tag >= sereal::kShortBinary) return input->Take(tag - sereal::kShortBinary);
    if (tag != sereal::kBinary && tag != sereal::kUtf8) return std::nullopt;
    // Perl's characters include surrogates, which JSON cannot hold.
    const ByteSpan bytes = input->String();
    if (tag == sereal::kUtf8 && !simdjson::validate_utf8(bytes)) return std::nullopt;
    return bytes;
  }

  // A key of a hash, or a class.
  StatusOr<ByteSpan> ReadName(Decoder* input) {
    const std::uint8_t tag = ReadTag(input);
    std::optional<ByteSpan> name = StringOf(tag, input);
    bool is_cut = input->failed();
    if (tag == sereal::kCopy) {
      ASSIGN_OR_RETURN(Decoder earlier, Follow(input));
      name = StringOf(ReadTag(&earlier), &earlier);
      is_cut = earlier.failed();
    }
    if (!name || is_cut) return InvalidArgument("a Sereal hash key or class name is not a string");
    return *name;
  }

  void WriteString(ByteSpan bytes) {
    json_ += '"';
    const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
    if (std::ranges::all_of(bytes, is_ascii) || simdjson::validate_utf8(bytes)) {
      AppendJsonEscaped(&json_, bytes);
    } else {
      std::string text;
      for (const char c : bytes) AppendUtf8(static_cast<unsigned char>(c), &text);
      AppendJsonEscaped(&json_, text);
    }
    json_ += '"';
  }

  template <typename Number>
  Status WriteNumber(Number number) {
    if (!std::isfinite(number)) {
      return InvalidArgument("the Sereal document has the number {}, which JSON cannot represent",
                             number);
    }
    fmt::format_to(std::back_inserter(json_), "{}", number);
    return OkStatus();
  }

  Status WriteWord(std::string_view word) {
    json_ += word;
    return OkStatus();
  }

  Status ReadValue(Decoder* input, int depth) {
    if (depth > kMaxSerealDepth) {
      return InvalidArgument("the Sereal document has a cycle, or more than {} levels of nesting",
                             kMaxSerealDepth);
    }
    const std::uint8_t tag = ReadTag(input);
    RETURN_IF_ERROR(ReadTagged(tag, input, depth + 1));
    if (input->failed()) return InvalidArgument("the Sereal document is cut short");
    if (json_.size() > max_bytes_ || work_ > kWorkPerJsonByte * max_bytes_) {
      return InvalidArgument("the Sereal document expands to more than {} bytes of JSON",
                             max_bytes_);
    }
    if (json_.size() <= charged_bytes_) return OkStatus();
    const std::size_t before = std::exchange(charged_bytes_, json_.size() + kJsonBytesPerCharge);
    return ChargeMore(kMemoryPerJsonByte * (charged_bytes_ - before), memory_);
  }

  Status ReadTagged(std::uint8_t tag, Decoder* input, int depth) {
    if (tag < sereal::kFirstNegative) return WriteNumber(int{tag});
    if (tag < sereal::kVarint) return WriteNumber(int{tag} - sereal::kVarint);
    if (const std::optional<ByteSpan> bytes = StringOf(tag, input)) {
      WriteString(*bytes);
      return OkStatus();
    }
    if (tag >= sereal::kShortHash) return ReadHash(tag - sereal::kShortHash, input, depth);
    if (tag >= sereal::kShortArray) return ReadArray(tag - sereal::kShortArray, input, depth);
    switch (tag) {
      case sereal::kUtf8:
        return InvalidArgument("a Sereal string has a character that is not Unicode");
      case sereal::kVarint:
        return WriteNumber(input->Varint());
      case sereal::kZigzag: {
        const std::uint64_t bits = input->Varint();
        return WriteNumber(static_cast<std::int64_t>((bits >> 1) ^ (0 - (bits & 1))));
      }
      case sereal::kFloat:
        return WriteNumber(double{std::bit_cast<float>(input->Fixed<std::uint32_t>())});
      case sereal::kDouble:
        return WriteNumber(std::bit_cast<double>(input->Fixed<std::uint64_t>()));
      case sereal::kUndef:
      case sereal::kCanonicalUndef:
        return WriteWord("null");
      case sereal::kFalse:
      case sereal::kNo:
        return WriteWord("false");
      case sereal::kTrue:
      case sereal::kYes:
        return WriteWord("true");
      case sereal::kHash:
        return ReadHash(input->Varint(), input, depth);
      case sereal::kArray:
        return ReadArray(input->Varint(), input, depth);
      case sereal::kObject:
        RETURN_IF_ERROR(ReadName(input).status());
        return ReadValue(input, depth);
      case sereal::kObjectOfEarlierClass:
        RETURN_IF_ERROR(Follow(input).status());
        return ReadValue(input, depth);
      case sereal::kReferenceToNext:
      case sereal::kWeaken:
        return ReadValue(input, depth);
      case sereal::kReferenceToEarlier:
      case sereal::kAlias:
      case sereal::kCopy: {
        ASSIGN_OR_RETURN(Decoder earlier, Follow(input));
        return ReadValue(&earlier, depth);
      }
      default:
        return InvalidArgument(
            "the Sereal document has the tag {:#04x}, for which JSON has no value", tag);
    }
  }

  Status ReadArray(std::uint64_t count, Decoder* input, int depth) {
    json_ += '[';
    for (std::uint64_t i = 0; i < count; ++i) {
      if (i > 0) json_ += ',';
      RETURN_IF_ERROR(ReadValue(input, depth));
    }
    return WriteWord("]");
  }

  Status ReadHash(std::uint64_t count, Decoder* input, int depth) {
    json_ += '{';
    const std::size_t first = members_.size();
    for (std::uint64_t i = 0; i < count; ++i) {
      if (i > 0) json_ += ',';
      Member member{.begin = json_.size()};
      ASSIGN_OR_RETURN(const ByteSpan name, ReadName(input));
      WriteString(name);
      member.name_bytes = json_.size() - member.begin;
      json_ += ':';
      RETURN_IF_ERROR(ReadValue(input, depth));
      member.bytes = json_.size() - member.begin;
      members_.push_back(member);
    }
    if (count > 1) RETURN_IF_ERROR(Sort(std::span(members_).subspan(first)));
    members_.resize(first);
    return WriteWord("}");
  }

  // Perl's order is random. Sorted events compress better, and are equal when they are put again.
  // Requires: `members` are the end of json_.
  Status Sort(std::span<Member> members) {
    const std::size_t begin = members.front().begin;
    const auto name_of = [this](const Member& member) {
      return ByteSpan(json_).substr(member.begin + 1, member.name_bytes - 2);
    };
    std::ranges::sort(members, {}, name_of);
    if (std::ranges::adjacent_find(members, {}, name_of) != members.end()) {
      return InvalidArgument("a Sereal hash has a key twice");
    }
    sorted_.clear();
    for (const Member& member : members) {
      if (!sorted_.empty()) sorted_ += ',';
      sorted_.append(json_, member.begin, member.bytes);
    }
    std::ranges::copy(sorted_, json_.begin() + static_cast<std::ptrdiff_t>(begin));
    work_ += sorted_.size();
    return OkStatus();
  }

  const ByteSpan body_;
  const std::size_t first_offset_;
  const std::size_t max_bytes_;
  Lease* const memory_;
  std::size_t charged_bytes_ = 0;  // of json_
  std::size_t work_ = 0;
  std::string json_;
  std::vector<Member> members_;  // of the hashes that are being read, the outermost first
  std::string sorted_;
};

}  // namespace

bool LooksLikeSereal(ByteSpan bytes) {
  return bytes.starts_with(sereal::kOldMagic) || bytes.starts_with(sereal::kNewMagic);
}

StatusOr<std::string> SerealToJson(ByteSpan document, Lease* memory) {
  if (!LooksLikeSereal(document)) return InvalidArgument("the value is not Sereal");
  Decoder input(document.substr(sereal::kOldMagic.size()));
  const unsigned version_and_compression = input.Fixed<std::uint8_t>();
  const unsigned version = version_and_compression & 0xf;
  const ByteSpan suffix = input.String();
  if (input.failed()) return InvalidArgument("the Sereal header is cut short");
  if (version < 1 || version > kNewestSerealVersion) {
    return InvalidArgument("the Sereal version {} is unknown", version);
  }
  if (version > 1 && !suffix.empty() && (suffix.front() & 1) != 0) {
    return InvalidArgument("the Sereal header has user data, which is not supported");
  }
  const std::size_t header_bytes = document.size() - input.remaining();
  ASSIGN_OR_RETURN(const Bytes body,
                   BodyOf(version_and_compression >> 4, document.substr(header_bytes), memory));
  return SerealReader(body, version == 1 ? header_bytes : 1, memory).Read();
}

}  // namespace carillon::riak
