#include "feed/services/exports/event_file.h"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include "base/check.h"
#include "base/chunk/chunk_codec.h"
#include "base/ingest/decompressor.h"

namespace carillon {
namespace {

constexpr std::size_t kPiece = 128 * 1024;
constexpr int kZstdLevel = 1;  // of events, 3 takes longer and is no smaller
constexpr int kGzipLevel = 4;  // 6 costs twice the time for 3 % less
constexpr int kWithGzipHeader = 15 + 16;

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
    CHECK(deflateInit2(&stream_, kGzipLevel, Z_DEFLATED, kWithGzipHeader, 8, Z_DEFAULT_STRATEGY) ==
          Z_OK);
  }
  ~GzipFile() override { deflateEnd(&stream_); }
  GzipFile(const GzipFile&) = delete;
  GzipFile& operator=(const GzipFile&) = delete;

 private:
  void Compress(ByteSpan bytes, bool is_last, Bytes* to) override {
    stream_.next_in = reinterpret_cast<const Bytef*>(bytes.data());
    stream_.avail_in = static_cast<uInt>(bytes.size());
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

Status ReadEventFile(ByteSpan file, EventFile::Compression packing,
                     const std::function<Status(ByteSpan)>& take) {
  const bool is_gzip = packing == EventFile::Compression::kGzip;
  Decompressor stream(is_gzip ? StreamFormat::kGzip : StreamFormat::kZstd, kZstdFileWindowLog);
  Bytes lines;
  Bytes piece(kPiece, '\0');
  while (true) {
    const StatusOr<std::size_t> size = stream.Read(&file, piece.data(), piece.size());
    if (!size.ok()) return DataLoss("damaged: {}", Message(size.status()));
    if (*size == 0) break;
    lines.append(piece, 0, *size);
    const std::size_t end = lines.rfind('\n') + 1;
    if (lines.size() - end > kMaxRawChunkBytes)
      return DataLoss("damaged: a line of the exported file is longer than any event can be");
    RETURN_IF_ERROR(take({lines.data(), end}));
    lines.erase(0, end);
  }
  if (!stream.is_complete() || !file.empty())
    return DataLoss("damaged: the compressed file is cut off, or has extra bytes at its end");
  return take(lines);
}

std::string_view EndingOf(EventFile::Compression packing) {
  return packing == EventFile::Compression::kGzip ? "gz" : "zst";
}

}  // namespace carillon
