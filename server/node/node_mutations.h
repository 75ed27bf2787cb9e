#pragma once

// Rules of the node that can be broken, one at a time, to prove that the simulator notices
// (tests/sim/cluster, docs/internals/CONTRIBUTING.md). Only tests set any.
namespace carillon {

struct NodeMutations {
  bool no_fence = false;                 // requests made under an older ring are carried out
  bool snapshot_before_fence = false;    // a source that is behind the ring answers a pull
  bool ack_after_fence = false;          // a write that ends after its partition changed counts
  bool one_source = false;               // a new home pulls from one of the homes
  bool drop_hint_early = false;          // a fallback drops what one home has
  bool dual_acks_old_only = false;       // w among the homes is enough while a partition moves
  bool taken_by_one = false;             // one vote for another owner is enough to say "taken"
  bool new_homes_not_told = false;       // of claims that are decided while a partition moves
  bool sync_overrides_votes = false;     // a pulled claim replaces another owner's
  bool settles_at_once = false;          // a changed rule of a bucket counts alone from the start
  bool reads_by_new_rule = false;        // the same, of reads only; former homes are not asked
  bool settles_unpulled = false;         // a home says that it has settled, and has pulled nothing
  bool not_found_believed = false;       // the first home that has not got a chunk is believed
  bool commit_repairs_nothing = false;   // homes keep other bytes than those that are committed
  bool reads_believe_bytes = false;      // a listed chunk is not compared with its manifest
  bool marks_after_scan = false;         // a list goes by seals that came while it was made
  bool seals_with_chunks = false;        // a seal is heard before its commit's chunks are durable
  bool marks_ignore_arrivals = false;    // and by its first seals, though a writer has turned up
  bool news_skip_a_change = false;       // a node tells another one all but the next change
  bool leaves_are_final = false;         // the seals of a writer that has left count for nothing
  bool hints_not_asked = false;          // a list does not need those who may stand in for homes
  bool losses_ignored = false;           // a home that has lost lines counts as one that has them
  bool own_clock_believed = false;       // whatever other members say of the time
  bool removes_lines_only = false;       // a removal leaves the bytes at the chunk's homes
  bool removals_stay_open = false;       // what a crash kept from being removed stays
  bool pulls_no_removals = false;        // a home keeps the bytes of what others have removed
  bool stand_ins_from_any_rack = false;  // of a commit, in spite of the bucket's rack_quorum
  bool says_handed_off_at_once = false;  // a member that still holds commits of others
  bool drops_surplus_early = false;      // a surplus copy goes before its replicas have confirmed
  bool surplus_misses_removals = false;  // a surplus copy keeps what its replicas have removed
  bool pulls_every_bucket = false;       // a node pulls buckets of which it is no replica
  friend bool operator==(const NodeMutations&, const NodeMutations&) = default;
};

}  // namespace carillon
