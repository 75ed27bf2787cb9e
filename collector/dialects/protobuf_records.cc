#include "collector/dialects/protobuf_records.h"

#include <cstdint>
#include <string>

#include <google/protobuf/arena.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/wire_format_lite.h>

namespace carillon {
namespace {

// Feeds protobuf's parser in small pieces, and stops when the parser has filled its arena.
class MeteredInput final : public google::protobuf::io::CopyingInputStream {
 public:
  MeteredInput(std::string_view bytes, const google::protobuf::Arena* arena)
      : rest_(bytes), arena_(arena) {}

  int Read(void* buffer, int size) override {
    if (is_full()) return -1;
    const std::size_t count = rest_.copy(static_cast<char*>(buffer), size);
    rest_.remove_prefix(count);
    return static_cast<int>(count);
  }
  bool is_full() const { return arena_->SpaceAllocated() > kMaxParsedRecordBytes; }

 private:
  std::string_view rest_;
  const google::protobuf::Arena* arena_;
};

// Whether protobuf stays within kMaxParsedRecordBytes, until the end of `bytes` or an error.
bool FitsWhenParsed(std::string_view bytes, const google::protobuf::MessageLite& type) {
  constexpr std::size_t kMaxGrowth = 64;  // two bytes can be a message of up to 128 bytes
  if (bytes.size() <= kMaxParsedRecordBytes / kMaxGrowth) return true;
  google::protobuf::Arena arena;
  MeteredInput input(bytes, &arena);
  google::protobuf::io::CopyingInputStreamAdaptor stream(&input);
  (void)type.New(&arena)->ParseFromZeroCopyStream(&stream);  // the real parse reports errors
  return !input.is_full();
}

}  // namespace

Status ProtobufRecords::ForEach(std::string_view message, int number, const Visitor& visit) const {
  if (message.size() > kMaxBatchBytes) {
    return OutOfRange("body: {} bytes is too large; send smaller requests", message.size());
  }
  using Wire = google::protobuf::internal::WireFormatLite;
  const int end = static_cast<int>(message.size());
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(message.data()),
                                            end);
  while (in.CurrentPosition() < end) {
    const std::uint32_t tag = in.ReadTag();
    if (tag != Wire::MakeTag(number, Wire::WIRETYPE_LENGTH_DELIMITED)) {
      if (!Wire::SkipField(&in, tag)) return Malformed();
      continue;
    }
    int size = 0;
    if (!in.ReadVarintSizeAsInt(&size) || !in.Skip(size)) return Malformed();
    RETURN_IF_ERROR(visit(message.substr(in.CurrentPosition() - size, size)));
  }
  return OkStatus();
}

Status ProtobufRecords::Parse(std::string_view bytes, google::protobuf::MessageLite* record) const {
  RETURN_IF_ERROR(CheckBeforeEscaping(bytes));
  if (!FitsWhenParsed(bytes, *record)) {
    return OutOfRange("the event has too many values: they need more than {} bytes of memory",
                      kMaxParsedRecordBytes);
  }
  return record->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ? OkStatus()
                                                                              : Malformed();
}

Status ProtobufRecords::ParseField(std::string_view message, int number,
                                   google::protobuf::MessageLite* record) const {
  std::string merged;  // a field that occurs twice means the concatenation
  RETURN_IF_ERROR(ForEach(message, number, [&](std::string_view value) {
    merged += value;
    return OkStatus();
  }));
  return Parse(merged, record);
}

}  // namespace carillon
