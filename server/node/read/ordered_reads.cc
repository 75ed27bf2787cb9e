#include "server/node/read/ordered_reads.h"

#include <algorithm>

#include "base/invariant.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "base/model/system_buckets.h"
#include "base/reason.h"
#include "ring/state/bucket_ttl.h"
#include "server/node/protocol/candidates.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {

void OrderedReads::AddRead(StreamItem item, const std::string& bucket, const ChunkPlace& place,
                           std::size_t expected_bytes, Kind kind, Outbox* out) {
  bytes_ += expected_bytes;
  Slot slot{.item = std::move(item), .expected_bytes = expected_bytes};
  slot.kind = kind;
  slot.bucket = bucket;
  slot.place = place;
  slot.candidates = SearchOrderOf(out->scene(), place.partition, bucket);
  slots_.push_back(std::move(slot));
  AskNext(&slots_.back(), out);
}

void OrderedReads::AddReady(StreamItem item) {
  Slot slot{.item = std::move(item), .ready = true};
  slots_.push_back(std::move(slot));
}

// False: there is nobody left.
bool OrderedReads::AskNext(Slot* slot, Outbox* out) {
  if (slot->next >= slot->candidates.size()) return false;
  const MemberIndex member = slot->candidates[slot->next++];
  slot->asked.push_back(
      {.operation = out->Read(member, slot->bucket, slot->place), .member = member});
  const bool has_more = slot->next < slot->candidates.size();
  slot->hedge_at = out->scene().time.now + kHedgeAfter;
  // A read that only queues for a healthy disk of this node would gain nothing at another one.
  const bool may_hedge = member != out->scene().self || out->scene().disk_stalls;
  if (has_more && !wake_set_ && may_hedge) {
    out->WakeAt(slot->hedge_at);
    wake_set_ = true;
  }
  return true;
}

void OrderedReads::Handle(ReadDone done, Outbox* out) {
  for (Slot& slot : slots_) {
    if (slot.ready) continue;
    const auto asked = std::find_if(slot.asked.begin(), slot.asked.end(), [&](const Asked& one) {
      return one.operation == done.operation;
    });
    if (asked == slot.asked.end()) continue;
    const MemberIndex from = asked->member;
    slot.asked.erase(asked);
    return Fill(&slot, std::move(done), from, out);
  }
}

// Whether what was read is what the manifest lists.
Status OrderedReads::CheckListed(const Slot& slot, const ReadDone& done) {
  const ChunkInfo& info = slot.item.info;
  const bool has_size = info.value_bytes == 0 || done.value.size() == info.value_bytes;
  if (done.value_crc == info.value_crc && has_size) return OkStatus();
  return DataLoss(
      "chunk {} is listed with {} bytes and crc {:08x} in its manifest, but stored with {} bytes "
      "and crc {:08x}",
      ToString(slot.place.key), info.value_bytes, info.value_crc, done.value.size(),
      done.value_crc);
}

void OrderedReads::Fill(Slot* slot, ReadDone done, MemberIndex from, Outbox* out) {
  if (done.status.ok() && done.value.size() == 0) {  // for good, whatever others have
    slot->ready = true;
    slot->removed = true;
    slot->item.status = IsRemoved(slot->place.key);
    return;
  }
  Status listed;
  if (done.status.ok() && slot->kind != Kind::kNamed &&
      !out->scene().mutations.reads_believe_bytes) {
    listed = CheckListed(*slot, done);
  }
  if (!listed.ok()) {
    slot->differs.push_back(from);
    slot->mismatch = std::move(listed);
  } else if (done.status.ok()) {
    slot->ready = true;
    slot->item.status = OkStatus();
    slot->item.value = std::move(done.value);
    slot->item.value_crc = done.value_crc;
    return Repair(*slot, out);
  } else if (done.status.code() == StatusCode::kNotFound) {
    slot->lacks.push_back(from);
    slot->expired += SaysExpired(done.status) ? 1 : 0;
    if (out->scene().mutations.not_found_believed) return GiveUp(slot, slot->expired > 0);
  } else if (done.status.code() == StatusCode::kDataLoss) {
    slot->lacks.push_back(from);
    slot->damage = std::move(done.status);
  } else {
    slot->doubt = std::move(done.status);
  }
  if (!AskNext(slot, out) && slot->asked.empty()) HandleMissing(slot, out);
}

// Of a chunk that no candidate has returned. The replicas know its own time of expiry. The bucket's
// edges decide if they have dropped the chunk's segment.
void OrderedReads::HandleMissing(Slot* slot, Outbox* out) {
  const Scene& scene = out->scene();
  const BucketProperties* const bucket = scene.state->FindBucket(slot->bucket);
  if (bucket == nullptr) return GiveUp(slot, false);
  const ChunkKey& key = slot->place.key;
  const BucketEdges edges =
      EdgesOf(RecordedTtlPast(*scene.state, slot->bucket), scene.now_seconds());
  slot->is_in_loss = edges.HasOpenLossAt(key.epoch);
  const bool is_stored_badly = !slot->damage.ok() || !slot->mismatch.ok();
  const bool may_be_lost =
      slot->doubt.ok() && slot->expired == 0 && (slot->kind != Kind::kNamed || is_stored_badly);
  if (may_be_lost && edges.ExcusesMissingChunkAt(key.epoch)) {
    // Early removal and expiry leave no bad bytes behind.
    if (!is_stored_badly || key.epoch >= edges.disputed) return GiveUp(slot, true);
  } else if (may_be_lost && !slot->is_in_loss && key.epoch >= edges.ShownFor(1) &&
             !IsSystemBucket(slot->bucket, *bucket)) {
    out->Do(SuspectLoss{.bucket = slot->bucket, .second = key.epoch});
    if (!slot->mismatch.ok() && slot->damage.ok()) return ListSecondOf(slot, out);
  }
  if (!slot->doubt.ok() || is_stored_badly) {
    // One of so many replicas has every acknowledged write.
    return GiveUp(slot, slot->expired > 0 && slot->expired + bucket->AcksWanted() > bucket->n_val);
  }
  if (slot->expired > 0) return GiveUp(slot, true);
  if (slot->kind == Kind::kNamed && !slot->is_in_loss) return GiveUp(slot, false);
  if (slot->kind != Kind::kNamed && slot->is_in_loss) {
    return GiveUp(slot, key.epoch < edges.ShownFor(1));
  }
  if (key.epoch < edges.ShownFor(1)) return GiveUp(slot, true);
  if (key.epoch >= edges.whole) return GiveUp(slot, false);
  ListSecondOf(slot, out);
}

void OrderedReads::ListSecondOf(Slot* slot, Outbox* out) {
  const ChunkKey& key = slot->place.key;
  slot->listing = std::make_unique<ManifestReads>();
  slot->listing->Start(slot->bucket, {.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)},
                       key.dc, kMaxListedChunks, out);
  HandleListing(slot);
}

// Without a loss, a manifest entry never outlives its chunk. In a loss, a named chunk is lost if it
// is listed.
void OrderedReads::HandleListing(Slot* slot) {
  if (!slot->listing->done()) return;
  const std::unique_ptr<ManifestReads> listing = std::move(slot->listing);
  if (listing->stale_ring() || listing->partial() || !listing->status().ok()) {
    slot->doubt = Unavailable("its manifest cannot be read");
    return GiveUp(slot, false);
  }
  const std::vector<Second> seconds = listing->TakeSeconds();
  const auto has = [&](const ChunkKey& key) {
    return std::ranges::any_of(seconds, [&](const Second& second) {
      return std::ranges::count(second.chunks, key, &ChunkInfo::key) > 0;
    });
  };
  if (!slot->mismatch.ok()) {
    // The other bytes may hold the same events. The shell finds out, and then merges the two or
    // records a loss.
    const auto may_be_merged = [&](const ChunkInfo& entry) {
      return entry.key == slot->place.key && entry.lines_crc != 0 &&
             entry.value_crc == slot->item.info.value_crc;
    };
    if (!seconds.empty() && std::ranges::any_of(seconds.front().chunks, may_be_merged)) {
      slot->mismatch = Unavailable("chunk {} is stored in other bytes, which are being checked",
                                   ToString(slot->place.key));
    }
    return GiveUp(slot, false);
  }
  const bool is_listed = has(slot->place.key);
  if (slot->kind != Kind::kNamed) return GiveUp(slot, !is_listed);
  if (is_listed && !has(RemovalLine(slot->place.key).key)) slot->kind = Kind::kListed;
  GiveUp(slot, false);
}

bool OrderedReads::Handle(const ScanDone& done, Outbox* out) {
  bool waits = false;
  for (Slot& slot : slots_) {
    if (slot.listing == nullptr) continue;
    waits = true;
    slot.listing->Handle(done, out);
    HandleListing(&slot);
  }
  return waits;
}

void OrderedReads::GiveUp(Slot* slot, bool has_expired) {
  INVARIANT(!slot->ready);
  slot->ready = true;
  if (has_expired) {
    slot->removed = true;
    slot->item.status = ChunkHasExpired(slot->place.key);
  } else if (!slot->doubt.ok()) {
    slot->item.status =
        Unavailable("a node that may have the chunk does not respond: {}", Message(slot->doubt));
  } else if (!slot->damage.ok()) {
    slot->item.status = slot->damage;
  } else if (!slot->mismatch.ok()) {
    slot->item.status = slot->mismatch;
  } else if (slot->kind != Kind::kNamed) {
    slot->item.status = DataLoss("chunk {} is listed in its manifest, and no node stores it",
                                 ToString(slot->place.key));
  } else {
    slot->item.status =
        NotFound("no chunk {} in bucket {}", ToString(slot->place.key), slot->bucket);
  }
  // `ring status` names the loss and its remedy. To read there is no failure of this node.
  if (slot->is_in_loss && slot->item.status.code() == StatusCode::kDataLoss) {
    slot->item.status = WithReason(slot->item.status, ErrorReason::kClientsFault);
  }
}

void OrderedReads::Repair(const Slot& slot, Outbox* out) const {
  const ClusterState& state = *out->scene().state;
  const BucketProperties* bucket = state.FindBucket(slot.bucket);
  if (bucket == nullptr || (slot.lacks.empty() && slot.differs.empty())) return;
  const std::string key = ToString(slot.place.key);
  const StorePlace place = PlaceOf(state, slot.bucket, key);
  const WriteSets sets = WriteSetsOf(state.placement[place.partition.value()],
                                     out->scene().RulesOf(slot.bucket).MostHomes());
  ReplicaPut put{.place = place,
                 .bucket = slot.bucket,
                 .key = slot.place.key,
                 .value = Rope(slot.item.value),
                 .value_crc = slot.item.value_crc,
                 .ttl_seconds = bucket->ttl_seconds,
                 .sync = bucket->sync};
  const auto send = [&](const std::vector<MemberIndex>& members) {
    for (const MemberIndex home : members) {
      const bool is_home =
          std::find(sets.members.begin(), sets.members.end(), home) != sets.members.end();
      const Epoch edge = RemovalEdgeOf(state, slot.bucket, out->scene().NodeOf(home));
      if (is_home && (put.replaces || put.key.epoch >= edge)) out->Write(home, put);
    }
  };
  send(slot.lacks);
  // A caller can state any checksum, also that of a refused value. Only a manifest is proof.
  if (slot.kind != Kind::kOfRange) return;
  put.replaces = true;
  send(slot.differs);
}

void OrderedReads::HandleNewState(Outbox* out) {
  const ClusterState& state = *out->scene().state;
  for (Slot& slot : slots_) {
    const BucketProperties* bucket = slot.ready ? nullptr : state.FindBucket(slot.bucket);
    if (bucket == nullptr) continue;
    slot.place.partition = PlaceOf(state, slot.bucket, ToString(slot.place.key)).partition;
    slot.candidates = SearchOrderOf(out->scene(), slot.place.partition, slot.bucket);
    slot.next = 0;
    slot.listing.reset();
    slot.lacks.clear();
    slot.expired = 0;
    slot.differs.clear();
    slot.asked.clear();
    slot.doubt = slot.mismatch = OkStatus();
    AskNext(&slot, out);
  }
}

void OrderedReads::HandleTime(Outbox* out) {
  wake_set_ = false;
  const Instant now = out->scene().time.now;
  std::optional<Instant> next;
  for (Slot& slot : slots_) {
    if (slot.listing != nullptr) {
      slot.listing->HandleTime(out);
      HandleListing(&slot);
    }
    if (slot.ready) continue;
    if (slot.hedge_at <= now) AskNext(&slot, out);
    if (slot.next >= slot.candidates.size()) continue;
    if (!next || slot.hedge_at < *next) next = slot.hedge_at;
  }
  if (next && !wake_set_) {
    out->WakeAt(*next);
    wake_set_ = true;
  }
}

bool OrderedReads::IsAtChangedSecond() const {
  return second_.has_missed() && !slots_.empty() &&
         slots_.front().item.kind == StreamItem::Kind::kSecondEnd;
}

void OrderedReads::PutFirst(std::size_t count) {
  std::rotate(slots_.begin(), slots_.end() - static_cast<std::ptrdiff_t>(count), slots_.end());
}

void OrderedReads::NoteOutcome(const Slot& slot, Instant now) {
  const Status& status = slot.item.status;
  if (status.ok()) return expiry_.NoteDelivery(now);
  if (shortfall_) return;
  if (!slot.removed) {
    shortfall_ = ShortfallOfChunk(slot.bucket, slot.place.key, status);
  } else if (SaysExpired(status) && expiry_.IsOvertakenAt(now)) {
    shortfall_ = ShortfallOfExpiry(slot.bucket, slot.place.key.epoch);
  }
}

void OrderedReads::EmitReady(Outbox* out) {
  while (credit_ > 0 && !slots_.empty() && slots_.front().ready && !IsAtChangedSecond()) {
    Slot slot = std::move(slots_.front());
    slots_.pop_front();
    bytes_ -= slot.expected_bytes;
    INVARIANT(!slots_.empty() || bytes_ == 0);
    if (slot.item.kind == StreamItem::Kind::kSecondEnd) {
      second_ = {};
    } else if (slot.kind == Kind::kOfRange) {
      NoteOutcome(slot, out->scene().time.now);
      if (slot.removed) {
        second_.AddMissed(std::move(slot.place.key));
        continue;
      }
      second_.AddSent(std::move(slot.place.key));
    }
    out->Emit(std::move(slot.item));
    --credit_;
  }
}

}  // namespace carillon
