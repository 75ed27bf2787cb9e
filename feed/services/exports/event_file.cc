#include "feed/services/exports/event_file.h"

#include <zlib.h>
#include <zstd.h>

#include "base/check.h"

namespace carillon {
namespace {

constexpr std::size_t kPiece = 128 * 1024;
constexpr int kZstdLevel = 1;  // of events, 3 takes longer and is no smaller
constexpr int kGzipLevel = 4;  // 6 costs twice the time for 3 % less

class ZstdFile final : public EventFile {
 public:
  ZstdFile() : context_(ZSTD_createCCtx(), &ZSTD_freeCCtx) {
    CHECK(context_ != nullptr);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kZstdLevel);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
  }

 private:
  void Compress(ByteSpan bytes, bool is_last, Bytes* to) override {
    ZSTD_inBuffer in{bytes.data(), bytes.size(), 0};
    const ZSTD_EndDirective directive = is_last ? ZSTD_e_end : ZSTD_e_continue;
    while (true) {
      const std::size_t before = to->size();
      to->resize(before + kPiece);
      ZSTD_outBuffer out{to->data() + before, kPiece, 0};
      const std::size_t left = ZSTD_compressStream2(context_.get(), &out, &in, directive);
      CHECK(ZSTD_isError(left) == 0U);
      to->resize(before + out.pos);
      if (is_last ? left == 0 : in.pos == in.size) return;
    }
  }

  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_;
};

class GzipFile final : public EventFile {
 public:
  GzipFile() {
    constexpr int kWithGzipHeader = 15 + 16;
    CHECK(deflateInit2(&stream_, kGzipLevel, Z_DEFLATED, kWithGzipHeader, 8, Z_DEFAULT_STRATEGY) ==
          Z_OK);
  }
  ~GzipFile() override { deflateEnd(&stream_); }
  GzipFile(const GzipFile&) = delete;
  GzipFile& operator=(const GzipFile&) = delete;

 private:
  void Compress(ByteSpan bytes, bool is_last, Bytes* to) override {
    std::string in(bytes);  // zlib wants bytes that it may write to
    stream_.next_in = reinterpret_cast<Bytef*>(in.data());
    stream_.avail_in = static_cast<uInt>(in.size());
    while (true) {
      const std::size_t before = to->size();
      to->resize(before + kPiece);
      stream_.next_out = reinterpret_cast<Bytef*>(to->data() + before);
      stream_.avail_out = kPiece;
      const int result = deflate(&stream_, is_last ? Z_FINISH : Z_NO_FLUSH);
      CHECK(result != Z_STREAM_ERROR);
      to->resize(before + kPiece - stream_.avail_out);
      if (is_last ? result == Z_STREAM_END : stream_.avail_in == 0 && stream_.avail_out > 0) return;
    }
  }

  z_stream stream_{};
};

}  // namespace

std::unique_ptr<EventFile> EventFile::Make(Compression packing) {
  if (packing == Compression::kGzip) return std::make_unique<GzipFile>();
  return std::make_unique<ZstdFile>();
}

void EventFile::Add(ByteSpan lines) {
  raw_bytes_ += lines.size();
  for (std::size_t at = 0; (at = lines.find('\n', at)) != ByteSpan::npos; ++at) ++events_;
  // In pieces of one size: what comes out does not depend on how the lines were cut.
  for (std::size_t at = 0; at < lines.size(); at += kPiece) {
    Compress(lines.substr(at, kPiece), false, &bytes_);
  }
}

Bytes EventFile::Take() {
  Compress({}, true, &bytes_);
  return std::move(bytes_);
}

std::string_view EndingOf(EventFile::Compression packing) {
  return packing == EventFile::Compression::kGzip ? "gz" : "zst";
}

}  // namespace carillon
