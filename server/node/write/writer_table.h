#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/model/completeness.h"
#include "server/node/write/writer_news.h"
#include "server/node/write/writer_status.h"

namespace carillon {

// The writers of one bucket and dc, as one node knows them. Watermarks has the rules.
//
// Tables that have heard the same seals agree, in whatever order they heard them: a writer's seal
// is the greatest, and of a seal and a leave, the one with the greater stamp counts.
//
// Pure. One caller at a time. Times are seconds since 1970. Cost: O(log writers), except where a
// comment says "linear". Memory: about kMaxWriters live and kMaxFormerWriters other writers.
class WriterTable {
 public:
  // Beyond this number, one entry stands for many live writers until they would be given up.
  static constexpr std::size_t kMaxWriters = 65'536;
  static constexpr std::size_t kMaxFormerWriters = 4096;
  // All writers of a dc may be cut off if a list finds them silent for this long.
  static constexpr std::uint64_t kQuietSeconds = 45;

  // What the tables of a node have in common.
  struct Context {
    std::uint64_t now = 0;
    std::uint64_t live_from = 0;    // a writer that was last heard before it is given up
    std::uint64_t listed_from = 0;  // and before this one, it may be forgotten
    // The seals of the dc that count for all buckets. Null: there are none, or they are this table.
    const WriterTable* of_all = nullptr;
    std::uint64_t* sequence = nullptr;  // numbers the changes
  };

  // `is_direct`: this node has stored or coordinated the seal. Other nodes get every such seal from
  // this one. Of the rest, they get only what they need once the seal's replicas are gone.
  SealBefore Hear(const HeardSealLine& line, bool is_direct, const WriterOrigin& origin,
                  const Context& context);
  // A known writer has shown that it lives.
  void HearSign(std::uint64_t number, const Context& context);
  // The writer has changed in Context::of_all.
  void HandleOfAll(std::uint64_t number, const Context& context);
  void HearComplete(Epoch epoch);
  // A whole list has brought the seals of all nodes.
  void HandleListed(std::uint64_t now);
  // Decides again which writers are live. Linear.
  void Judge(const Context& context);
  // The clock was set back, and seals after `horizon` promise nothing. Linear.
  void SetBack(Epoch horizon, const Context& context);

  bool has_live_writer() const { return !live_seals_.empty(); }
  // The least seal of the live writers, or else the greatest seal.
  Epoch sealed() const { return live_seals_.empty() ? greatest_ : live_seals_.begin()->first; }
  const std::optional<Epoch>& complete() const { return complete_; }
  // Rises whenever a writer turns up that `sealed` did not wait for.
  std::uint64_t arrivals() const { return arrivals_; }

  // Appends the writers that have changed after `sequence`. Linear in the result.
  void AddNews(const std::string& dc, std::uint64_t sequence,
               std::vector<HeardSealLine>* lines) const;
  // Appends the live writers, and those heard since Context::listed_from, by number. Linear.
  void AddStatus(const std::string& dc, const Context& context,
                 std::vector<WriterStatus>* writers) const;

  // Appends the writers that were given up and have not sealed seconds of `range` since. Such a
  // writer is missing for `seconds` after its last sign. Linear in the writers that are given up,
  // and in all writers while one that has returned is behind the watermark.
  void AddGivenUp(const std::string& dc, const EpochRange& range, std::uint64_t seconds,
                  const Context& context, std::vector<MissingWriter>* writers) const;
  // Appends the live writers that have not sealed seconds of `range` before `overdue`. Returns the
  // first second that still waits: a writer that has become live since `overdue` may catch up.
  // Linear if the slowest writer is before `overdue`.
  Epoch AddOverdue(const std::string& dc, const EpochRange& range, Epoch overdue,
                   std::vector<MissingWriter>* writers) const;

 private:
  struct Heard {
    Epoch sealed;
    std::uint64_t at = 0;
    std::uint64_t stamp = 0;
    bool has_left = false;
    std::uint32_t sealer = 0;  // as in SealBefore
    EpochRange silence = {};   // its last one of kQuietSeconds or more that has ended

    void HandleSign(std::uint64_t heard_at);
    void Merge(const Heard& other);
  };
  struct Writer {
    Heard heard;
    std::string name;
    std::unique_ptr<WriterOrigin> origin;
    std::uint32_t process = 0;  // of its last seal
    std::uint32_t clashes = 0;  // seconds in which a second process has repeated a seal, lately
    std::uint64_t clash_at = 0;
    std::uint64_t shared_at = 0;
    std::uint64_t sequence = 0;    // its key in `changes_`
    std::optional<Epoch> counted;  // its key in `live_seals_`
    std::uint64_t live_since = 0;

    std::string NameOr(std::uint64_t number) const {
      return name.empty() ? std::to_string(number) : name;
    }
  };

  static void NoteProcess(const HeardSealLine& line, Writer* writer);
  const Writer* Find(std::uint64_t number) const;
  // With what the writer has said for all its buckets.
  static Heard Join(std::uint64_t number, const Writer& writer, const Context& context);
  bool FellSilentWithAll(std::uint64_t at) const;
  bool HasJustReturned(std::uint64_t number, const Writer& writer, const Context& context) const;
  bool IsRecent(const Heard& heard, const Context& context) const;
  void Update(std::uint64_t number, Writer* writer, const Context& context);
  void Count(std::uint64_t number, Writer* writer, const Context& context);
  void Uncount(Writer* writer);
  void Publish(std::uint64_t number, Writer* writer, const Context& context);
  void Erase(std::uint64_t number);
  void Trim(bool is_of_all, const Context& context);
  void Fold(const Context& context);

  std::map<std::uint64_t, Writer> writers_;         // by number
  std::map<std::uint64_t, std::uint64_t> changes_;  // the numbers, by their last change
  std::map<Epoch, std::size_t> live_seals_;         // how many live writers have each
  std::set<std::uint64_t> given_up_;                // their numbers
  Epoch greatest_;
  std::optional<Epoch> complete_;  // said by a list
  std::uint64_t arrivals_ = 0;
  std::uint64_t newest_sign_ = 0;
  std::uint64_t quiet_since_ = 0;  // the last sign before the latest silence of all; 0: none
  bool was_cut_off_ = false;       // a writer has just returned from that silence
  std::size_t trim_at_ = 0;        // at this size
};

}  // namespace carillon
