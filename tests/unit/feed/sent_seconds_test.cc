#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include <gmock/gmock.h>

#include "base/model/event_origin.h"
#include "base/random.h"
#include "feed/change_cursor.h"
#include "feed/tail.h"

namespace carillon {
namespace {

// A bucket with a change log, and a reader that keeps only what whole seconds and cursors tell it.
class WholeSecondsReader {
 public:
  static constexpr std::uint64_t kStart = 1'700'000'000;
  using Seconds = std::map<Epoch, std::multiset<ChunkKey>>;

  explicit WholeSecondsReader(std::uint64_t seed) : random_(seed) { Connect(); }

  // Lets a second pass, in which anything may happen. Only the last ten minutes survive a gap.
  void Play(bool has_gaps) {
    const std::uint64_t age = Now().value() - kStart;
    for (std::uint64_t left = random_.Below(3); left > 0; --left) {
      Add(Epoch(sealed_ + 1 + random_.Below(Now().value() - sealed_)));
    }
    if (random_.Below(4) == 0) Add(Epoch(kStart + random_.Below(age + 1)));
    if (random_.Below(10) == 0 && !stored_.empty()) {
      Delete(*std::next(stored_.begin(), static_cast<int>(random_.Below(stored_.size()))));
    }
    if (random_.Below(3) > 0) sealed_ = Now().value() - 1;
    if (has_gaps && random_.Below(40) == 0) {
      ++boot_;
      log_.clear();
    }
    Run(/*has_faults=*/true);
  }
  void Settle() {
    sealed_ = Now().value() + 1;
    for (int second = 0; second < 20; ++second) Run(/*has_faults=*/false);
  }

  Seconds Stored() const {
    Seconds seconds;
    for (const ChunkKey& key : stored_) seconds[key.epoch].insert(key);
    return seconds;
  }
  Seconds Got() {
    std::erase_if(got_, [](const auto& one) { return one.second.empty(); });
    return got_;
  }

 private:
  static MarkOptions Options() { return {.waits_for_complete = true, .replaces = true}; }
  Epoch Now() const {
    return Epoch(kStart + static_cast<std::uint64_t>((now_ - Instant()) / std::chrono::seconds(1)));
  }

  void Connect() {
    if (cursor_.empty()) {
      tail_.emplace(Epoch(kStart), Now(), TailLimits(), Options());
    } else {
      tail_.emplace(*ParseTailPosition(cursor_), TailLimits(), Options());
    }
  }

  // A slow replica names the chunk once more.
  void Add(Epoch epoch) {
    const ChunkKey key{epoch, "1", "cell0", "WEB", "", ++chunks_ << 31};
    stored_.insert(key);
    log_.push_back(key);
    if (random_.Below(2) == 0) slow_.push_back(key);
  }
  void Delete(ChunkKey key) {
    stored_.erase(key);
    removed_.insert(key);
    key.number = NextChunkNumber(key.number);
    if (random_.Below(2) == 0) stored_.insert(key);
    log_.push_back(key);
  }

  void Run(bool has_faults) {
    has_faults_ = has_faults;
    for (const Instant end = now_ + std::chrono::seconds(1); now_ < end;) {
      const Tail::Step step = tail_->Next(now_);
      if (step == Tail::Step::kWait) now_ = std::min(end, tail_->wake_at());
      if (step == Tail::Step::kPoll) Poll();
      if (step == Tail::Step::kList && !Send(List())) Connect();
    }
    log_.append_range(std::exchange(slow_, {}));
  }
  bool Fails(std::uint64_t one_in) { return has_faults_ && random_.Below(one_in) == 0; }

  void Poll() {
    const NodeId node(Uuid{{1}});
    const LogPosition since = (*ParseChangeCursor(tail_->cursor()))[node];
    BucketChanges changes{.cursor = EncodeChangeCursor({{node, {boot_, log_.size()}}}),
                          .has_gap = since.boot != boot_};
    const std::size_t first = since.boot == 0 ? log_.size() : changes.has_gap ? 0 : since.sequence;
    for (const ChunkKey& key : std::span(log_).subspan(first)) {
      changes.changed.Add(EpochsFrom(key.epoch.value(), key.epoch.value() + 1));
      changes.added[key.epoch].insert(ChunkKeyHash(key));
    }
    tail_->HandleChanges(changes, now_, Now());
  }

  std::vector<ChunkInfo> List() {
    now_ += std::chrono::milliseconds(1);
    const EpochRange range = tail_->NextRange();
    const bool is_partial = Fails(30);
    std::map<Epoch, Second> by_epoch;
    std::vector<ChunkKey> removed;
    for (const std::set<ChunkKey>* keys : {&stored_, &removed_}) {
      for (auto key = keys->lower_bound({.epoch = range.first});
           key != keys->end() && key->epoch < range.limit; ++key) {
        if (is_partial && random_.Below(2) == 0) continue;
        Second& second = by_epoch.try_emplace(key->epoch, key->epoch, "1").first->second;
        second.revision += ChunkKeyHash(*key) + (keys == &removed_ ? 1 : 0);
        if (keys == &removed_) removed.push_back(*key);
        if (keys == &stored_) second.chunks.push_back({.key = *key});
      }
    }
    const std::vector<Second> seconds(std::from_range, std::views::values(by_epoch));
    const std::vector<std::pair<std::string, Epoch>> watermarks = {{"1", Epoch(sealed_)}};
    return tail_->HandlePage({.seconds = seconds,
                              .removed = removed,
                              .next_from = {},
                              .partial = is_partial,
                              .watermarks = watermarks,
                              .answered_at = now_});
  }

  // As CompleteStream does. False: the connection has broken.
  bool Send(const std::vector<ChunkInfo>& chunks) {
    const std::set<Epoch> replaced = tail_->TakeReplaced();
    std::map<Epoch, std::vector<ChunkInfo>> parts;
    for (const Epoch epoch : replaced) parts[epoch];
    for (const ChunkInfo& chunk : chunks) parts[chunk.key.epoch].push_back(chunk);
    bool drops_new = false;
    for (const auto& [epoch, part] : parts) {
      const bool is_new = epoch >= tail_->unmarked();
      if (drops_new || (!part.empty() && Fails(20))) {
        tail_->HandleDropped(epoch, part);
        drops_new = is_new;
        continue;
      }
      while (is_new && tail_->TakeMark(Epoch(epoch.value() + 1))) continue;
      tail_->HandleSent(epoch, /*is_partial=*/false);
      if (Fails(30)) return false;
      if (is_new || replaced.contains(epoch)) got_[epoch].clear();
      for (const ChunkInfo& chunk : part) got_[epoch].insert(chunk.key);
      cursor_ = EncodeTailPosition(*tail_->Position());
    }
    while (tail_->TakeMark(std::nullopt)) cursor_ = EncodeTailPosition(*tail_->Position());
    return !Fails(100);
  }

  Random random_;
  Instant now_;
  bool has_faults_ = false;
  std::uint64_t chunks_ = 0;
  std::uint64_t sealed_ = kStart - 1;
  std::set<ChunkKey> stored_;
  std::set<ChunkKey> removed_;
  std::uint64_t boot_ = 1;
  std::vector<ChunkKey> log_;
  std::vector<ChunkKey> slow_;
  std::optional<Tail> tail_;
  std::string cursor_;
  Seconds got_;
};

TEST(SentSecondsTest, AReaderWithoutAMemoryOfKeysEndsWithWhatIsStored) {
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    SCOPED_TRACE(seed);
    const bool has_gaps = seed % 3 > 0;
    WholeSecondsReader reader(seed);
    for (int second = 0; second < (has_gaps ? 200 : 900); ++second) reader.Play(has_gaps);
    reader.Settle();
    ASSERT_TRUE(reader.Got() == reader.Stored());
  }
}

TEST(TailPositionTest, ReadsOnlyWhatItWrote) {
  const TailPosition position{.first = Epoch(100), .sent = {{{Epoch(98), 7}, {Epoch(99), 8}}}};
  EXPECT_EQ(ParseTailPosition(EncodeTailPosition(position))->sent, position.sent);
  for (const char* text : {"", "9.9.9", "9.9.9..", "9.9.9..1", "9.9.9..1.0.5", "9.9.9..1.10.5",
                           "9.9.9..0.1.1", "9.9.9..1.1.4294967296", "8.9.9."}) {
    EXPECT_FALSE(ParseTailPosition(text).ok()) << text;
  }
}

}  // namespace
}  // namespace carillon
