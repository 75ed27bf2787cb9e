#include "tools/load/byte_source.h"

#include <cstdio>
#include <fstream>

#include <archive.h>
#include <archive_entry.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include "tests/unit/tools/carillon/support.h"

namespace carillon {
namespace {

StatusOr<std::string> ReadAll(ByteSource* source, std::size_t block = 1000) {
  std::string all;
  std::string buffer(block, '\0');
  while (true) {
    ASSIGN_OR_RETURN(const std::size_t got, source->Read(buffer.data(), buffer.size()));
    if (got == 0) return all;
    all.append(buffer, 0, got);
  }
}

std::string Gzip(std::string_view text) {
  z_stream stream{};
  CHECK(deflateInit2(&stream, 1, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  std::string out(deflateBound(&stream, text.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  CHECK(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

std::string Zstd(std::string_view text) {
  std::string out(ZSTD_compressBound(text.size()), '\0');
  out.resize(ZSTD_compress(out.data(), out.size(), text.data(), text.size(), 1));
  return out;
}

std::string LongText() {
  std::string text;
  for (int i = 0; text.size() < 500'000; ++i) text += fmt::format("line {} of many\n", i * 7919);
  return text;
}

TEST(ByteSourceTest, UnpacksGzipWhateverTheSizesOfTheBlocks) {
  const std::string text = LongText();
  for (const std::size_t block : {std::size_t{1 << 20}, std::size_t{777}}) {
    const auto source = Gunzip(FromText(Gzip(text), 1013));
    EXPECT_EQ(ReadAll(source.get(), block).value(), text);
  }
}

TEST(ByteSourceTest, UnpacksZstdWhateverTheSizesOfTheBlocks) {
  const std::string text = LongText();
  for (const std::size_t block : {std::size_t{1 << 20}, std::size_t{777}}) {
    const auto source = Unzstd(FromText(Zstd(text), 1013));
    EXPECT_EQ(ReadAll(source.get(), block).value(), text);
  }
}

TEST(ByteSourceTest, UnpacksSeveralMembersInARow) {
  EXPECT_EQ(ReadAll(Gunzip(FromText(Gzip("one ") + Gzip("") + Gzip("two"))).get()).value(),
            "one two");
  EXPECT_EQ(ReadAll(Unzstd(FromText(Zstd("one ") + Zstd("") + Zstd("two"))).get()).value(),
            "one two");
}

TEST(ByteSourceTest, SaysThatPackedDataIsCut) {
  const std::string gzip = Gzip(LongText());
  const std::string zstd = Zstd(LongText());
  const auto cut_gzip = ReadAll(Gunzip(FromText(gzip.substr(0, gzip.size() - 1))).get());
  const auto cut_zstd = ReadAll(Unzstd(FromText(zstd.substr(0, zstd.size() - 1))).get());
  EXPECT_EQ(cut_gzip.status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(cut_zstd.status().code(), StatusCode::kDataLoss);
}

TEST(ByteSourceTest, SaysThatPackedDataIsDamaged) {
  EXPECT_EQ(ReadAll(Gunzip(FromText("no gzip at all")).get()).status().code(),
            StatusCode::kDataLoss);
  EXPECT_EQ(ReadAll(Unzstd(FromText("no zstd at all")).get()).status().code(),
            StatusCode::kDataLoss);
}

TEST(ByteSourceTest, IsAtItsEndAfterAnError) {
  const auto source = Gunzip(FromText("no gzip at all"));
  EXPECT_FALSE(ReadAll(source.get()).ok());
  EXPECT_EQ(ReadAll(source.get()).value(), "");
}

std::string TextIn(const std::string& bytes) {
  const auto source = ReadText(FromText(bytes, 3));
  return source.ok() ? ReadAll(source->get()).value() : std::string(Message(source.status()));
}

TEST(ReadTextTest, KnowsPackingsAndEncodingsByTheirBytes) {
  EXPECT_EQ(TextIn(Gzip("text")), "text");
  EXPECT_EQ(TextIn(Zstd("text")), "text");
  EXPECT_EQ(TextIn("text"), "text");
  EXPECT_EQ(TextIn(""), "");
  const std::string utf16("\xFF\xFEh\0\xE9\0\x3D\xD8\x00\xDE", 10);
  EXPECT_EQ(TextIn(utf16), "h\u00E9\U0001F600");
  EXPECT_EQ(TextIn(Gzip(utf16)), "h\u00E9\U0001F600");
  EXPECT_EQ(TextIn(std::string("\xFE\xFF\0h", 4)), "h");
}

using Files = std::vector<std::pair<std::string, std::string>>;

// As libarchive packs them; an empty `filter` is none.
std::string Archive(const char* format, std::string_view filter, const Files& files) {
  std::string out(1 << 20, '\0');
  std::size_t used = 0;
  archive* writer = archive_write_new();
  CHECK(archive_write_set_format_by_name(writer, format) == ARCHIVE_OK);
  CHECK(filter.empty() || archive_write_add_filter_by_name(writer, filter.data()) == ARCHIVE_OK);
  CHECK(archive_write_open_memory(writer, out.data(), out.size(), &used) == ARCHIVE_OK);
  for (const auto& [name, text] : files) {
    archive_entry* entry = archive_entry_new();
    archive_entry_set_pathname(entry, name.c_str());
    archive_entry_set_filetype(entry, AE_IFREG);
    archive_entry_set_size(entry, static_cast<la_int64_t>(text.size()));
    CHECK(archive_write_header(writer, entry) == ARCHIVE_OK);
    CHECK(archive_write_data(writer, text.data(), text.size()) ==
          static_cast<la_ssize_t>(text.size()));
    archive_entry_free(entry);
  }
  CHECK(archive_write_close(writer) == ARCHIVE_OK);
  archive_write_free(writer);
  return out.substr(0, used);
}

std::string TextInFile(const std::string& bytes) {
  const auto source = ReadText(FromText(bytes));
  return source.ok() ? ReadAll(source->get()).value() : std::string(Message(source.status()));
}

TEST(ReadTextTest, UnpacksWhatHoldsOneFile) {
  const std::string text = LongText();
  for (const char* filter : {"bzip2", "xz", "lz4", "compress"}) {
    const std::string packed = Archive("raw", filter, {{"data", text}});
    EXPECT_EQ(TextInFile(packed), text) << filter;
    EXPECT_EQ(TextIn(packed), text) << filter;
  }
}

TEST(ReadTextTest, ReadsTheFilesOfAnArchiveOneBehindTheOther) {
  const Files files = {{"a.log", "one\ntwo"},
                       {"__MACOSX/._a.log", "of the Finder"},
                       {"b.log.gz", Gzip("three\n")},
                       {"empty", ""}};
  for (const std::string& packed :
       {Archive("zip", "", files), Archive("ustar", "", files), Archive("ustar", "xz", files),
        Gzip(Archive("ustar", "", files))}) {
    const auto source = ReadText(FromText(packed)).value();
    Files found;
    do {
      const std::string text = ReadAll(source.get()).value();
      found.emplace_back(source->file().name, text);
    } while (source->NextFile().value());
    EXPECT_EQ(found, (Files{{"a.log", "one\ntwo"}, {"b.log.gz", "three\n"}, {"empty", ""}}));
  }
}

TEST(ReadTextTest, SaysThatAnArchiveIsCutBehindWhatItHas) {
  const std::string packed = Archive("raw", "bzip2", {{"data", LongText()}});
  const auto source = ReadText(FromText(packed.substr(0, packed.size() / 2)));
  EXPECT_EQ(ReadAll(source->get()).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(ReadAll(source->get()).value(), "");
}

TEST(ReadTextTest, NamesWhatReadsTheOthers) {
  EXPECT_THAT(TextIn("7z\xBC\xAF\x27\x1C"), ::testing::HasSubstr("7z x -so FILE | carillon load"));
  EXPECT_THAT(TextIn("PAR1"), ::testing::HasSubstr("duckdb"));
  const auto sheet = ReadText(FromText(Archive("zip", "", {{"[Content_Types].xml", "<Types/>"}})));
  EXPECT_THAT(std::string(Message(ReadAll(sheet->get()).status())),
              ::testing::HasSubstr("save the table as CSV"));
}

TEST(ReadTextTest, SaysThatATextIsCutWithinACharacter) {
  const auto source = ReadText(FromText(std::string("\xFF\xFEh\0i", 5)));
  EXPECT_EQ(ReadAll(source->get()).status().code(), StatusCode::kDataLoss);
}

TEST(ByteSourceTest, AHookSeesTheWaitingAndEndsIt) {
  int ends[2];
  ASSERT_EQ(::pipe(ends), 0);
  int idle_calls = 0;
  const auto source = ReadDescriptor(ends[0], [&](bool idle) {
    return idle && ++idle_calls == 2 ? Unavailable("enough") : OkStatus();
  });
  EXPECT_EQ(Message(ReadAll(source.get()).status()), "enough");
  ::close(ends[1]);
}

TEST(ByteSourceTest, NamesTheFileThatIsNotThere) {
  const auto file = ReadFile("/nowhere/at/all");
  EXPECT_EQ(file.status().code(), StatusCode::kNotFound);
  EXPECT_EQ(ReadFile("/tmp").status().code(), StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace carillon
