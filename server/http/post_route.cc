#include "server/http/post_route.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/checksum.h"
#include "base/model/event_name.h"
#include "base/text/json_writer.h"
#include "server/http/json_reader.h"
#include "server/http/problem_json.h"
#include "server/http/range_parameters.h"
#include "server/http/warning_header.h"
#include "server/ingest/blob.h"
#include "server/ingest/ingest_service.h"

namespace carillon {
namespace {

StatusOr<PostTarget> ParsePostTarget(const QueryString& query, const PostTarget& defaults = {}) {
  PostTarget target{.type = {}};
  ASSIGN_OR_RETURN(target.bucket, BucketOf(query));
  target.dc = query.Find("dc").value_or(defaults.dc);
  target.cell = query.Find("cell").value_or(defaults.cell);
  AppendName(query.Find("type").value_or(defaults.type), &target.type);
  AppendName(query.Find("subtype").value_or(defaults.subtype), &target.subtype);
  RETURN_IF_ERROR(CheckName("dc", target.dc));
  RETURN_IF_ERROR(CheckName("cell", target.cell));
  RETURN_IF_ERROR(CheckName("type", target.type));
  return target;
}

// The header's specification quotes the key, and most clients do not.
std::string_view WithoutQuotes(std::string_view key) {
  const bool is_quoted = key.size() >= 2 && key.front() == '"' && key.back() == '"';
  return is_quoted ? key.substr(1, key.size() - 2) : key;
}

StatusOr<PostRequest> ParsePost(HttpRequest http) {
  PostRequest post{.body = std::move(http.body), .trace = std::move(http.visit.trace)};
  ASSIGN_OR_RETURN(const QueryString query,
                   QueryString::Parse(http.query, {"bucket", "dc", "cell", "type", "subtype"}));
  ASSIGN_OR_RETURN(post.target, ParsePostTarget(query));
  ASSIGN_OR_RETURN(post.coding, ParseContentCoding(http.content_encoding));
  if (!http.idempotency_key) return post;
  post.idempotency_key = WithoutQuotes(*http.idempotency_key);
  if (post.idempotency_key.empty() || post.idempotency_key.size() > kMaxIdempotencyKeyBytes) {
    return InvalidArgument("{} has {} bytes, want 1 to {}", kIdempotencyHeader,
                           post.idempotency_key.size(), kMaxIdempotencyKeyBytes);
  }
  return post;
}

StatusOr<std::optional<Seal>> ParseBlobSeal(const QueryString& query, Epoch second) {
  const std::optional<std::string> writer = query.Find("seal");
  const std::optional<std::string> epoch = query.Find("seal_epoch");
  ASSIGN_OR_RETURN(const bool leaves, query.Flag("leaves"));
  if (!writer && (epoch || leaves)) return InvalidArgument("seal_epoch and leaves need seal");
  if (!writer) return std::optional<Seal>();
  RETURN_IF_ERROR(CheckName("seal, the writer's name,", *writer));
  Seal seal = SealOf(*writer, second, leaves ? Seal::kLeaves : 0);
  if (epoch) {
    ASSIGN_OR_RETURN(const std::uint64_t sealed,
                     ParseDecimal("seal_epoch", *epoch, second.value()));
    seal.epoch = std::max(Epoch(sealed), Seal::kNothing);
  }
  return std::optional(seal);
}

StatusOr<PostRequest> ParseBlob(HttpRequest http) {
  ASSIGN_OR_RETURN(
      const QueryString query,
      QueryString::Parse(http.query, {"bucket", "commit", "seal", "seal_epoch", "leaves"}));
  ASSIGN_OR_RETURN(const bool commits, query.Flag("commit"));
  if (!commits) return InvalidArgument("give commit=1, or neither commit nor seal");
  if (http.has_content_range) return InvalidArgument("send the whole blob, without Content-Range");
  ASSIGN_OR_RETURN(const ChunkKey key, ParseChunkKey(http.parameter));
  if (IsRemoval(key)) return InvalidArgument("the chunk's number is above 2^63 - 1");
  if (http.crc32c) {
    ASSIGN_OR_RETURN(const std::uint32_t crc, ParseCrcHex(kCrcHeader, *http.crc32c));
    if (crc != Crc32c(http.body)) return InvalidArgument("the body does not match {}", kCrcHeader);
  }
  PostRequest post{.body = std::move(http.body), .trace = std::move(http.visit.trace), .blob = key};
  ASSIGN_OR_RETURN(post.target.bucket, BucketOf(query));
  post.target.dc = key.dc;
  post.target.cell = key.cell;
  ASSIGN_OR_RETURN(post.coding, ParseContentCoding(http.content_encoding));
  // A logger may send its usual Content-Encoding with the empty body of a seal.
  if (post.coding == ContentCoding::kIdentity || post.body.empty()) {
    post.coding = CodingOfBlob(post.body);
  }
  ASSIGN_OR_RETURN(post.seal, ParseBlobSeal(query, key.epoch));
  return post;
}

StatusOr<PostRequest> ParseWriterSecond(HttpRequest http) {
  ASSIGN_OR_RETURN(
      const QueryString query,
      QueryString::Parse(http.query, {"bucket", "dc", "cell", "type", "subtype", "part", "more"}));
  if (http.has_content_range) return InvalidArgument("send parts, without Content-Range");
  const std::size_t slash = http.parameter.rfind('/');
  if (slash == std::string::npos) {
    return InvalidArgument("the path lacks the second: PUT /v1/writers/NAME/EPOCH");
  }
  WriterSecond second{.writer = http.parameter.substr(0, slash)};
  RETURN_IF_ERROR(CheckName("writer", second.writer));
  ASSIGN_OR_RETURN(const std::uint64_t epoch,
                   ParseDecimal("epoch", std::string_view(http.parameter).substr(slash + 1),
                                std::numeric_limits<std::uint64_t>::max()));
  second.epoch = Epoch(epoch);
  ASSIGN_OR_RETURN(const std::uint64_t part,
                   ParseDecimal("part", query.Find("part").value_or("0"), kMaxWriterPart));
  second.part = static_cast<std::uint32_t>(part);
  ASSIGN_OR_RETURN(second.has_more, query.Flag("more"));
  ASSIGN_OR_RETURN(PostTarget target, ParsePostTarget(query, {.cell = second.writer}));
  ASSIGN_OR_RETURN(const ContentCoding coding, ParseContentCoding(http.content_encoding));
  ASSIGN_OR_RETURN(PostRequest post, RequestOfWriter(std::move(second), std::move(target),
                                                     std::move(http.body), coding));
  post.trace = std::move(http.visit.trace);
  return post;
}

StatusOr<Commit> ParseDeleteWriter(const HttpRequest& http, Epoch now) {
  ASSIGN_OR_RETURN(const QueryString query, QueryString::Parse(http.query, {"bucket", "dc"}));
  ASSIGN_OR_RETURN(PostTarget target, ParsePostTarget(query));
  RETURN_IF_ERROR(CheckName("writer", http.parameter));
  return CommitOfLeave(std::move(target.bucket), std::move(target.dc), http.parameter, now);
}

// ALREADY_EXISTS is about the key of a blob, or else about an Idempotency-Key.
HttpResponse PostProblem(const Status& status, bool is_blob = false) {
  if (status.code() == StatusCode::kOutOfRange) return Problem(413, status);
  if (status.code() == StatusCode::kUnimplemented) return Problem(415, status);
  if (status.code() == StatusCode::kAlreadyExists && !is_blob) return Problem(422, status);
  return Problem(status);
}

// The body is a collector's, with `line`, `repeats`, `deleted`, `already_stored`, and `late` added.
// A request that has sealed its second has succeeded, even if all its events were rejected.
HttpResponse PostResponse(const PostCounts& counts, bool has_sealed) {
  JsonWriter json;
  json.Field("accepted", counts.accepted).Field("rejected", counts.rejected);
  if (counts.repeats > 0) json.Field("repeats", counts.repeats);
  if (counts.deleted > 0) json.Field("deleted", counts.deleted);
  if (counts.already_stored) json.Key("already_stored").Bool(true);
  if (counts.is_late) json.Key("late").Bool(true);
  if (!counts.warnings.empty()) {
    json.Key("warnings").BeginArray();
    for (const std::string& warning : counts.warnings) json.Text(warning);
    json.EndArray();
  }
  json.Key("errors").BeginArray();
  for (const PostError& error : counts.errors) {
    json.BeginObject().Field("index", error.index).Field("line", error.line);
    json.Field("error", error.text).EndObject();
  }
  const std::string members = json.EndArray().Take();
  if (counts.accepted > 0 || counts.rejected == 0 || has_sealed) {
    return TextResponse(kJsonType, fmt::format("{{{}}}\n", members));
  }
  const PostError& first = counts.errors.front();
  return Problem(400,
                 InvalidArgument("every event was rejected; line {}: {}", first.line, first.text),
                 members);
}

void StoreEvents(const RouteContext& context, StatusOr<PostRequest> post, Reply reply) {
  if (!post.ok()) return reply(PostProblem(post.status()));
  const bool is_blob = post->blob.has_value();
  const bool seals = post->seal.has_value();
  context.ingest->Post(*std::move(post), [is_blob, seals, reply = std::move(reply)](
                                             const StatusOr<PostCounts>& counts) {
    reply(counts.ok() ? PostResponse(*counts, seals) : PostProblem(counts.status(), is_blob));
  });
}

}  // namespace

void HandlePostEvents(const RouteContext& context, HttpRequest request, Reply reply) {
  if (request.has_more_idempotency_keys) {
    reply = [next = std::move(reply)](HttpResponse response) {
      response.headers.push_back(WarningHeader("only the first Idempotency-Key header counts"));
      next(std::move(response));
    };
  }
  StoreEvents(context, ParsePost(std::move(request)), std::move(reply));
}

void HandlePutBlob(const RouteContext& context, HttpRequest request, Reply reply) {
  StatusOr<PostRequest> blob = ParseBlob(std::move(request));
  if (!blob.ok()) context.core->metrics()->CountRejectedEvents(1);
  StoreEvents(context, std::move(blob), std::move(reply));
}

void HandlePutSecond(const RouteContext& context, HttpRequest request, Reply reply) {
  StatusOr<PostRequest> second = ParseWriterSecond(std::move(request));
  if (!second.ok()) context.core->metrics()->CountRejectedEvents(1);
  StoreEvents(context, std::move(second), std::move(reply));
}

void HandleDeleteWriter(const RouteContext& context, HttpRequest request, Reply reply) {
  StatusOr<Commit> leave = ParseDeleteWriter(request, Epoch(WallSeconds(context.clock->WallNow())));
  if (!leave.ok()) return reply(Problem(leave.status()));
  const RequestId id = context.core->node()->NewRequest();
  context.core->node()->Ask(
      id, CommitInput{.request = id, .route = {}, .commit = *std::move(leave)},
      [reply = std::move(reply)](const Answer& answer) {
        reply(answer.status.ok() ? TextResponse(kJsonType, "{}\n") : Problem(answer.status));
      },
      request.visit.trace);
}

}  // namespace carillon
