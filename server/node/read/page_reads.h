#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/node/protocol/outbox.h"
#include "server/node/read/manifest_reads.h"
#include "server/node/write/watermarks.h"

namespace carillon {

// Reads the manifests for one page of a listing, and says which of the page's seconds are complete.
//
// A second is complete if every live writer had sealed it before its manifest was read, so the page
// has every commit that the seals cover (watermarks.h). If the replicas reply with seals that this
// node did not know, the seconds that those seals make complete are read once more. So is the first
// second, if the replies have the first seals of a dc: the page then has the dc's watermark, even
// if none of its seconds is sealed. A partial page is not read again, so its watermarks are those
// that the node knew before, and may be older or missing.
//
//   Start --> reading --no new seals, or partial--> done
//                \--new seals--> reading those seconds again --> done
//
// Pure. One owner at a time. Memory: the page.
class PageReads {
 public:
  // Starts reading the manifests of `range`. Call it before any other method, and again to restart
  // the read. `wait_seconds`: as in ListSecondsInput. Requires: the bucket exists.
  void Start(const std::string& bucket, EpochRange range, const std::string& dc,
             std::size_t max_chunks, Outbox* out, std::uint64_t wait_seconds = kWriterWaitSeconds);
  void Handle(ScanDone done, Outbox* out);
  void HandleTime(Outbox* out);

  bool done() const { return done_; }
  // These are valid once done() is true. `stale_ring`: a replica reported that the read used an
  // outdated ring. `version`: of the cluster state that the read used. `partial`: acknowledged
  // commits may be missing from the page.
  bool stale_ring() const { return reads_.stale_ring(); }
  StateVersion version() const { return reads_.version(); }
  bool partial() const { return partial_; }
  Status StatusUnlessPartial(bool allowed) const { return reads_.StatusUnlessPartial(allowed); }
  const std::vector<ChunkKey>& unconfirmed() const { return reads_.unconfirmed(); }
  std::vector<Second> TakeSeconds() { return std::move(seconds_); }
  std::optional<Epoch> next_from() const { return next_from_; }
  // The watermark of each dc: all seconds up to it are complete, including those outside the range
  // that was read.
  const Watermarks::Marks& marks() const { return marks_; }
  // As in SecondsAnswer.
  const std::vector<MissingWriter>& without() const { return without_; }
  Epoch waited_to() const { return overdue_.waited_to; }

 private:
  void Conclude(Outbox* out);
  void HandleFirst(Outbox* out);
  void HandleAgain(const Scene& scene);
  EpochRange MadeComplete(const Watermarks::Marks& newer) const;
  void MergeAgain(std::vector<Second> seconds);
  void Finish(const Scene& scene);

  std::string bucket_;
  EpochRange range_;
  std::string dc_;
  Watermarks::Known known_;  // at the start of the running read
  ManifestReads reads_;
  std::optional<ManifestReads> again_;
  Watermarks::Marks newer_;  // the watermarks according to the seals known when the read began
  std::vector<Second> seconds_;
  std::optional<Epoch> next_from_;
  Watermarks::Marks marks_;
  Epoch overdue_before_;
  Watermarks::Overdue overdue_;  // at the start; empty if that has changed since
  std::vector<MissingWriter> without_;
  bool partial_ = false;
  bool done_ = false;
};

}  // namespace carillon
