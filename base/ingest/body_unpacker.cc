#include "base/ingest/body_unpacker.h"

#include <algorithm>

#include <brotli/decode.h>
#include <snappy.h>

#include "base/check.h"
#include "base/ingest/decompressor.h"

namespace carillon {
namespace {

constexpr std::size_t kStep = 64 * 1024;
constexpr char kFirstByteOfGzip = 0x1f;

// How much output the limits allow a body of `packed_bytes`.
std::size_t MostOutput(std::size_t packed_bytes, const UnpackLimits& limits) {
  const std::size_t by_ratio = std::max(packed_bytes * limits.max_ratio, kFreeUnpackedBytes);
  return std::min(by_ratio, limits.max_bytes);
}

Status TooMuch(std::size_t packed_bytes, std::size_t most) {
  return OutOfRange("the body of {} bytes unpacks to more than {}", packed_bytes, most);
}

// RFC 1950: the first two bytes are a multiple of 31, and the method is 8.
bool LooksLikeZlib(std::string_view packed) {
  if (packed.size() < 2) return false;
  const auto first = static_cast<unsigned char>(packed[0]);
  const auto second = static_cast<unsigned char>(packed[1]);
  return (first & 0x0f) == 8 && (first * 256 + second) % 31 == 0;
}

// Appends one block. The size that it claims is checked before anything is made of it.
Status AppendSnappyBlock(std::string_view packed, std::size_t most, std::string* out) {
  std::size_t size = 0;
  if (!snappy::GetUncompressedLength(packed.data(), packed.size(), &size)) {
    return InvalidArgument("the body does not match its Content-Encoding: invalid snappy data");
  }
  if (size > most) return TooMuch(packed.size(), most);
  const std::size_t start = out->size();
  out->resize(start + size);
  if (!snappy::RawUncompress(packed.data(), packed.size(), out->data() + start)) {
    return InvalidArgument("the body does not match its Content-Encoding: invalid snappy data");
  }
  return OkStatus();
}

// github.com/google/snappy, framing_format.txt: chunks of a type, a length of three bytes, and, of
// data, a checksum, which is left to TCP.
constexpr std::string_view kSnappyStream("\xff\x06\x00\x00sNaPpY", 10);

Status UnpackSnappyFrames(std::string_view packed, std::size_t most, std::string* out) {
  constexpr std::size_t kHead = 4;
  constexpr std::size_t kChecksum = 4;
  constexpr unsigned char kPacked = 0;
  constexpr unsigned char kPlain = 1;
  constexpr unsigned char kFirstSkippable = 0x80;
  const std::size_t start = out->size();
  const std::size_t all = packed.size();
  while (!packed.empty()) {
    if (packed.size() < kHead) return InvalidArgument("the compressed body is truncated");
    const auto byte = [packed](std::size_t i) { return static_cast<unsigned char>(packed[i]); };
    const unsigned char type = byte(0);
    const std::size_t length = byte(1) | std::size_t{byte(2)} << 8 | std::size_t{byte(3)} << 16;
    packed.remove_prefix(kHead);
    if (packed.size() < length) return InvalidArgument("the compressed body is truncated");
    std::string_view chunk = packed.substr(0, length);
    packed.remove_prefix(length);
    if (type >= kFirstSkippable) continue;
    if (type > kPlain || length < kChecksum) {
      return InvalidArgument("the body does not match its Content-Encoding: invalid snappy data");
    }
    chunk.remove_prefix(kChecksum);
    const std::size_t room = most - (out->size() - start);
    if (type == kPacked) {
      RETURN_IF_ERROR(AppendSnappyBlock(chunk, room, out));
    } else if (chunk.size() > room) {
      return TooMuch(all, most);
    } else {
      out->append(chunk);
    }
  }
  return OkStatus();
}

Status UnpackBrotli(std::string_view packed, std::size_t most, std::string* out) {
  const std::unique_ptr<BrotliDecoderState, decltype(&::BrotliDecoderDestroyInstance)> state(
      ::BrotliDecoderCreateInstance(nullptr, nullptr, nullptr), &::BrotliDecoderDestroyInstance);
  CHECK(state != nullptr);
  const std::size_t start = out->size();
  std::size_t left = packed.size();
  const auto* in = reinterpret_cast<const std::uint8_t*>(packed.data());
  while (true) {
    const std::size_t have = out->size() - start;
    std::size_t room = std::min(kStep, most + 1 - have);
    out->resize(start + have + room);
    auto* to = reinterpret_cast<std::uint8_t*>(out->data() + start + have);
    const auto result =
        ::BrotliDecoderDecompressStream(state.get(), &left, &in, &room, &to, nullptr);
    out->resize(out->size() - room);
    if (out->size() - start > most) return TooMuch(packed.size(), most);
    if (result == BROTLI_DECODER_RESULT_NEEDS_MORE_OUTPUT) continue;
    if (result == BROTLI_DECODER_RESULT_SUCCESS && left == 0) return OkStatus();
    if (result == BROTLI_DECODER_RESULT_SUCCESS) {
      return InvalidArgument("unexpected data after the compressed body");
    }
    if (result == BROTLI_DECODER_RESULT_NEEDS_MORE_INPUT) {
      return InvalidArgument("the compressed body is truncated");
    }
    return InvalidArgument("the body does not match its Content-Encoding: {}",
                           ::BrotliDecoderErrorString(::BrotliDecoderGetErrorCode(state.get())));
  }
}

}  // namespace

struct BodyUnpacker::Contexts {
  Status Decompress(StreamFormat format, std::string_view packed, std::size_t most,
                    std::string* out);

  Decompressor decompressor{StreamFormat::kGzip, kMaxZstdWindowLog};
};

Status BodyUnpacker::Contexts::Decompress(StreamFormat format, std::string_view packed,
                                          std::size_t most, std::string* out) {
  const std::size_t start = out->size();
  decompressor.Reset(format);
  std::string_view rest = packed;
  while (!rest.empty() || !decompressor.is_complete()) {
    const std::size_t end = out->size();
    const std::size_t room = std::min(kStep, most + 1 - (end - start));
    out->resize(end + room);
    const StatusOr<std::size_t> got = decompressor.Read(&rest, out->data() + end, room);
    out->resize(end + got.value_or(0));
    if (!got.ok()) {
      return InvalidArgument("the body does not match its Content-Encoding: {}",
                             Message(got.status()));
    }
    if (out->size() - start > most) return TooMuch(packed.size(), most);
    if (format == StreamFormat::kGzip && decompressor.is_complete() && !rest.empty() &&
        rest.front() != kFirstByteOfGzip) {
      return InvalidArgument("unexpected data after the compressed body");
    }
    if (*got > 0) continue;
    if (!rest.empty()) return InvalidArgument("unexpected data after the deflated body");
    if (!decompressor.is_complete()) return InvalidArgument("the compressed body is truncated");
  }
  return OkStatus();
}

BodyUnpacker::BodyUnpacker() : contexts_(std::make_unique<Contexts>()) {}
BodyUnpacker::~BodyUnpacker() = default;

Status BodyUnpacker::Unpack(ContentCoding coding, std::string_view packed,
                            const UnpackLimits& limits, std::string* out) {
  const std::size_t most = MostOutput(packed.size(), limits);
  switch (coding) {
    case ContentCoding::kIdentity:
      if (packed.size() > limits.max_bytes) return TooMuch(packed.size(), limits.max_bytes);
      out->append(packed);
      return OkStatus();
    case ContentCoding::kGzip:
      return contexts_->Decompress(StreamFormat::kGzip, packed, most, out);
    case ContentCoding::kDeflate:
      return contexts_->Decompress(
          LooksLikeZlib(packed) ? StreamFormat::kZlib : StreamFormat::kBareDeflate, packed, most,
          out);
    case ContentCoding::kZstd:
      return contexts_->Decompress(StreamFormat::kZstd, packed, most, out);
    case ContentCoding::kBrotli:
      return UnpackBrotli(packed, most, out);
    case ContentCoding::kSnappy:
      return packed.starts_with(kSnappyStream) ? UnpackSnappyFrames(packed, most, out)
                                               : AppendSnappyBlock(packed, most, out);
  }
  return Internal("the Content-Encoding has no decompressor");
}

StatusOr<ContentCoding> ParseContentCoding(std::string_view header) {
  std::string name;
  for (const char c : header) {
    if (c == ' ' || c == '\t') continue;
    name.push_back(c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c);
  }
  if (name.empty() || name == "identity") return ContentCoding::kIdentity;
  if (name == "gzip" || name == "x-gzip") return ContentCoding::kGzip;
  if (name == "deflate" || name == "zlib") return ContentCoding::kDeflate;
  if (name == "zstd") return ContentCoding::kZstd;
  if (name == "br") return ContentCoding::kBrotli;
  if (name == "snappy" || name == "x-snappy-framed") return ContentCoding::kSnappy;
  return Unimplemented("Content-Encoding '{}': gzip, deflate, zstd, br, and snappy are understood",
                       name);
}

}  // namespace carillon
