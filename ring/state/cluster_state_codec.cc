// The canonical bytes of a cluster state (docs/FORMATS.md, "Cluster state").
#include "base/coding.h"
#include "base/model/bucket_codec.h"
#include "base/model/chunk_key.h"
#include "ring/changes/bucket_change.h"
#include "ring/changes/user_change.h"
#include "ring/state/cluster_state.h"
#include "ring/state/losses.h"

namespace carillon {
namespace {

// A state that never had a tenant has the bytes it had before there were any.
constexpr std::uint16_t kWithoutTenants = 3;
constexpr std::uint16_t kWithTenants = 4;
// While rules of buckets settle; tenants are empty if there never was one.
constexpr std::uint16_t kWithSettling = 5;
// Above the level that is not written: what follows is as the level says.
constexpr std::uint16_t kWithLevel = 6;
// Once there is a user: the same, and users at its end.
constexpr std::uint16_t kWithUsers = 7;

using Indexes = std::vector<std::uint16_t>;

void PutIndexes(Bytes* out, const Indexes& indexes) {
  PutVarint(out, indexes.size());
  for (const std::uint16_t index : indexes) PutVarint(out, index);
}

void PutMember(Bytes* out, const Member& member) {
  PutUuid(out, member.node.value());
  PutString(out, member.name);
  PutString(out, member.address);
  PutString(out, member.rack);
  PutVarint(out, member.weight);
  PutVarint(out, static_cast<std::uint64_t>(member.role));
  PutVarint(out, member.life.counter);
  PutFixed(out, member.life.id);
}

void PutPartition(Bytes* out, const PartitionHomes& partition) {
  PutVarint(out, static_cast<std::uint64_t>(partition.phase));
  PutVarint(out, partition.changed.value());
  PutIndexes(out, partition.homes);
  PutIndexes(out, partition.next);
  PutIndexes(out, partition.ready);
  PutIndexes(out, partition.target);
}

void PutBucket(Bytes* out, const std::string& name, const BucketProperties& properties) {
  PutString(out, name);
  for (const std::uint64_t field :
       {std::uint64_t{properties.n_val}, std::uint64_t{properties.w}, properties.ttl_seconds,
        static_cast<std::uint64_t>(properties.sync), std::uint64_t{properties.max_chunk_bytes},
        properties.quota_bytes_per_second}) {
    PutVarint(out, field);
  }
}

void PutStaged(Bytes* out, const StagedChange& change) {
  PutVarint(out, static_cast<std::uint64_t>(change.kind));
  PutUuid(out, change.node.value());
  PutUuid(out, change.other.value());
  PutVarint(out, change.weight);
  PutString(out, change.rack);
}

// Reads fields in order; the first that is out of its range is remembered.
class Reader {
 public:
  explicit Reader(ByteSpan bytes) : decoder_(bytes) {}

  std::uint64_t Number(std::uint64_t most) {
    const std::uint64_t number = decoder_.Varint();
    if (number <= most) return number;
    out_of_range_ = true;
    return 0;
  }
  Uuid TakeUuid() { return carillon::TakeUuid(&decoder_); }
  std::string Text() { return std::string(decoder_.String()); }
  LogColumnDefinitions LogColumns() { return TakeLogColumns(&decoder_); }
  template <typename T>
  T Fixed() {
    return decoder_.Fixed<T>();
  }

  Indexes TakeIndexes() {
    Indexes indexes(Number(kMaxMembers));
    for (std::uint16_t& index : indexes) {
      index = static_cast<std::uint16_t>(Number(kMaxMembers));
      if (failed()) return {};
    }
    return indexes;
  }

  bool failed() const { return out_of_range_ || decoder_.failed(); }
  bool Done() const { return !out_of_range_ && decoder_.Done(); }

 private:
  Decoder decoder_;
  bool out_of_range_ = false;
};

constexpr std::uint64_t kAny32 = ~std::uint32_t{0};
constexpr std::uint64_t kAny64 = ~std::uint64_t{0};

Member TakeMember(Reader* reader) {
  Member member;
  member.node = NodeId(reader->TakeUuid());
  member.name = reader->Text();
  member.address = reader->Text();
  member.rack = reader->Text();
  member.weight = static_cast<std::uint32_t>(reader->Number(kMaxWeight));
  member.role = static_cast<MemberRole>(reader->Number(2));
  member.life.counter = reader->Number(kAny64);
  member.life.id = reader->Fixed<std::uint64_t>();
  return member;
}

PartitionHomes TakePartition(Reader* reader) {
  PartitionHomes partition;
  partition.phase = static_cast<Phase>(reader->Number(2));
  partition.changed = StateVersion(reader->Number(kAny64));
  partition.homes = reader->TakeIndexes();
  partition.next = reader->TakeIndexes();
  partition.ready = reader->TakeIndexes();
  partition.target = reader->TakeIndexes();
  return partition;
}

BucketProperties TakeBucket(Reader* reader) {
  BucketProperties properties;
  properties.n_val = static_cast<std::uint32_t>(reader->Number(kAny32));
  properties.w = static_cast<std::uint32_t>(reader->Number(kAny32));
  properties.ttl_seconds = reader->Number(kAny64);
  properties.sync = static_cast<SyncMode>(reader->Number(2));
  properties.max_chunk_bytes = static_cast<std::uint32_t>(reader->Number(kAny32));
  properties.quota_bytes_per_second = reader->Number(kAny64);
  return properties;
}

StagedChange TakeStaged(Reader* reader) {
  StagedChange change;
  change.kind = static_cast<StagedChange::Kind>(
      reader->Number(static_cast<std::uint64_t>(StagedChange::Kind::kRebalance)));
  change.node = NodeId(reader->TakeUuid());
  change.other = NodeId(reader->TakeUuid());
  change.weight = static_cast<std::uint32_t>(reader->Number(kMaxWeight));
  change.rack = reader->Text();
  return change;
}

void PutSettling(Bytes* out, const SettlingRules& settling, RingLevel level) {
  PutVarint(out, settling.since.value());
  PutVarint(out, settling.before.size());
  for (const auto& [bucket, rule] : settling.before) {
    PutString(out, bucket);
    PutVarint(out, rule.n_val);
    PutVarint(out, rule.w);
    if (level >= kLevel4) PutVarint(out, rule.rack_quorum ? 1 : 0);
  }
  PutIndexes(out, settling.ready);
}

SettlingRules TakeSettling(Reader* reader, RingLevel level) {
  SettlingRules settling;
  settling.since = StateVersion(reader->Number(kAny64));
  const std::uint64_t buckets = reader->Number(kMaxBuckets);
  for (std::uint64_t i = 0; i < buckets && !reader->failed(); ++i) {
    ReplicaRule& rule = settling.before[reader->Text()];
    rule.n_val = static_cast<std::uint32_t>(reader->Number(kMaxReplicas));
    rule.w = static_cast<std::uint32_t>(reader->Number(kMaxReplicas));
    rule.rack_quorum = level >= kLevel4 && reader->Number(1) == 1;
  }
  settling.ready = reader->TakeIndexes();
  return settling;
}

void PutRacks(Bytes* out, const RackSpread& racks) {
  PutVarint(out, racks.since.value());
  PutVarint(out, racks.is_relabelled ? 1 : 0);
  PutVarint(out, racks.waiting.size());
  for (const NodeId& node : racks.waiting) PutUuid(out, node.value());
}

RackSpread TakeRacks(Reader* reader) {
  RackSpread racks;
  racks.since = StateVersion(reader->Number(kAny64));
  racks.is_relabelled = reader->Number(1) == 1;
  racks.waiting.resize(reader->Number(kMaxMembers));
  for (NodeId& node : racks.waiting) node = NodeId(reader->TakeUuid());
  return racks;
}

void PutTtlChanges(Bytes* out, const TtlChanges& changes, RingLevel level) {
  PutVarint(out, changes.size());
  for (const auto& [bucket, list] : changes) {
    PutString(out, bucket);
    PutVarint(out, list.size());
    for (const TtlChange& change : list) {
      PutVarint(out, change.at);
      PutVarint(out, change.ttl_seconds);
      if (level >= kLevel6) PutVarint(out, change.is_revocable ? 1 : 0);
    }
  }
}

TtlChanges TakeTtlChanges(Reader* reader, RingLevel level) {
  TtlChanges changes;
  const std::uint64_t buckets = reader->Number(kMaxBuckets);
  for (std::uint64_t i = 0; i < buckets && !reader->failed(); ++i) {
    std::vector<TtlChange>& list = changes[reader->Text()];
    list.resize(reader->Number(kMaxTtlChanges));
    for (TtlChange& change : list) {
      change.at = reader->Number(kMaxEpoch);
      change.ttl_seconds = reader->Number(kMaxTtlSeconds);
      change.is_revocable = level < kLevel6 || reader->Number(1) == 1;
    }
  }
  return changes;
}

void PutRemovalEdges(Bytes* out, const ClusterState& state) {
  PutVarint(out, state.removal_edges.size());
  for (const auto& [bucket, edges] : state.removal_edges) {
    PutString(out, bucket);
    PutVarint(out, edges.size());
    for (const auto& [node, edge] : edges) {
      PutUuid(out, node.value());
      PutVarint(out, edge.value());
    }
  }
}

void TakeRemovalEdges(Reader* reader, ClusterState* state) {
  const std::uint64_t buckets = reader->Number(kMaxBuckets);
  for (std::uint64_t i = 0; i < buckets && !reader->failed(); ++i) {
    std::map<NodeId, Epoch>& edges = state->removal_edges[reader->Text()];
    for (std::uint64_t left = reader->Number(kMaxMembers + 1); left > 0; --left) {
      const NodeId node(reader->TakeUuid());
      edges[node] = Epoch(reader->Number(kMaxEpoch));
    }
  }
}

void PutLosses(Bytes* out, const ClusterState& state) {
  PutVarint(out, state.losses.size());
  for (const auto& [bucket, losses] : state.losses) {
    PutString(out, bucket);
    PutVarint(out, losses.size());
    for (const BucketLoss& loss : losses) {
      PutVarint(out, loss.seconds.first.value());
      PutVarint(out, loss.seconds.limit.value());
      PutVarint(out, static_cast<std::uint64_t>(loss.cause));
      PutVarint(out, loss.is_closed ? 1 : 0);
    }
  }
  if (!state.plan) return;
  PutVarint(out, state.plan->lossy_buckets.size());
  for (const std::string& bucket : state.plan->lossy_buckets) PutString(out, bucket);
}

void TakeLosses(Reader* reader, ClusterState* state) {
  const std::uint64_t buckets = reader->Number(kMaxBuckets);
  for (std::uint64_t i = 0; i < buckets && !reader->failed(); ++i) {
    std::vector<BucketLoss>& losses = state->losses[reader->Text()];
    for (std::uint64_t left = reader->Number(kMaxLossesOfBucket + 1); left > 0; --left) {
      BucketLoss& loss = losses.emplace_back();
      loss.seconds.first = Epoch(reader->Number(kMaxEpoch));
      loss.seconds.limit = Epoch(reader->Number(kMaxEpoch));
      loss.cause =
          static_cast<LossCause>(reader->Number(static_cast<std::uint64_t>(LossCause::kLostChunk)));
      loss.is_closed = reader->Number(1) == 1;
    }
  }
  if (!state->plan) return;
  for (std::uint64_t left = reader->Number(kMaxBuckets); left > 0 && !reader->failed(); --left) {
    state->plan->lossy_buckets.push_back(reader->Text());
  }
}

std::optional<SavedPlan> TakePlan(Reader* reader) {
  if (reader->Number(1) == 0) return std::nullopt;
  SavedPlan plan;
  plan.id = reader->TakeUuid();
  const std::uint64_t partitions = reader->Number(std::uint64_t{1} << kMaxPartitionBits);
  for (std::uint64_t i = 0; i < partitions && !reader->failed(); ++i) {
    plan.targets.push_back(reader->TakeIndexes());
  }
  return plan;
}

std::uint16_t FormatOf(const ClusterState& state) {
  if (state.users.changed.value() != 0) return kWithUsers;
  if (state.level > kLevel1) return kWithLevel;
  if (state.settling) return kWithSettling;
  return state.tenants.changed.value() != 0 ? kWithTenants : kWithoutTenants;
}

// Tenants, settling rules, and users: what formats after the first have at their end.
void PutTail(Bytes* out, const ClusterState& state, std::uint16_t format) {
  const bool has_tenants = state.tenants.changed.value() != 0;
  if (format >= kWithTenants) {
    PutString(out, has_tenants ? EncodeTenantSection(state.tenants) : Bytes());
  }
  if (format >= kWithLevel) PutVarint(out, state.settling ? 1 : 0);
  if (state.settling) PutSettling(out, *state.settling, state.level);
  if (state.level >= kLevel4) PutRacks(out, state.racks);
  if (state.level >= kLevel5) PutTtlChanges(out, state.ttl_changes, state.level);
  if (state.level >= kLevel6) PutVarint(out, state.ttls_known_since);
  if (state.level >= kLevel8) PutRemovalEdges(out, state);
  if (state.level >= kLevel9) PutLosses(out, state);
  if (state.level >= kLevel10) PutVarint(out, state.seals_stamped_since.value());
  if (format == kWithUsers) PutString(out, EncodeUserSection(state.users));
  if (state.level < kLevel7) return;
  for (const auto& [name, user] : state.users.users) {
    PutVarint(out, GenerationOfUser(state, name).value());
  }
}

Status TakeTail(Reader* reader, std::uint16_t format, ClusterState* state) {
  const std::string tenants = format == kWithoutTenants ? std::string() : reader->Text();
  if (format == kWithTenants || !tenants.empty()) {
    ASSIGN_OR_RETURN(state->tenants, DecodeTenantSection(tenants));
    if (state->tenants.changed.value() == 0)
      return DataLoss("malformed cluster state: its tenants have version 0");
  }
  const bool settles = format == kWithSettling || (format >= kWithLevel && reader->Number(1) == 1);
  if (settles) state->settling = TakeSettling(reader, state->level);
  if (state->level >= kLevel4) state->racks = TakeRacks(reader);
  if (state->level >= kLevel5) state->ttl_changes = TakeTtlChanges(reader, state->level);
  if (state->level >= kLevel6) state->ttls_known_since = reader->Number(kMaxEpoch);
  if (state->level >= kLevel8) TakeRemovalEdges(reader, state);
  if (state->level >= kLevel9) TakeLosses(reader, state);
  if (state->level >= kLevel10) {
    state->seals_stamped_since = StateVersion(reader->Number(kAny64));
  }
  if (format == kWithUsers) {
    ASSIGN_OR_RETURN(state->users, DecodeUserSection(reader->Text()));
    if (state->users.changed.value() == 0)
      return DataLoss("malformed cluster state: its users have version 0");
  }
  if (state->level < kLevel7) return OkStatus();
  for (const auto& [name, user] : state->users.users) {
    const std::uint64_t generation = reader->Number(kAny64);
    if (generation != 0) state->user_generations[name] = StateVersion(generation);
  }
  return OkStatus();
}

void TakeHead(Reader* reader, ClusterState* state) {
  state->cluster = reader->TakeUuid();
  state->generation = reader->Fixed<std::uint64_t>();
  state->version = StateVersion(reader->Fixed<std::uint64_t>());
  state->previous.low = reader->Fixed<std::uint64_t>();
  state->previous.high = reader->Fixed<std::uint64_t>();
  state->change = reader->TakeUuid();
  state->note = reader->Text();
  state->paused = reader->Number(1) == 1;
  state->partition_bits = static_cast<std::uint32_t>(reader->Number(kMaxPartitionBits));
}

}  // namespace

Bytes EncodeClusterState(const ClusterState& state) {
  Bytes bytes;
  const std::uint16_t format = FormatOf(state);
  PutFixed(&bytes, format);
  if (format >= kWithLevel) PutFixed(&bytes, state.level);
  PutUuid(&bytes, state.cluster);
  PutFixed(&bytes, state.generation);
  PutFixed(&bytes, state.version.value());
  PutFixed(&bytes, state.previous.low);
  PutFixed(&bytes, state.previous.high);
  PutUuid(&bytes, state.change);
  PutString(&bytes, state.note);
  PutVarint(&bytes, state.paused ? 1 : 0);
  PutVarint(&bytes, state.partition_bits);
  PutVarint(&bytes, state.members.size());
  for (const Member& member : state.members) PutMember(&bytes, member);
  for (const PartitionHomes& partition : state.placement) PutPartition(&bytes, partition);
  PutVarint(&bytes, state.buckets.size());
  for (const auto& [name, properties] : state.buckets) {
    PutBucket(&bytes, name, properties);
    if (state.level < kLevel4) continue;
    PutVarint(&bytes, GenerationOfBucket(state, name).value());
    PutVarint(&bytes, properties.rack_quorum ? 1 : 0);
    PutVarint(&bytes, properties.columns ? 1 : 0);
    PutString(&bytes, properties.pinned_fields);
    if (state.level >= kLevel7) PutLogColumns(&bytes, properties.log_columns);
  }
  PutVarint(&bytes, state.staged.size());
  for (const StagedChange& change : state.staged) PutStaged(&bytes, change);
  PutVarint(&bytes, state.plan ? 1 : 0);
  if (state.plan) {
    PutUuid(&bytes, state.plan->id);
    PutVarint(&bytes, state.plan->targets.size());
    for (const Indexes& homes : state.plan->targets) PutIndexes(&bytes, homes);
  }
  PutTail(&bytes, state, format);
  return bytes;
}

StatusOr<ClusterState> DecodeClusterState(ByteSpan bytes) {
  Reader reader(bytes);
  const auto format = reader.Fixed<std::uint16_t>();
  if (format < kWithoutTenants || format > kWithUsers) {
    return DataLoss("cluster state of an unknown format");
  }
  ClusterState state;
  state.level = format >= kWithLevel ? reader.Fixed<RingLevel>() : kLevel1;
  if (state.level > kNewestLevel) {
    return DataLoss(
        "the ring is on level {}, and this program knows levels up to {}: start a later "
        "version",
        state.level, kNewestLevel);
  }
  TakeHead(&reader, &state);
  const std::uint64_t members = reader.Number(kMaxMembers);
  for (std::uint64_t i = 0; i < members && !reader.failed(); ++i) {
    state.members.push_back(TakeMember(&reader));
  }
  for (std::size_t i = 0; i < state.partitions() && !reader.failed(); ++i) {
    state.placement.push_back(TakePartition(&reader));
  }
  const std::uint64_t buckets = reader.Number(kMaxBuckets);
  for (std::uint64_t i = 0; i < buckets && !reader.failed(); ++i) {
    const std::string name = reader.Text();
    BucketProperties& properties = state.buckets[name] = TakeBucket(&reader);
    if (state.level < kLevel4) continue;
    const std::uint64_t generation = reader.Number(kAny64);
    if (generation != 0) state.bucket_generations[name] = StateVersion(generation);
    properties.rack_quorum = reader.Number(1) == 1;
    properties.columns = reader.Number(1) == 1;
    properties.pinned_fields = reader.Text();
    if (state.level >= kLevel7) properties.log_columns = reader.LogColumns();
  }
  const std::uint64_t staged = reader.Number(kMaxStagedChanges);
  for (std::uint64_t i = 0; i < staged && !reader.failed(); ++i) {
    state.staged.push_back(TakeStaged(&reader));
  }
  state.plan = TakePlan(&reader);
  RETURN_IF_ERROR(TakeTail(&reader, format, &state));
  if (!reader.Done()) return DataLoss("cluster state of {} bytes is malformed", bytes.size());
  if (const Status valid = Validate(state); !valid.ok()) {
    return DataLoss("cluster state is not valid: {}", Message(valid));
  }
  return state;
}

}  // namespace carillon
