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
