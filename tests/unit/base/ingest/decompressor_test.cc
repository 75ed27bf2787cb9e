#include "base/ingest/decompressor.h"

#include <gtest/gtest.h>
#include <zlib.h>
#include <zstd.h>

namespace carillon {
namespace {

std::string NumberedLines() {
  std::string text;
  for (int i = 0; i < 2000; ++i) text += fmt::format("line {}\n", i);
  return text;
}

std::string AsZstdFrame(const std::string& text) {
  std::string frame(ZSTD_compressBound(text.size()), '\0');
  frame.resize(ZSTD_compress(frame.data(), frame.size(), text.data(), text.size(), 1));
  return frame;
}

std::string AsZlibStream(const std::string& text) {
  uLongf size = compressBound(text.size());
  std::string stream(size, '\0');
  EXPECT_EQ(compress(reinterpret_cast<Bytef*>(stream.data()), &size,
                     reinterpret_cast<const Bytef*>(text.data()), text.size()),
            Z_OK);
  stream.resize(size);
  return stream;
}

// With every optional part of the header.
std::string AsGzipMember(std::string text, int level) {
  std::array<Bytef, 5> field = {'n', 'a', 'm', 'e', 0};
  gz_header header{};
  header.extra = header.name = header.comment = field.data();
  header.extra_len = field.size();
  header.hcrc = 1;
  z_stream stream{};
  EXPECT_EQ(deflateInit2(&stream, level, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
  EXPECT_EQ(deflateSetHeader(&stream, &header), Z_OK);
  std::string member(deflateBound(&stream, text.size()) + 100, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(text.data());
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(member.data());
  stream.avail_out = static_cast<uInt>(member.size());
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  member.resize(stream.total_out);
  deflateEnd(&stream);
  return member;
}

// Feeds `packed` in pieces of `step` bytes, and reads the output in pieces of 7.
StatusOr<std::string> ReadInPieces(Decompressor* decompressor, std::string_view packed,
                                   std::size_t step) {
  std::string text;
  std::array<char, 7> piece{};
  for (std::size_t at = 0; at < packed.size(); at += step) {
    std::string_view input = packed.substr(at, step);
    for (std::size_t got = 1; got > 0;) {
      ASSIGN_OR_RETURN(got, decompressor->Read(&input, piece.data(), piece.size()));
      text.append(piece.data(), got);
    }
  }
  return text;
}

TEST(DecompressorTest, ReadsFramesInARowWhereverTheInputIsCut) {
  const std::string text = NumberedLines();
  const std::string packed = AsZstdFrame(text) + AsZstdFrame("") + AsZstdFrame("end");
  for (const std::size_t step : {1, 100, 100'000}) {
    Decompressor decompressor(StreamFormat::kZstd, kZstdFileWindowLog);
    EXPECT_EQ(ReadInPieces(&decompressor, packed, step).value_or(""), text + "end") << step;
    EXPECT_TRUE(decompressor.is_complete()) << step;
  }
}

TEST(DecompressorTest, ReadsGzipMembersInARowWhereverTheInputIsCut) {
  std::string text;
  while (text.size() < 150'000) text += NumberedLines();  // more than ISA-L buffers
  for (const int level : {0, 1, 9}) {
    const std::string packed =
        AsGzipMember(text, level) + AsGzipMember("", level) + AsGzipMember("end", level);
    for (const std::size_t step : {1, 2, 3, 7, 8, 9, 100, 1'000'000}) {
      Decompressor decompressor(StreamFormat::kGzip, kZstdFileWindowLog);
      EXPECT_TRUE(ReadInPieces(&decompressor, packed, step).value_or("") == text + "end")
          << level << " " << step;
      EXPECT_TRUE(decompressor.is_complete()) << level << " " << step;
    }
  }
}

TEST(DecompressorTest, NoDamageOfAGzipMemberGivesOtherText) {
  const std::string text = NumberedLines().substr(0, 1000);
  const std::string member = AsGzipMember(text, 6);
  Decompressor decompressor(StreamFormat::kGzip, kZstdFileWindowLog);
  for (std::size_t at = 0; at < member.size(); ++at) {
    std::string damaged = member;
    damaged[at] = static_cast<char>(~damaged[at]);
    for (const std::string& packed : {damaged, member.substr(0, at)}) {
      decompressor.Reset(StreamFormat::kGzip);
      const bool is_read = ReadInPieces(&decompressor, packed, 50).ok();
      EXPECT_FALSE(is_read && decompressor.is_complete()) << at;
    }
  }
}

TEST(DecompressorTest, AStreamWithoutItsLastByteIsIncomplete) {
  for (const auto& [format, packed] :
       {std::pair(StreamFormat::kZstd, AsZstdFrame(NumberedLines())),
        std::pair(StreamFormat::kZlib, AsZlibStream(NumberedLines()))}) {
    Decompressor decompressor(format, kZstdFileWindowLog);
    EXPECT_TRUE(ReadInPieces(&decompressor, packed.substr(0, packed.size() - 1), 1).ok());
    EXPECT_FALSE(decompressor.is_complete());
    EXPECT_TRUE(ReadInPieces(&decompressor, packed.substr(packed.size() - 1), 1).ok());
    EXPECT_TRUE(decompressor.is_complete());
  }
}

TEST(DecompressorTest, RefusesALargeWindowAndWorksAgainAfterAReset) {
  Decompressor decompressor(StreamFormat::kZstd, /*zstd_window_log=*/10);
  EXPECT_EQ(ReadInPieces(&decompressor, AsZstdFrame(NumberedLines()), 100).status().code(),
            StatusCode::kDataLoss);
  decompressor.Reset(StreamFormat::kZstd);
  EXPECT_EQ(ReadInPieces(&decompressor, AsZstdFrame("small"), 1).value_or(""), "small");
}

}  // namespace
}  // namespace carillon
