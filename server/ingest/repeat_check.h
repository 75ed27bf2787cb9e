#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "base/time/clock.h"
#include "server/ingest/event_cutter.h"
#include "server/node/protocol/effects.h"
#include "server/node/protocol/input.h"

namespace carillon {

// Decides which events of one POST /v1/events are repeats (docs/design/0026-posted-events.md). An
// event is left out only if the request that holds its id has committed it.
//
//   claim the ids --> store the events that no other request holds --> seek the holders' commits
//         ^                                                                       |
//         \------------ the next ballot, for the events without such a commit ---/
//
// An event whose id gets no verdict is stored, with a warning.
//
// Pure. One caller at a time.
class RepeatCheck {
 public:
  // How long after its arrival a holder is taken to be still at work.
  static constexpr std::chrono::milliseconds kHolderPatience{10'000};
  // An event whose id had so many holders that failed is stored without a claim.
  static constexpr std::uint32_t kMaxBallots = 4;
  static constexpr std::size_t kMaxRoundCalls = 32;

  using Call = std::variant<ClaimInput, ListSecondsInput, CommitInput>;
  using Calls = std::vector<Call>;  // not empty; they run at once, and Handle takes their answers
  // The events to store before the next step, and the key of their chunks, as in CutRules.
  struct Selection {
    std::vector<bool> events;
    std::string key;
  };
  struct Done {
    std::size_t repeated_events = 0;
    std::size_t deleted_events = 0;  // repeats whose chunks a deletion has changed
    std::vector<std::string> warnings = {};
  };
  using Step = std::variant<Calls, Selection, Duration /* a pause */, Done>;

  // `cut`: of CutIntoChunks with `rules`; it has ids.
  RepeatCheck(const CutRules& rules, CutBody cut);

  // `now_ms`: since 1970. Without `may_claim`, the ids that have no verdict yet get none.
  Step Next(std::uint64_t now_ms, bool may_claim);

  // Takes the answers to the last Calls, in their order. An error ends the request: the cluster
  // cannot say now whether an event is stored.
  Status Handle(const std::vector<Answer>& answers);

 private:
  enum class Stage : std::uint8_t { kClaiming, kListing, kCommitting };
  struct Held {  // the events that one other request holds in one second, type, and subtype
    std::uint64_t arrival_ms = 0;
    std::vector<IdentifiedEvent> events;
    bool is_listed = false;
    bool is_deleted = false;
  };
  using Holders = std::map<std::uint64_t, Held>;  // by FirstPlaceOf
  using Groups = std::map<ChunkKey, Holders>;     // the keys have no numbers

  std::string KeyOfBallot() const;
  Step Claim(std::uint64_t now_ms, bool may_claim);
  Calls NextLists();
  Step AfterLists(std::uint64_t now_ms, bool may_claim);
  void SelectUnchecked(const IdentifiedEvent& event);
  Done Result() const;
  void HandleClaims(const Answer& answer);
  void HandleList(const SecondsAnswer& page, Groups::iterator group);
  Status HandleCommit(const Status& status, Groups::iterator group);
  void DropListed(Groups::iterator group);

  const std::string bucket_;
  const std::string key_;
  const PostTerms terms_;
  const std::vector<ChunkKey> groups_;
  Stage stage_ = Stage::kClaiming;
  std::uint32_t ballot_ = 0;
  std::vector<IdentifiedEvent> to_claim_;
  std::size_t claimed_ = 0;  // of `to_claim_`
  std::vector<bool> selected_;
  Groups held_;
  Groups::iterator next_listed_;
  std::vector<Groups::iterator> round_;  // what each call is about
  Calls commits_;
  bool must_list_again_ = false;
  Duration waited_{0};
  std::size_t repeated_events_ = 0;
  std::size_t deleted_events_ = 0;
  std::size_t unchecked_events_ = 0;
};

}  // namespace carillon
