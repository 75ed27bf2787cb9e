#include "tests/unit/query/made_block.h"

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "query/columns/column_maker.h"

namespace carillon::sql {

MadeBlock::MadeBlock(std::string_view events, std::uint32_t value_bytes) {
  ColumnMaker maker;
  CHECK(maker.Add(
      {.key = *ParseChunkKey("1700000000:1:0:web:click:chunk0"), .value_bytes = value_bytes},
      events));
  block = maker.Finish(0, &file);
  fields = *ReadFields(block, read_);
  bytes_read = 0;
}

MadeBlock::MadeBlock(ColumnBlock of_block, Bytes of_file)
    : block(std::move(of_block)), file(std::move(of_file)) {
  fields = *ReadFields(block, read_);
  bytes_read = 0;
}

StatusOr<Bytes> MadeBlock::Read(const FilePart& part) {
  CHECK(part.offset + part.size <= file.size());
  bytes_read += part.size;
  Bytes bytes = file.substr(part.offset, part.size);
  if (checks_crc && Crc32c(bytes) != part.crc) return DataLoss("crc");
  return bytes;
}

StatusOr<ColumnValues> MadeBlock::Open(std::string_view name) const {
  const auto field = std::ranges::find_if(
      fields, [&](const ColumnBlock::Field& one) { return one.path.back() == name; });
  CHECK(field != fields.end());
  return ColumnValues::Open(&read_, field->form, field->part, block.events(), field->search);
}

Status MadeBlock::CheckTable() const {
  for (const ColumnBlock::Field& field : fields) {
    RETURN_IF_ERROR(read_(field.marks).status());
    RETURN_IF_ERROR(read_(field.search).status());
  }
  return ReadFields(block, read_).status();
}

void ExpectColumnsOf(std::string_view events, const MadeBlock& made) {
  for (const ColumnBlock::Field& field : made.fields) {
    if (field.form == ColumnValues::Form::kLeftOut) continue;
    StatusOr<ColumnValues> values = made.Open(field.path.back());
    ASSERT_TRUE(values.ok() && values->Load().ok()) << field.path.back();
    EventReader reader({{.parts = field.path, .folds = false}});
    std::size_t row = 0;
    const std::size_t rows = ForEachEvent(events, [&](std::string_view event) {
      Value want;
      const bool is_read = reader.Read(event, event.size(), {&want, 1});
      if (want.kind == Kind::kJson && want.text.starts_with('{')) want = Value::Null();
      const Value got = values->At(row++);
      const bool is_same =
          is_read && got.kind == want.kind && Order(got, want) == 0 && got.text == want.text;
      EXPECT_TRUE(is_same) << field.path.back() << " in " << event;
      return is_same;
    });
    EXPECT_EQ(rows, made.block.events());
  }
}

}  // namespace carillon::sql
