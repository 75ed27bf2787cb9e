#include "server/api/request_parser.h"

#include <gtest/gtest.h>

#include "carillon/v1/events.pb.h"
#include "proto/wire.h"

namespace carillon {
namespace {

StatusCode CodeOfRepeated(std::string_view field, std::size_t count) {
  Bytes bytes;
  for (std::size_t i = 0; i < count; ++i) bytes += field;
  return ParseRequest<v1::PutChunksRequest>(Rope(std::move(bytes))).status().code();
}

TEST(RequestParserTest, UnknownFieldsAndWrongWireTypesCountAsValues) {
  EXPECT_EQ(CodeOfRepeated("\x70\x01", kMaxRequestValues), StatusCode::kOk);
  EXPECT_EQ(CodeOfRepeated("\x70\x01", kMaxRequestValues + 1), StatusCode::kInvalidArgument);
  EXPECT_EQ(CodeOfRepeated("\x0d\x01\x01\x01\x01", kMaxRequestValues + 1),
            StatusCode::kInvalidArgument);
}

TEST(RequestParserTest, TheLargestRequestOfCommitsIsAccepted) {
  v1::PutChunksRequest request;
  v1::CommitSecondRequest* const commit = request.add_commits();
  for (int i = 0; i < 4096; ++i) {
    v1::ChunkInfo* const chunk = commit->add_chunks();
    chunk->set_key("1800000000:1:c:t::chunk0");
    chunk->set_value_bytes(1);
    chunk->set_value_crc32c(1);
  }
  const Bytes one = request.SerializeAsString();
  EXPECT_EQ(CodeOfRepeated(one, wire::kMaxMessageBytes / one.size()), StatusCode::kOk);
}

}  // namespace
}  // namespace carillon
