#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "server/node/protocol/input.h"
#include "server/node/protocol/outbox.h"
#include "server/node/read/manifest_reads.h"
#include "server/node/repair/chunk_repairs.h"
#include "server/node/write/stat_rounds.h"

namespace carillon {

// Ends what two writers of one key leave behind: homes with different bytes under it. It hears of
// such keys from pulls that meet them, and from puts that were refused by one home and stored by
// another. Second by second, it looks which bytes are committed, and has those put in the place of
// others.
//
// Where nothing is committed it looks again after kUndecidedFor, longer than a commit takes. Then
// the bytes that most homes have win; if no bytes can get a majority any more, the least CRC does.
// So homes come to agree on every key, and its writer can commit what won.
//
//   idle --a second is due--> scanning --> asking the homes --> repairing --> idle
//
// Lives as long as the node. Pure. One owner at a time. Memory: kMaxKeys keys; what is beyond is
// heard of again with the next pull.
class ConflictRepair {
 public:
  static constexpr std::size_t kMaxKeys = 10'000;
  static constexpr Duration kUndecidedFor = std::chrono::seconds(20);
  static constexpr Duration kRetryAfter = std::chrono::seconds(5);

  void Start(Outbox* /*out*/) {}
  // Homes may have different bytes under this key. One that is known already changes nothing.
  void Hear(const std::string& bucket, const ChunkKey& key, Outbox* out);

  void Handle(ScanDone done, Outbox* out);
  void Handle(StatDone done, Outbox* out);
  void Handle(ReadDone done, Outbox* out);
  void Handle(const WriteDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  // Members and partitions may have other numbers: what is under way begins again.
  void HandleNewState(Outbox* out);

  bool done() const { return false; }
  std::size_t waiting() const { return keys_; }  // keys
  std::uint64_t repaired() const { return repaired_; }

 private:
  enum class State : std::uint8_t { kIdle, kScanning, kAsking, kRepairing };
  using SecondName = std::tuple<std::string, Epoch, std::string>;  // bucket, epoch, dc
  struct Work {
    std::set<ChunkKey> keys;
    Instant due;
    bool was_undecided = false;  // at the first look
  };

  void Next(Outbox* out);
  void Postpone(Duration pause, bool undecided, Outbox* out);
  void HandleScanned(Outbox* out);
  void HandleAsked(Outbox* out);
  std::optional<ChunkFound> ChosenOf(std::size_t chunk) const;
  void HandleRepaired(Outbox* out);

  State state_ = State::kIdle;
  std::map<SecondName, Work> seconds_;  // to be looked at
  SecondName name_;                     // the one under way
  Work work_;
  ManifestReads manifests_;
  StatRounds stats_;
  ChunkRepairs repairs_;
  std::set<ChunkKey> committed_;  // of those under way
  std::size_t keys_ = 0;
  std::uint64_t repaired_ = 0;
};

}  // namespace carillon
