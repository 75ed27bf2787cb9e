#include "server/api/events_service.h"

#include "base/model/event_name.h"
#include "proto/byte_buffer.h"
#include "proto/wire.h"
#include "server/api/chunk_stream.h"
#include "server/api/codec.h"
#include "server/api/grpc_caller.h"
#include "server/api/one_chunk.h"
#include "server/api/put_stream.h"
#include "server/api/request_access.h"
#include "server/api/unary_call.h"
#include "server/ingest/ingest_service.h"

namespace carillon {
namespace {

grpc::ByteBuffer Serialize(const google::protobuf::Message& message) {
  const std::string bytes = message.SerializeAsString();
  const grpc::Slice slice(bytes);
  return grpc::ByteBuffer(&slice, 1);
}

Rope EncodeGetItem(StreamItem item) {
  wire::GetChunksResponse response;
  response.key = std::move(item.key);
  response.code = static_cast<std::uint32_t>(item.status.code());
  response.message = std::string(Message(item.status));
  response.value_crc = item.value_crc;
  response.value = Rope(std::move(item.value));
  return wire::Encode(response);
}

Rope EncodeRangeItem(StreamItem item) {
  wire::ReadRangeResponse response;
  if (item.kind == StreamItem::Kind::kChunk) {
    response.chunk = std::move(item.info);
    response.code = static_cast<std::uint32_t>(item.status.code());
    response.message = std::string(Message(item.status));
    response.value = Rope(std::move(item.value));
  } else {
    response.epoch = item.epoch.value();
    response.dc = std::move(item.dc);
    response.complete = item.complete;
    response.revision = item.revision;
  }
  return wire::Encode(response);
}

EpochRange RangeOf(std::uint64_t from, std::uint64_t to) {
  return {.first = Epoch(std::min(from, kMaxEpoch)), .limit = Epoch(std::min(to, kMaxEpoch))};
}

std::string TextOr(const std::string& text, std::string_view otherwise) {
  return text.empty() ? std::string(otherwise) : text;
}

StatusOr<PostRequest> RequestOfSecond(const v1::PutSecondRequest& request) {
  const PostTarget defaults;
  PostTarget target{.bucket = TextOr(request.bucket(), kDefaultBucket),
                    .dc = TextOr(request.dc(), defaults.dc),
                    .cell = request.cell(),
                    .type = {}};
  AppendName(TextOr(request.type(), defaults.type), &target.type);
  AppendName(request.subtype(), &target.subtype);
  return RequestOfWriter({.writer = request.writer(),
                          .epoch = Epoch(request.epoch()),
                          .part = request.part(),
                          .has_more = request.more()},
                         std::move(target), request.events(), ContentCoding::kIdentity);
}

void FillCounts(const PostCounts& counts, v1::PutSecondResponse* response) {
  response->set_accepted(counts.accepted);
  response->set_rejected(counts.rejected);
  response->set_already_stored(counts.already_stored);
  response->set_late(counts.is_late);
  response->set_deleted(counts.deleted);
  for (const std::string& warning : counts.warnings) response->add_warnings(warning);
  for (const PostError& error : counts.errors) {
    v1::RejectedEvent* const rejected = response->add_errors();
    rejected->set_index(error.index);
    rejected->set_line(error.line);
    rejected->set_error(error.text);
  }
}

}  // namespace

grpc::ServerUnaryReactor* EventsService::PutSecond(grpc::CallbackServerContext* context,
                                                   const v1::PutSecondRequest* request,
                                                   v1::PutSecondResponse* response) {
  const UnaryCall call("PutSecond", context, metrics_, gate_,
                       TextOr(request->bucket(), kDefaultBucket));
  if (call.is_refused()) return call.reactor();
  if (ingest_ == nullptr) return call.Finish(Unimplemented("this node cuts no events into chunks"));
  StatusOr<PostRequest> post = RequestOfSecond(*request);
  if (!post.ok()) return call.Finish(post.status());
  post->trace = call.trace();
  ingest_->Post(*std::move(post), [call, response](const StatusOr<PostCounts>& counts) {
    if (counts.ok()) FillCounts(*counts, response);
    call.Finish(counts.status());
  });
  return call.reactor();
}

grpc::ServerUnaryReactor* EventsService::DeleteWriter(grpc::CallbackServerContext* context,
                                                      const v1::DeleteWriterRequest* request,
                                                      v1::DeleteWriterResponse* /*response*/) {
  const std::string bucket = TextOr(request->bucket(), kDefaultBucket);
  const UnaryCall call("DeleteWriter", context, metrics_, gate_, bucket);
  if (call.is_refused()) return call.reactor();
  if (const Status named = CheckName("writer", request->writer()); !named.ok()) {
    return call.Finish(named);
  }
  const RequestId id = node_->NewRequest();
  Commit leave = CommitOfLeave(bucket, TextOr(request->dc(), PostTarget().dc), request->writer(),
                               Epoch(WallSeconds(clock_->WallNow())));
  node_->Ask(
      id, CommitInput{.request = id, .route = {}, .commit = std::move(leave)},
      [call](const Answer& answer) { call.Finish(answer.status); }, call.trace());
  return call.reactor();
}

grpc::ServerUnaryReactor* EventsService::PutChunk(grpc::CallbackServerContext* context,
                                                  const grpc::ByteBuffer* request,
                                                  grpc::ByteBuffer* response) {
  const auto rope = UnpackRequest(*request);
  auto message = rope.ok() ? wire::DecodePutChunkRequest(*rope) : rope.status();
  const UnaryCall call("PutChunk", context, metrics_, gate_,
                       message.ok() ? ObjectOf(message->bucket, message->key) : "");
  if (call.is_refused()) return call.reactor();
  if (!message.ok()) return call.Finish(message.status());
  metrics_->CountValueBytesIn(message->value.size());
  const RequestId id = node_->NewRequest();
  node_->Ask(
      id, InputOf(id, *std::move(message)),
      [call, response](const Answer& answer) {
        if (const auto* written = std::get_if<WriteAnswer>(&answer.value)) {
          v1::PutChunkResponse reply;
          ToProto(*written, answer.version, &reply);
          *response = Serialize(reply);
        }
        call.Finish(answer.status);
      },
      call.trace());
  return call.reactor();
}

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* EventsService::PutChunks(
    grpc::CallbackServerContext* context) {
  return PutStream::Start(node_, metrics_, gate_, EnterByGrpc(gate_, *context, "PutChunks", {}));
}

grpc::ServerUnaryReactor* EventsService::CommitSecond(grpc::CallbackServerContext* context,
                                                      const v1::CommitSecondRequest* request,
                                                      v1::CommitSecondResponse* response) {
  UnaryCall call("CommitSecond", context, metrics_, gate_, ObjectOfCommit(*request));
  if (call.is_refused()) return call.reactor();
  auto commit = FromProto(*request);
  if (!commit.ok()) return call.Finish(commit.status());
  const Status may = call.Check(*commit);
  if (!may.ok()) return call.Finish(may);
  const RequestId id = node_->NewRequest();
  CommitInput input{
      .request = id, .route = FromProto(request->route()), .commit = *std::move(commit)};
  node_->Ask(
      id, std::move(input),
      [call, response](const Answer& answer) {
        if (const auto* written = std::get_if<WriteAnswer>(&answer.value)) {
          ToProto(*written, answer.version, response);
        }
        call.Finish(answer.status);
      },
      call.trace());
  return call.reactor();
}

grpc::ServerUnaryReactor* EventsService::Claim(grpc::CallbackServerContext* context,
                                               const v1::ClaimRequest* request,
                                               v1::ClaimResponse* response) {
  const UnaryCall call("Claim", context, metrics_, gate_, request->bucket());
  if (call.is_refused()) return call.reactor();
  auto order = FromProto(*request);
  if (!order.ok()) return call.Finish(order.status());
  const RequestId id = node_->NewRequest();
  ClaimInput input{.request = id, .order = *std::move(order), .deadline = call.AnswerBy()};
  node_->Ask(
      id, std::move(input),
      [call, response](const Answer& answer) {
        if (const auto* claims = std::get_if<ClaimsAnswer>(&answer.value)) {
          ToProto(*claims, response);
          response->set_state_version(answer.version.value());
        }
        call.Finish(answer.status);
      },
      call.trace());
  return call.reactor();
}

grpc::ServerUnaryReactor* EventsService::ListSeconds(grpc::CallbackServerContext* context,
                                                     const v1::ListSecondsRequest* request,
                                                     v1::ListSecondsResponse* response) {
  const UnaryCall call("ListSeconds", context, metrics_, gate_,
                       ObjectOfList(request->bucket(), request->filter().subtype()));
  if (call.is_refused()) return call.reactor();
  const RequestId id = node_->NewRequest();
  ListSecondsInput input{
      .request = id,
      .bucket = request->bucket(),
      .range = RangeOf(request->from(), request->to()),
      .filter = FromProto(request->filter()),
      .max_chunks = request->max_chunks(),
      .allow_partial = request->allow_partial(),
      .handles_partial = request->handles_partial() || request->separate_lost(),
      .lost = request->separate_lost() ? LostChunks::kSeparated : LostChunks::kListed};
  if (request->has_wait_seconds()) input.wait_seconds = request->wait_seconds();
  node_->Ask(
      id, std::move(input),
      [call, request, response](Answer answer) {
        if (auto* seconds = std::get_if<SecondsAnswer>(&answer.value)) {
          ToProto(*seconds, request->omit_chunks(), response);
          response->set_state_version(answer.version.value());
        }
        call.Finish(answer.status);
      },
      call.trace());
  return call.reactor();
}

grpc::ServerUnaryReactor* EventsService::GetChunk(grpc::CallbackServerContext* context,
                                                  const grpc::ByteBuffer* request,
                                                  grpc::ByteBuffer* response) {
  auto message = ParseRequest<v1::GetChunkRequest>(*request);
  const UnaryCall call("GetChunk", context, metrics_, gate_,
                       message.ok() ? ObjectOf(message->bucket(), message->key()) : "");
  if (call.is_refused()) return call.reactor();
  if (!message.ok()) return call.Finish(message.status());
  const RequestId id = node_->NewRequest();
  GetChunksInput input{.request = id, .bucket = message->bucket(), .keys = {}, .credit = 1};
  input.keys.push_back(std::move(*message->mutable_key()));
  if (message->has_value_crc32c()) input.listed_crcs.push_back(message->value_crc32c());
  node_->Open(id, std::move(input), std::make_shared<OneChunk>(call, response, metrics_),
              call.trace());
  return call.reactor();
}

grpc::ServerWriteReactor<grpc::ByteBuffer>* EventsService::GetChunks(
    grpc::CallbackServerContext* context, const grpc::ByteBuffer* request) {
  auto stream =
      std::make_shared<ChunkStream>("GetChunks", EncodeGetItem, node_, metrics_, readers_, context);
  auto message = ParseRequest<v1::GetChunksRequest>(*request);
  auto visit = EnterByGrpc(gate_, *context, "GetChunks", message.ok() ? ObjectOfGet(*message) : "");
  if (!visit.ok()) return stream->Refuse(visit.status());
  if (!message.ok()) return stream->Refuse(message.status());
  const std::vector<std::string_view> keys(message->keys().begin(), message->keys().end());
  const Status may = gate_->CheckChunks(*visit, Need::kRead, message->bucket(), keys);
  if (!may.ok()) return stream->Refuse(may);
  const RequestId id = node_->NewRequest();
  GetChunksInput input{.request = id, .bucket = message->bucket(), .keys = {}};
  input.keys.assign(std::make_move_iterator(message->mutable_keys()->begin()),
                    std::make_move_iterator(message->mutable_keys()->end()));
  input.listed_crcs.assign(message->value_crc32c().begin(), message->value_crc32c().end());
  return stream->Start(id, std::move(input), {gate_, *std::move(visit)});
}

grpc::ServerWriteReactor<grpc::ByteBuffer>* EventsService::ReadRange(
    grpc::CallbackServerContext* context, const grpc::ByteBuffer* request) {
  auto stream = std::make_shared<ChunkStream>("ReadRange", EncodeRangeItem, node_, metrics_,
                                              readers_, context);
  const auto message = ParseRequest<v1::ReadRangeRequest>(*request);
  auto visit = EnterByGrpc(gate_, *context, "ReadRange", message.ok() ? message->bucket() : "");
  if (!visit.ok()) return stream->Refuse(visit.status());
  if (!message.ok()) return stream->Refuse(message.status());
  const RequestId id = node_->NewRequest();
  return stream->Start(id,
                       ReadRangeInput{.request = id,
                                      .bucket = message->bucket(),
                                      .range = RangeOf(message->from(), message->to()),
                                      .filter = FromProto(message->filter()),
                                      .max_events = message->max_events(),
                                      .allow_partial = message->allow_partial()},
                       {gate_, *std::move(visit)});
}

}  // namespace carillon
