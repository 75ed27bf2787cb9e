#include "tools/riak/protobuf_codec.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/coding.h"
#include "riak_messages.pb.h"
#include "tools/riak/properties.h"

namespace carillon::riak {
namespace {

// Of requests. The code of a response is that of its request plus one.
enum Code : std::uint8_t {
  kCodeError = 0,
  kCodePing = 1,
  kCodeGetClientId = 3,
  kCodeSetClientId = 5,
  kCodeServerInfo = 7,
  kCodeGet = 9,
  kCodePut = 11,
  kCodeDelete = 13,
  kCodeListBuckets = 15,
  kCodeListKeys = 17,
  kCodeProperties = 19,
  kCodeSetProperties = 21,
  kCodeResetProperties = 29,
  kCodeTypeProperties = 31,  // its response is that of kCodeProperties
  kCodePreflist = 33,
};

struct RefusedCodes {
  std::uint8_t first;
  std::uint8_t last;
  Feature feature;
};
constexpr RefusedCodes kRefusedCodes[] = {{23, 23, Feature::kMapReduce},
                                          {25, 25, Feature::kIndexes},
                                          {27, 27, Feature::kSearch},
                                          {29, 29, Feature::kSettingProperties},
                                          {32, 32, Feature::kSettingProperties},
                                          {40, 40, Feature::kIndexes},
                                          {50, 52, Feature::kDataTypes},
                                          {54, 60, Feature::kSearch},
                                          {70, 70, Feature::kIndexes},
                                          {80, 82, Feature::kDataTypes},
                                          {90, 104, Feature::kTimeSeries},
                                          {253, 255, Feature::kSecurity}};

template <typename Fields>
StatusOr<Fields> FieldsOf(ByteSpan message) {
  Fields fields;
  if (fields.ParseFromArray(message.data() + 1, static_cast<int>(message.size() - 1))) {
    return fields;
  }
  return InvalidArgument("malformed message with code {} in Riak's Protocol Buffers API",
                         static_cast<std::uint8_t>(message[0]));
}

StatusOr<Request> ParsePut(ByteSpan message) {
  ASSIGN_OR_RETURN(pb::PutRequest put, FieldsOf<pb::PutRequest>(message));
  ASSIGN_OR_RETURN(Request request,
                   RequestAt(Request::Kind::kPut, {put.bucket_type(), put.bucket(), put.key()}));
  pb::Content& content = *put.mutable_content();
  if (!content.has_value()) return InvalidArgument("the put of {} has no value", put.key());
  if (content.deleted()) return InvalidArgument("a put cannot store a tombstone; use a delete");
  if (content.has_index()) return Unsupported(Feature::kIndexes);
  if (content.has_link()) return Unsupported(Feature::kLinks);
  if (content.has_user_metadata()) return Unsupported(Feature::kUserMetadata);
  request.content = {.value = std::move(*content.mutable_value()),
                     .type = content.type(),
                     .encoding = content.encoding(),
                     .charset = content.charset()};
  request.if_none_match = put.if_none_match();
  request.returns_content = put.return_body() || put.return_head();
  request.omits_value = put.return_head();
  return request;
}

StatusOr<Request> ParseGetOrDelete(Request::Kind kind, ByteSpan message) {
  ASSIGN_OR_RETURN(const auto get, FieldsOf<pb::GetRequest>(message));
  ASSIGN_OR_RETURN(Request request, RequestAt(kind, {get.bucket_type(), get.bucket(), get.key()}));
  request.omits_value = kind == Request::Kind::kGet && get.head();
  return request;
}

Bytes FrameOf(unsigned code, const google::protobuf::MessageLite* fields = nullptr) {
  Bytes frame;
  PutOrdered(&frame, static_cast<std::uint32_t>(1 + (fields ? fields->ByteSizeLong() : 0)));
  frame.push_back(static_cast<char>(code));
  if (fields != nullptr) fields->AppendToString(&frame);
  return frame;
}

Bytes ObjectFrame(Code code, const Request& request, std::optional<Content> content) {
  if (!content) return FrameOf(code + 1);
  pb::Object object;
  object.set_vector_clock(kVectorClock);
  pb::Content& fields = *object.mutable_content();
  fields.set_tag(TagOf(*content));
  fields.set_value(request.omits_value ? Bytes() : std::move(content->value));
  if (!content->type.empty()) fields.set_type(content->type);
  if (!content->charset.empty()) fields.set_charset(content->charset);
  if (!content->encoding.empty()) fields.set_encoding(content->encoding);
  fields.set_modified_seconds(std::min<std::uint64_t>(request.key.epoch.value(),
                                                      std::numeric_limits<std::uint32_t>::max()));
  fields.set_modified_microseconds(0);
  return FrameOf(code + 1, &object);
}

Bytes ListFrame(Code code, std::vector<std::string> names, bool is_last) {
  pb::ListResponse list;
  for (std::string& name : names) list.add_names(std::move(name));
  if (is_last) list.set_done(true);
  return FrameOf(code + 1, &list);
}

pb::PropertiesResponse PropertiesOf(std::uint32_t n_val) {
  constexpr std::uint32_t kQuorum = std::numeric_limits<std::uint32_t>::max() - 2;
  pb::PropertiesResponse response;
  pb::Properties& properties = *response.mutable_properties();
  properties.set_n_val(n_val);
  properties.set_allow_mult(false);
  properties.set_last_write_wins(false);
  properties.set_has_precommit(true);  // that is, the empty lists of hooks are given
  properties.set_has_postcommit(true);
  properties.mutable_chash_keyfun()->set_module(kKeyFunction.module);
  properties.mutable_chash_keyfun()->set_name(kKeyFunction.name);
  properties.mutable_linkfun()->set_module(kLinkFunction.module);
  properties.mutable_linkfun()->set_name(kLinkFunction.name);
  properties.set_old_vclock(kOldVectorClock);
  properties.set_young_vclock(kYoungVectorClock);
  properties.set_big_vclock(kVectorClockSize);
  properties.set_small_vclock(kVectorClockSize);
  properties.set_pr(0);
  properties.set_pw(0);
  properties.set_r(kQuorum);
  properties.set_w(kQuorum);
  properties.set_dw(kQuorum);
  properties.set_rw(kQuorum);
  properties.set_basic_quorum(false);
  properties.set_notfound_ok(true);
  properties.set_search(false);
  return response;
}

StatusOr<Request> ParseSetProperties(ByteSpan message) {
  ASSIGN_OR_RETURN(auto set, FieldsOf<pb::SetPropertiesRequest>(message));
  ASSIGN_OR_RETURN(Request request,
                   RequestAt(Request::Kind::kSetProperties, {set.bucket_type(), set.bucket(), ""}));
  pb::Properties& wanted = *set.mutable_properties();
  if (wanted.has_n_val()) request.n_val = wanted.n_val();
  wanted.clear_has_precommit();
  wanted.clear_has_postcommit();
  const pb::Properties before = PropertiesOf(wanted.n_val()).properties();
  pb::Properties after = before;
  after.MergeFrom(wanted);  // with the unknown fields, such as hooks
  if (after.SerializeAsString() == before.SerializeAsString()) return request;
  return Unsupported(Feature::kSettingProperties);
}

Bytes PreflistFrame(const Response& response) {
  pb::PreflistResponse preflist;
  for (const std::string& name : response.replicas) {
    pb::PreflistResponse::Replica* const replica = preflist.add_replicas();
    replica->set_partition(response.partition);
    replica->set_node(name);
    replica->set_is_primary(true);  // as opposed to a fallback
  }
  return FrameOf(kCodePreflist + 1, &preflist);
}

}  // namespace

StatusOr<Request> ParseMessage(ByteSpan message) {
  using Kind = Request::Kind;
  if (message.empty()) {
    return InvalidArgument("the Riak request is empty: it lacks the message code");
  }
  const auto code = static_cast<std::uint8_t>(message.front());
  switch (code) {
    case kCodePing:
      return Request{.kind = Kind::kPing};
    case kCodeGetClientId:
      return Request{.kind = Kind::kGetClientId};
    case kCodeSetClientId:
      return Request{.kind = Kind::kSetClientId};
    case kCodeServerInfo:
      return Request{.kind = Kind::kServerInfo};
    case kCodeGet:
      return ParseGetOrDelete(Kind::kGet, message);
    case kCodeDelete:
      return ParseGetOrDelete(Kind::kDelete, message);
    case kCodePut:
      return ParsePut(message);
    case kCodeListBuckets: {
      ASSIGN_OR_RETURN(const auto list, FieldsOf<pb::ListRequest>(message));
      RETURN_IF_ERROR(CheckBucketType(list.bucket_type()));
      return Request{.kind = Kind::kListBuckets};
    }
    case kCodeListKeys: {
      ASSIGN_OR_RETURN(const auto list, FieldsOf<pb::ListRequest>(message));
      return RequestAt(Kind::kListKeys, {list.bucket_type(), list.bucket(), ""});
    }
    case kCodeProperties: {
      ASSIGN_OR_RETURN(const auto asked, FieldsOf<pb::PropertiesRequest>(message));
      return RequestAt(Kind::kProperties, {asked.bucket_type(), asked.bucket(), ""});
    }
    case kCodeSetProperties:
      return ParseSetProperties(message);
    case kCodeTypeProperties: {
      ASSIGN_OR_RETURN(const auto asked, FieldsOf<pb::TypePropertiesRequest>(message));
      return RequestAt(Kind::kProperties, {asked.bucket_type(), NameOf(Bucket::kData), ""});
    }
    case kCodePreflist: {
      ASSIGN_OR_RETURN(const auto asked, FieldsOf<pb::PreflistRequest>(message));
      return RequestAt(Kind::kPreflist, {asked.bucket_type(), asked.bucket(), asked.key()});
    }
    default:
      for (const RefusedCodes& refused : kRefusedCodes) {
        if (code >= refused.first && code <= refused.last) return Unsupported(refused.feature);
      }
      return Unimplemented("unknown message code {}", code);
  }
}

bool HasBareResponse(ByteSpan message) {
  const auto code = Decoder(message).Fixed<std::uint8_t>();
  return code == kCodeDelete || code == kCodeSetProperties || code == kCodeResetProperties;
}

Bytes ResponseFrame(const Request& request, Response response) {
  using Kind = Request::Kind;
  switch (request.kind) {
    case Kind::kPing:
    case Kind::kListRoutes:  // only HTTP has it
      return FrameOf(kCodePing + 1);
    case Kind::kServerInfo: {
      pb::ServerInfo info;
      info.set_node(kServerName);
      info.set_version(kServerVersion);
      return FrameOf(kCodeServerInfo + 1, &info);
    }
    case Kind::kGetClientId: {
      pb::ClientId client;
      client.set_id(Bytes(4, '\0'));
      return FrameOf(kCodeGetClientId + 1, &client);
    }
    case Kind::kSetClientId:
      return FrameOf(kCodeSetClientId + 1);
    case Kind::kListBuckets:
      return ListFrame(kCodeListBuckets, std::move(response.keys), true);
    case Kind::kProperties: {
      const pb::PropertiesResponse properties = PropertiesOf(response.n_val);
      return FrameOf(kCodeProperties + 1, &properties);
    }
    case Kind::kSetProperties:
      return FrameOf(kCodeSetProperties + 1);
    case Kind::kListKeys:
      return ListFrame(kCodeListKeys, std::move(response.keys), !response.next_from);
    case Kind::kGet:
      return ObjectFrame(kCodeGet, request, std::move(response.content));
    case Kind::kPut:
      return ObjectFrame(kCodePut, request, std::move(response.content));
    case Kind::kDelete:
      return FrameOf(kCodeDelete + 1);
    case Kind::kPreflist:
      return PreflistFrame(response);
  }
  return ErrorFrame(Internal("internal error: unknown kind of Riak request"));
}

Bytes ErrorFrame(const Status& status) {
  pb::Error error;
  error.set_message(std::string(Message(status)));
  error.set_code(1);  // Riak's general error
  return FrameOf(kCodeError, &error);
}

}  // namespace carillon::riak
