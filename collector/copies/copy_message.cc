#include "collector/copies/copy_message.h"

#include "base/checksum.h"
#include "base/coding.h"
#include "base/model/arrived_error.h"

namespace carillon {
namespace {

constexpr std::uint8_t kVersion = 1;
constexpr std::size_t kMaxMessageText = 1000;

void PutFile(Bytes* out, const CopyFile& file) {
  PutFixed(out, static_cast<std::uint8_t>(file.part));
  PutVarint(out, file.segment);
}

Status TakeFile(Decoder* in, CopyFile* file) {
  const auto part = in->Fixed<std::uint8_t>();
  if (part >= kSpoolParts)
    return DataLoss("invalid spool replication message: unknown spool part {}", part);
  *file = {static_cast<SpoolPart>(part), in->Varint()};
  return OkStatus();
}

Bytes Sealed(Bytes bytes) {
  PutFixed(&bytes, Crc32c(bytes));
  return bytes;
}

// What is before the checksum and behind the version.
StatusOr<Decoder> Unsealed(ByteSpan bytes) {
  if (bytes.size() < sizeof(std::uint32_t) + 1)
    return DataLoss("invalid spool replication message: only {} bytes long", bytes.size());
  const ByteSpan body = bytes.substr(0, bytes.size() - sizeof(std::uint32_t));
  if (Crc32c(body) != LoadFixed<std::uint32_t>(bytes.data() + body.size())) {
    return DataLoss("invalid spool replication message: {} bytes with a wrong checksum",
                    bytes.size());
  }
  Decoder decoder(body);
  const auto version = decoder.Fixed<std::uint8_t>();
  if (version != kVersion) {
    return Unimplemented(
        "the spool replication message has version {}, but this build supports version {}", version,
        kVersion);
  }
  return decoder;
}

Status TakePieces(Decoder* in, std::vector<CopyPiece>* pieces) {
  const std::uint64_t count = in->Varint();
  if (count > kMaxCopyPieces)
    return DataLoss("invalid spool replication message: {} file updates, at most {} are allowed",
                    count, kMaxCopyPieces);
  std::size_t bytes = 0;
  for (std::uint64_t i = 0; i < count && !in->failed(); ++i) {
    CopyPiece piece;
    const auto kind = in->Fixed<std::uint8_t>();
    if (kind < 1 || kind > 3)
      return DataLoss("invalid spool replication message: unknown file update type {}", kind);
    piece.kind = static_cast<CopyStepKind>(kind);
    RETURN_IF_ERROR(TakeFile(in, &piece.file));
    piece.offset = in->Varint();
    piece.bytes = in->String();
    bytes += piece.bytes.size();
    pieces->push_back(piece);
  }
  if (bytes > kMaxCopyBytes)
    return DataLoss("invalid spool replication message: {} bytes of data, at most {} are allowed",
                    bytes, kMaxCopyBytes);
  return OkStatus();
}

Status Ended(const Decoder& in) {
  return in.Done()
             ? OkStatus()
             : DataLoss("invalid spool replication message: truncated, or has trailing bytes");
}

}  // namespace

std::string_view ToString(SpoolPart part) {
  switch (part) {
    case SpoolPart::kIntake:
      return "intake";
    case SpoolPart::kOutbox:
      return "outbox";
    case SpoolPart::kDead:
      return "dead";
  }
  return "?";
}

Bytes EncodeCopyAsk(const CopyAsk& ask) {
  Bytes out;
  std::size_t bytes = 0;
  for (const CopyPiece& piece : ask.pieces) bytes += piece.bytes.size() + 32;
  out.reserve(bytes + ask.name.size() + 64);
  PutFixed(&out, kVersion);
  PutFixed(&out, static_cast<std::uint8_t>(ask.kind));
  PutString(&out, ask.name);
  PutVarint(&out, ask.generation);
  PutFixed(&out, ask.session);
  PutVarint(&out, ask.sequence);
  PutFile(&out, ask.range.file);
  PutVarint(&out, ask.offset);
  PutVarint(&out, ask.range.bytes);
  PutVarint(&out, ask.pieces.size());
  for (const CopyPiece& piece : ask.pieces) {
    PutFixed(&out, static_cast<std::uint8_t>(piece.kind));
    PutFile(&out, piece.file);
    PutVarint(&out, piece.offset);
    PutString(&out, piece.bytes);
  }
  return Sealed(std::move(out));
}

StatusOr<CopyAsk> DecodeCopyAsk(ByteSpan bytes) {
  ASSIGN_OR_RETURN(Decoder in, Unsealed(bytes));
  CopyAsk ask;
  const auto kind = in.Fixed<std::uint8_t>();
  if (kind < 1 || kind > 5)
    return Unimplemented("unsupported spool replication request type {}", kind);
  ask.kind = static_cast<CopyAskKind>(kind);
  ask.name = in.String();
  ask.generation = in.Varint();
  ask.session = in.Fixed<std::uint64_t>();
  ask.sequence = in.Varint();
  RETURN_IF_ERROR(TakeFile(&in, &ask.range.file));
  ask.offset = in.Varint();
  ask.range.bytes = in.Varint();
  RETURN_IF_ERROR(TakePieces(&in, &ask.pieces));
  RETURN_IF_ERROR(Ended(in));
  if (ask.range.bytes > kMaxCopyBytes) {
    return DataLoss(
        "invalid spool replication request: it asks for {} bytes, at most {} are allowed",
        ask.range.bytes, kMaxCopyBytes);
  }
  return ask;
}

Bytes EncodeCopyReply(const CopyReply& reply) {
  Bytes out;
  out.reserve(reply.bytes.size() + reply.files.size() * 16 + 64);
  PutFixed(&out, kVersion);
  PutFixed(&out, static_cast<std::uint8_t>(reply.status.code()));
  PutString(&out, Message(reply.status).substr(0, kMaxMessageText));
  PutFixed(&out, reply.session);
  PutVarint(&out, reply.generation);
  PutVarint(&out, reply.files.size());
  for (const SizedCopyFile& sized : reply.files) {
    PutFile(&out, sized.file);
    PutVarint(&out, sized.bytes);
  }
  PutString(&out, reply.bytes);
  return Sealed(std::move(out));
}

StatusOr<CopyReply> DecodeCopyReply(ByteSpan bytes) {
  ASSIGN_OR_RETURN(Decoder in, Unsealed(bytes));
  CopyReply reply;
  const auto code = in.Fixed<std::uint8_t>();
  const ByteSpan message = in.String();
  reply.session = in.Fixed<std::uint64_t>();
  reply.generation = in.Varint();
  const std::uint64_t files = in.Varint();
  if (files > kMaxCopyFiles)
    return DataLoss("invalid spool replication reply: it lists {} files, at most {} are allowed",
                    files, kMaxCopyFiles);
  for (std::uint64_t i = 0; i < files && !in.failed(); ++i) {
    SizedCopyFile sized;
    RETURN_IF_ERROR(TakeFile(&in, &sized.file));
    sized.bytes = in.Varint();
    reply.files.push_back(sized);
  }
  reply.bytes = in.String();
  RETURN_IF_ERROR(Ended(in));
  if (code > static_cast<std::uint8_t>(StatusCode::kUnauthenticated)) {
    return DataLoss("another collector replied with the unknown status code {}", code);
  }
  if (code != 0) reply.status = ArrivedError(static_cast<StatusCode>(code), message);
  return reply;
}

}  // namespace carillon
