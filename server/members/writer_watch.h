#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time/clock.h"
#include "ring/report/problem.h"
#include "server/node/write/writer_status.h"

namespace carillon {

// "the collector edge1", or "writer web7 (ann at 10.0.0.5, cell web3)".
std::string NameOfWriter(const WriterList& list, const WriterStatus& writer);

// Compares successive lists of one bucket's writers. It finds the watermarks that writers hold
// back, and the writers that the cluster has given up. Pure. One caller at a time.
class WriterWatch {
 public:
  // A watermark gets advice if, for this long, it stands or stays kFarBehindSeconds behind.
  static constexpr std::chrono::seconds kAdviceAfter{60};
  static constexpr std::uint64_t kFarBehindSeconds = 300;
  static constexpr std::size_t kMaxNamed = 3;

  explicit WriterWatch(std::string bucket) : bucket_(std::move(bucket)) {}

  // Whether Observe needs a list with the reports of all nodes. Otherwise `own` is enough, which
  // has only what this node knows after a list of seconds.
  bool NeedsReports(const WriterList& own) const;
  // Takes the next list, and returns the writers that were given up since the last one. A partial
  // list says nothing about writers, and the time until the advice begins again.
  std::vector<WriterStatus> Observe(const WriterList& list, Instant now);

  const ClusterProblems& advice() const { return advice_; }
  // For each dc with live writers: their number, and the seconds that have ended since its
  // watermark.
  struct Numbers {
    std::size_t writers = 0;
    std::optional<std::uint64_t> age_seconds;  // nullopt: it has no watermark
  };
  const std::map<std::string, Numbers>& numbers() const { return numbers_; }

 private:
  struct Dc {
    Epoch watermark;
    Instant stands_since;
    std::optional<Instant> far_behind_since;
    Epoch least_seal;
    std::optional<Instant> least_seal_rose_at;
  };

  void ObserveSharedNames(const WriterList& list);
  void ObserveDc(const WriterList& list, const std::string& name,
                 const std::vector<const WriterStatus*>& live, Instant now);

  std::string bucket_;
  std::map<std::string, Dc> dcs_;                         // those with live writers
  std::set<std::pair<std::string, std::uint64_t>> live_;  // by dc and number
  ClusterProblems advice_;
  std::map<std::string, Numbers> numbers_;
};

}  // namespace carillon
