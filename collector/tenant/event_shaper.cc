#include "collector/tenant/event_shaper.h"

#include <algorithm>

#include "base/check.h"
#include "base/chunk/chunk_codec.h"
#include "base/ingest/event_fields.h"
#include "base/ingest/json_text.h"
#include "base/model/event_name.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

constexpr std::int64_t kMicros = 1'000'000;
constexpr std::size_t kMaxUserAgentBytes = 1024;
constexpr std::size_t kCutEventBytes = std::size_t{64} << 10;
constexpr std::size_t kKeptBytes = std::size_t{8} << 20;

void AssignName(std::string_view text, std::string* name) {
  name->clear();
  AppendName(text, name);
}

std::optional<std::uint64_t> TtlOf(const KnownBuckets* buckets, std::string_view bucket) {
  if (buckets == nullptr) return std::nullopt;
  const auto found = buckets->find(bucket);
  return found == buckets->end() ? std::nullopt : std::optional(found->second.ttl_seconds);
}

EventRejection TooOld(std::int64_t time_us) {
  return {StatusCode::kFailedPrecondition,
          time_us < 0 ? "its time is before 1970"
                      : fmt::format("its time {} is older than the bucket's ttl or the tenant's "
                                    "max_age_seconds",
                                    TextOfTime(time_us))};
}

}  // namespace

std::size_t MaxChunkBytesOf(const KnownBuckets* buckets, std::string_view bucket) {
  if (buckets == nullptr) return kMaxChunkBytes;
  const auto found = buckets->find(bucket);
  // A bucket that is being removed has the limit 0, and the next one of its name may have any.
  if (found == buckets->end() || found->second.max_chunk_bytes == 0) return kMaxChunkBytes;
  return found->second.max_chunk_bytes;
}

std::int64_t MaxAgeSeconds(const Tenant& tenant, std::optional<std::uint64_t> ttl_seconds) {
  const std::int64_t limit = tenant.max_age_seconds.value_or(kLongestMaxAgeSeconds);
  if (ttl_seconds.value_or(0) == 0) return limit;
  // The event must not expire on its way to the nodes.
  constexpr std::uint64_t kMaxMarginSeconds = 600;
  const std::uint64_t taken = *ttl_seconds - std::min(*ttl_seconds / 10, kMaxMarginSeconds);
  return static_cast<std::int64_t>(std::min(taken, static_cast<std::uint64_t>(limit)));
}

bool EventShaper::IsTooOld(const Tenant& tenant, const RequestOrigin& origin,
                           const EventFields& fields) const {
  // Without a known ttl, a field such as `date` is taken for the event's time only up to this age.
  constexpr std::uint64_t kMaxAgeOfGuessSeconds = 7 * 86'400;
  std::optional<std::uint64_t> ttl = TtlOf(origin.buckets, event_.bucket);
  if (fields.time_origin == TimeOrigin::kStated && origin.passes_old) ttl.reset();
  if (fields.time_origin == TimeOrigin::kGuessed && !ttl && !tenant.max_age_seconds) {
    ttl = kMaxAgeOfGuessSeconds;
  }
  return fields.time_us &&
         *fields.time_us < origin.received_us - MaxAgeSeconds(tenant, ttl) * kMicros;
}

// When it happened, as far as that can be believed.
std::int64_t EventShaper::PlaceTime(const Tenant& tenant, const RequestOrigin& origin,
                                    const EventFields& fields) {
  const std::optional<std::int64_t> said = fields.time_us;
  const std::int64_t now_us = origin.received_us;
  if (!said.has_value()) return now_us;
  if (*said > now_us + tenant.max_ahead_seconds * kMicros) {
    ++replaced_.too_new;
    return now_us;
  }
  if (IsTooOld(tenant, origin, fields)) {
    ++replaced_.too_old;
    return now_us;
  }
  return *said;
}

EventShaper::Span EventShaper::Keep(std::string_view text) {
  const Span span{.begin = text_.size(), .size = text.size()};
  text_ += text;
  return span;
}

void EventShaper::Place(const Tenant& tenant, const EventFields& fields) {
  event_.bucket = tenant.bucket;
  if (!fields.stream.empty()) {
    const std::size_t dot = std::min(fields.stream.find('.'), fields.stream.size());
    AssignName(fields.stream.substr(0, dot), &event_.type);
    AssignName(fields.stream.substr(std::min(dot + 1, fields.stream.size())), &event_.subtype);
  } else {
    AssignName(root_["type"].Text(&scratch_), &event_.type);
    AssignName(root_["subtype"].Text(&scratch_), &event_.subtype);
  }
  if (event_.type.empty()) event_.type = tenant.type;
  for (const StreamPlace& place : tenant.streams) {
    if (!place.stream.Matches(fields.stream)) continue;
    if (!place.bucket.empty()) event_.bucket = place.bucket;
    if (!place.type.empty()) event_.type = place.type;
    if (!place.type.empty() || !place.subtype.empty()) event_.subtype = place.subtype;
    return;
  }
}

void EventShaper::RemoveReserved() {
  constexpr std::string_view kReserved[] = {kReceivedField, kAddressField, kUserAgentField,
                                            kParsedUserAgentField};
  if (!root_.HasAny(kReserved)) return;
  CHECK(document_.Parse(event_.json).ok());  // what RemoveMembers works on
  for (const std::string_view name : kReserved) {
    if (document_.root()[name].exists()) RemoveMembers(name, &document_, &event_.json);
  }
  root_ = document_.root();
}

// Of an event that no spool takes: its beginning becomes the message of a marked one.
void EventShaper::CutOff() {
  std::string json;
  JsonObjectWriter writer(&json);
  writer.AddText("message", std::string_view(event_.json).substr(0, kCutEventBytes));
  writer.Add("cut", "true");
  writer.End();
  event_.json = std::move(json);
  CHECK(document_.Parse(event_.json).ok());
  root_ = document_.root();
}

// The text to be parsed; empty: none.
std::string_view EventShaper::UserAgentOf(const Tenant& tenant, const RequestOrigin& origin) {
  if (!tenant.enrich.parse_user_agent || origin.user_agents == nullptr) return {};
  for (const std::string& field : tenant.enrich.user_agent_fields) {
    const JsonValue value = FindField(root_, field);
    if (value.IsString()) return value.Text(&scratch_);
  }
  return origin.user_agent;
}

// The event without its closing brace, what it lacks, what the collector knows, and the brace.
void EventShaper::AppendJson(const Tenant& tenant, const RequestOrigin& origin,
                             const NativeFields& native, std::int64_t time_us) {
  AppendOpenEvent(event_.json, native,
                  {.time_us = time_us, .type = event_.type, .subtype = event_.subtype}, &text_);
  const auto name = [this](std::string_view field) {
    text_ += ",\"";
    text_ += field;
    text_ += "\":";
  };
  if (tenant.enrich.received) {
    name(kReceivedField);
    AppendEventSeconds(origin.received_us, &text_);
  }
  if (tenant.enrich.address && !origin.address.empty()) {
    name(kAddressField);
    AppendJsonString(origin.address, &text_);
  }
  if (tenant.enrich.user_agent && !origin.user_agent.empty()) {
    name(kUserAgentField);
    AppendJsonString(origin.user_agent.substr(0, kMaxUserAgentBytes), &text_);
  }
  if (const std::string_view text = UserAgentOf(tenant, origin); !text.empty()) {
    name(kParsedUserAgentField);
    text_ += user_agents_.Find(*origin.user_agents, text);
  }
  text_ += '}';
}

void EventShaper::ShapeOne(const Tenant& tenant, const RequestOrigin& origin, std::size_t place,
                           SentEvents* batch) {
  const EventFields fields = batch->event(place);
  event_.json.assign(fields.json);
  event_.stream = fields.stream;
  event_.id = fields.id;
  root_ = fields.parsed;
  if (!root_.exists() || !tenant.rules.empty()) {
    const Status parsed = document_.Parse(event_.json);
    root_ = document_.root();
    if (!parsed.ok() || !root_.IsObject()) {
      return batch->Reject(place, {StatusCode::kInvalidArgument, "the event is not a JSON object"});
    }
  }
  Place(tenant, fields);
  switch (ApplyRules(tenant.rules, tenant.hash_salt, &document_, &event_)) {
    case RuleVerdict::kKeep:
      break;
    case RuleVerdict::kDrop:
      ++dropped_;
      return;
    case RuleVerdict::kBlock:
      return batch->Reject(place,
                           {StatusCode::kPermissionDenied, "blocked by a rule of the tenant"});
  }
  const bool may_be_rejected = fields.time_origin == TimeOrigin::kStated &&
                               (!origin.passes_old || tenant.max_age_seconds.has_value());
  if (may_be_rejected && IsTooOld(tenant, origin, fields)) {
    return batch->Reject(place, TooOld(*fields.time_us));
  }
  if (!tenant.rules.empty()) root_ = document_.root();  // they may have changed it
  if (origin.passes_large && event_.json.size() > kMaxShapedEventBytes - kCutEventBytes) CutOff();
  RemoveReserved();
  Piece piece{.place = place,
              .bucket = Keep(event_.bucket),
              .type = Keep(event_.type),
              .subtype = Keep(event_.subtype)};
  const NativeFields native = NativeFieldsOf(root_);
  piece.json.begin = text_.size();
  AppendJson(tenant, origin, native, fields.time_us.value_or(origin.received_us));
  piece.json.size = text_.size() - piece.json.begin;
  const std::size_t max_chunk_bytes = MaxChunkBytesOf(origin.buckets, event_.bucket);
  if (piece.json.size > max_chunk_bytes / 2 && !origin.passes_large) {
    const Status fits = piece.json.size > kMaxShapedEventBytes
                            ? OutOfRange("the event has {} bytes; the limit is {}", piece.json.size,
                                         kMaxShapedEventBytes)
                            : CheckEvent(View(piece.json), max_chunk_bytes);
    if (!fits.ok()) {
      text_.resize(piece.bucket.begin);
      return batch->Reject(place, {StatusCode::kOutOfRange, std::string(Message(fits))});
    }
  }
  pieces_.push_back(piece);
  if (!fields.time_us.has_value() && HasUnreadableTimestamp(native)) ++replaced_.unreadable;
  const std::int64_t time_us = PlaceTime(tenant, origin, fields);
  if (fields.time_origin == TimeOrigin::kGuessed && time_us < origin.received_us - kFarGuessUs) {
    ++far_guesses_;
  }
  shaped_.push_back({.time_us = time_us});
}

const std::vector<ShapedEvent>& EventShaper::Shape(const Tenant& tenant,
                                                   const RequestOrigin& origin, SentEvents* batch) {
  text_.clear();
  if (text_.capacity() > kKeptBytes) text_.shrink_to_fit();
  pieces_.clear();
  shaped_.clear();
  dropped_ = 0;
  replaced_ = {};
  far_guesses_ = 0;
  for (std::size_t place = 0; place < batch->size(); ++place) {
    if (batch->rejection(place) == nullptr) ShapeOne(tenant, origin, place, batch);
    if (batch->EndsAt(place)) break;
  }
  for (std::size_t i = 0; i < pieces_.size(); ++i) {
    shaped_[i].bucket = View(pieces_[i].bucket);
    shaped_[i].type = View(pieces_[i].type);
    shaped_[i].subtype = View(pieces_[i].subtype);
    shaped_[i].id = batch->event(pieces_[i].place).id;
    shaped_[i].json = View(pieces_[i].json);
  }
  return shaped_;
}

}  // namespace carillon
