#include "server/api/request_parser.h"

#include <string>
#include <utility>

#include <google/protobuf/descriptor.h>

#include "base/ingest/body_unpacker.h"
#include "base/reason.h"
#include "proto/byte_buffer.h"
#include "proto/wire.h"
#include "proto/wire_reader.h"

namespace carillon {
namespace {

// Protobuf allocates an unknown field for a number of the wrong wire type.
bool IsPlainNumber(const wire::Reader& reader, const google::protobuf::FieldDescriptor& field) {
  using Field = google::protobuf::FieldDescriptor;
  if (reader.Is(reader.number(), wire::FieldKind::kVarint)) {
    return field.type() == Field::TYPE_UINT32 || field.type() == Field::TYPE_UINT64;
  }
  return reader.Is(reader.number(), wire::FieldKind::kFixed32) &&
         field.type() == Field::TYPE_FIXED32;
}

// No request has a recursive type, so the schema bounds the depth.
Status CountRequestValues(const Rope& bytes, const google::protobuf::Descriptor& type,
                          std::size_t* count) {
  wire::Reader reader(bytes);
  while (reader.Next()) {
    const auto* const field = type.FindFieldByNumber(static_cast<int>(reader.number()));
    const bool is_sized = reader.Is(reader.number(), wire::FieldKind::kSized);
    if ((field == nullptr || !IsPlainNumber(reader, *field)) && ++*count > kMaxRequestValues) {
      return InvalidArgument("the request has more than {} values", kMaxRequestValues);
    }
    if (is_sized && field != nullptr && field->message_type() != nullptr) {
      RETURN_IF_ERROR(CountRequestValues(reader.Sized(), *field->message_type(), count));
    } else {
      reader.Skip();
    }
  }
  return reader.status();
}

}  // namespace

// gRPC does not pass on whether a message is compressed. Its first byte and its checksum show it.
StatusOr<Rope> UnpackRequest(const grpc::ByteBuffer& buffer) {
  ASSIGN_OR_RETURN(Rope bytes, ToRope(buffer));
  if (bytes.pieces().empty()) return bytes;
  const bool is_gzip = bytes.pieces().front().view().starts_with('\x1f');
  const bool is_zlib = bytes.pieces().front().view().starts_with('\x78');
  if (!is_gzip && !is_zlib) return bytes;
  std::string unpacked;
  const Status status = BodyUnpacker().Unpack(
      is_gzip ? ContentCoding::kGzip : ContentCoding::kDeflate, bytes.Flatten(),
      {.max_bytes = wire::kMaxMessageBytes, .max_ratio = wire::kMaxMessageBytes}, &unpacked);
  if (status.code() == StatusCode::kOutOfRange) {
    return WithReason(ResourceExhausted("{}", Message(status)), ErrorReason::kClientsFault);
  }
  if (!status.ok()) return bytes;
  return Rope(std::move(unpacked));
}

Status ParseRequest(const Rope& bytes, google::protobuf::Message* request) {
  if (bytes.size() > 2 * kMaxRequestValues) {  // a value has at least two bytes
    std::size_t count = 0;
    RETURN_IF_ERROR(CountRequestValues(bytes, *request->GetDescriptor(), &count));
  }
  const Bytes joined = bytes.pieces().size() == 1 ? Bytes() : bytes.Flatten();
  const ByteSpan all = bytes.pieces().size() == 1 ? bytes.pieces().front().view() : joined;
  if (request->ParseFromArray(all.data(), static_cast<int>(all.size()))) return OkStatus();
  return InvalidArgument("the request is not a valid {} message", request->GetDescriptor()->name());
}

Status ParseRequest(const grpc::ByteBuffer& buffer, google::protobuf::Message* request) {
  ASSIGN_OR_RETURN(const Rope bytes, UnpackRequest(buffer));
  return ParseRequest(bytes, request);
}

}  // namespace carillon
