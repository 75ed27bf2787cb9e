#include "server/api/codec.h"

#include <utility>

#include "base/checksum.h"
#include "base/contains.h"
#include "base/model/event_name.h"
#include "base/model/second_digest.h"

namespace carillon {
namespace {

v1::SyncMode ToProto(SyncMode mode) {
  switch (mode) {
    case SyncMode::kAlways:
      return v1::SYNC_MODE_ALWAYS;
    case SyncMode::kInterval:
      return v1::SYNC_MODE_INTERVAL;
    case SyncMode::kOs:
      return v1::SYNC_MODE_OS;
  }
  return v1::SYNC_MODE_UNSPECIFIED;
}

StatusOr<std::optional<SyncMode>> FromProto(v1::SyncMode mode) {
  if (mode == v1::SYNC_MODE_UNSPECIFIED) return std::optional<SyncMode>();
  for (const SyncMode known : {SyncMode::kAlways, SyncMode::kInterval, SyncMode::kOs}) {
    if (ToProto(known) == mode) return std::optional(known);
  }
  return InvalidArgument("sync mode {} is unknown", static_cast<int>(mode));
}

Seal FromProto(const v1::Seal& message) {
  const std::uint64_t marks =
      (message.leaves() ? Seal::kLeaves : 0) | (message.all_buckets() ? Seal::kOfAllBuckets : 0);
  const Epoch epoch(message.epoch());
  Seal seal = message.name().empty()
                  ? Seal{.writer = (message.writer() & (Seal::kMarks - 1)) | marks, .epoch = epoch}
                  : SealOf(message.name(), epoch, marks);
  seal.process = message.process();
  return seal;
}

}  // namespace

Route FromProto(const v1::Route& route) {
  return {.version = StateVersion(route.state_version()),
          .partition = PartitionId(static_cast<std::uint16_t>(route.partition()))};
}

ChunkFilter FromProto(const v1::Filter& filter) {
  ChunkFilter plain{
      .dc = filter.dc(), .cell = filter.cell(), .type = NamesOf(filter.type()), .subtype = {}};
  if (filter.has_subtype()) plain.subtype = NamesOf(filter.subtype());
  return plain;
}

StatusOr<ChunkInfo> FromProto(const v1::ChunkInfo& info) {
  ASSIGN_OR_RETURN(ChunkKey key, ParseChunkKey(info.key()));
  return ChunkInfo{.key = std::move(key),
                   .events = info.events(),
                   .raw_bytes = info.raw_bytes(),
                   .value_bytes = info.value_bytes(),
                   .value_crc = info.value_crc32c(),
                   .lines_crc = info.lines_crc() & kMaxLinesCrc};
}

StatusOr<Commit> FromProto(const v1::CommitSecondRequest& request) {
  Commit commit{.bucket = request.bucket(),
                .epoch = Epoch(request.epoch()),
                .dc = request.dc(),
                .chunks = {},
                .seal = {}};
  for (const v1::ChunkInfo& info : request.chunks()) {
    ASSIGN_OR_RETURN(ChunkInfo chunk, FromProto(info));
    commit.chunks.push_back(std::move(chunk));
  }
  for (const std::string& removed : request.removed()) {
    ASSIGN_OR_RETURN(ChunkKey key, ParseChunkKey(removed));
    commit.chunks.push_back(RemovalLine(std::move(key)));
  }
  if (request.has_seal()) commit.seal = FromProto(request.seal());
  return commit;
}

StatusOr<ClaimOrder> FromProto(const v1::ClaimRequest& request) {
  const auto owner = DecodeClaimIds(request.owner());
  if (!owner.ok() || owner->size() != 1) {
    return InvalidArgument("the field owner of the claim request has {} bytes; expected {}",
                           request.owner().size(), kClaimIdBytes);
  }
  ClaimOrder order{.bucket = request.bucket(), .owner = ClaimOwner(owner->front().value())};
  ASSIGN_OR_RETURN(order.ids, DecodeClaimIds(request.ids()));
  return order;
}

StatusOr<BucketChange> FromProto(const v1::BucketProperties& properties) {
  BucketChange change;
  if (properties.has_n_val()) change.n_val = properties.n_val();
  if (properties.has_w()) change.w = properties.w();
  if (properties.has_ttl_seconds()) change.ttl_seconds = properties.ttl_seconds();
  ASSIGN_OR_RETURN(change.sync, FromProto(properties.sync()));
  if (properties.has_max_chunk_bytes()) change.max_chunk_bytes = properties.max_chunk_bytes();
  if (properties.has_quota_bytes_per_second()) {
    change.quota_bytes_per_second = properties.quota_bytes_per_second();
  }
  if (properties.has_rack_quorum()) change.rack_quorum = properties.rack_quorum();
  if (properties.has_columns()) change.columns = properties.columns();
  if (properties.has_pinned_fields()) change.pinned_fields = properties.pinned_fields();
  change.log_columns = {properties.log_columns().begin(), properties.log_columns().end()};
  return change;
}

void ToProto(const ChunkInfo& info, v1::ChunkInfo* message) {
  message->set_key(ToString(info.key));
  message->set_events(info.events);
  message->set_raw_bytes(info.raw_bytes);
  message->set_value_bytes(info.value_bytes);
  message->set_value_crc32c(info.value_crc);
}

void ToProto(const SecondsAnswer& answer, bool omit_chunks, v1::ListSecondsResponse* message) {
  auto removed = answer.removed.begin();
  for (const Second& second : answer.seconds) {
    v1::Second* one = message->add_seconds();
    one->set_epoch(second.epoch.value());
    one->set_dc(second.dc);
    one->set_complete(second.complete);
    one->set_revision(second.revision);
    const auto first = removed;
    while (removed != answer.removed.end() && IsOfSecond(*removed, second)) ++removed;
    const std::span<const ChunkKey> keys(first, removed);
    if (omit_chunks) {
      one->set_digest(DigestOfListed(second.chunks, keys));
      continue;
    }
    for (const ChunkInfo& chunk : second.chunks) ToProto(chunk, one->add_chunks());
    for (const ChunkKey& key : keys) {
      one->add_removed(ToString(key));
      const auto crc = answer.removed_crcs.find(key);
      if (crc == answer.removed_crcs.end()) continue;
      (*one->mutable_removed_crc32c())[ToString(key)] = crc->second;
    }
  }
  for (const ChunkInfo& chunk : answer.lost) ToProto(chunk, message->add_lost());
  if (answer.next_from) message->set_next_from(answer.next_from->value());
  message->set_partial(answer.partial);
  message->set_begins_expired(answer.begins_expired);
  for (const auto& [dc, epoch] : answer.watermarks) {
    v1::Watermark* mark = message->add_watermarks();
    mark->set_dc(dc);
    mark->set_epoch(epoch.value());
    mark->set_idle(Contains(answer.idle_dcs, dc));
  }
  for (const MissingWriter& writer : answer.without) {
    v1::MissingWriter* const one = message->add_without();
    one->set_dc(writer.dc);
    one->set_name(writer.name);
    one->set_from(writer.seconds.first.value());
    one->set_to(writer.seconds.limit.value());
  }
  message->set_waited_to(answer.waited_to.value());
}

void ToProto(const ClaimsAnswer& answer, v1::ClaimResponse* message) {
  message->mutable_verdicts()->Reserve(static_cast<int>(answer.verdicts.size()));
  for (const ClaimVerdict verdict : answer.verdicts) {
    message->add_verdicts(verdict == ClaimVerdict::kMine    ? v1::CLAIM_VERDICT_MINE
                          : verdict == ClaimVerdict::kTaken ? v1::CLAIM_VERDICT_TAKEN
                                                            : v1::CLAIM_VERDICT_UNSPECIFIED);
  }
}

void ToProto(const std::string& name, const BucketProperties& properties, v1::Bucket* message) {
  message->set_name(name);
  v1::BucketProperties* to = message->mutable_properties();
  to->set_n_val(properties.n_val);
  to->set_w(properties.w);
  to->set_ttl_seconds(properties.ttl_seconds);
  to->set_sync(ToProto(properties.sync));
  to->set_max_chunk_bytes(properties.max_chunk_bytes);
  to->set_quota_bytes_per_second(properties.quota_bytes_per_second);
  to->set_rack_quorum(properties.rack_quorum);
  to->set_columns(properties.columns);
  to->set_pinned_fields(properties.pinned_fields);
  to->mutable_log_columns()->insert(properties.log_columns.begin(), properties.log_columns.end());
}

void ToProto(const WriteCost& cost, v1::Cost* message) {
  message->set_replicas_written(cost.replicas_written);
  message->set_bytes_between_nodes(cost.bytes_between_nodes);
}

void ToProto(const WriteAnswer& answer, StateVersion version, v1::PutChunkResponse* message) {
  ToProto(answer.cost, message->mutable_cost());
  message->set_already_stored(answer.already_stored);
  message->set_state_version(version.value());
}

void ToProto(const WriteAnswer& answer, StateVersion version, v1::CommitSecondResponse* message) {
  message->set_late(answer.is_late);
  ToProto(answer.cost, message->mutable_cost());
  message->set_state_version(version.value());
}

PutChunkInput InputOf(RequestId id, wire::PutChunkRequest request) {
  PutChunkInput input;
  input.request = id;
  input.route = {.version = StateVersion(request.state_version),
                 .partition = PartitionId(static_cast<std::uint16_t>(request.partition))};
  input.bucket = std::move(request.bucket);
  input.key = std::move(request.key);
  input.computed_crc = Crc32c(request.value);
  input.value = std::move(request.value);
  input.value_crc = request.value_crc;
  return input;
}

}  // namespace carillon
