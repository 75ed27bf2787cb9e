// Random histories of a writer, logrotate, and the agent, against a ledger of the lines. The steps
// of the first two, and kills, also fall between any two calls of a poll.
#include <gtest/gtest.h>

#include <deque>
#include <set>

#include "base/random.h"
#include "tests/effort.h"
#include "tests/unit/collector/tail/polled_tailer.h"

namespace carillon {
namespace {

constexpr char kLog[] = "app.log";

// What a seed holds constant.
struct Habits {
  explicit Habits(Random* random)
      : matches_rotated(!random->OneIn(5)),
        has_births(!random->OneIn(3)),
        shifts(random->OneIn(2)),
        compresses(random->OneIn(2)),
        mixes(random->OneIn(3)),
        banner(random->OneIn(4) ? 10 + random->Below(400) : 0),
        calm(4U << random->Below(6)) {}

  bool matches_rotated;  // the pattern is app.log*, not app.log
  bool has_births;
  bool shifts;  // app.log.1 becomes app.log.2; else each rotated file keeps its name
  bool compresses;
  bool mixes;          // copytruncate with other kinds of rotation
  std::size_t banner;  // bytes of a first line that all files have
  std::uint64_t calm;  // one in so many calls of a poll is interrupted
};

class History {
 public:
  explicit History(std::uint64_t seed)
      : random_(seed),
        habits_(&random_),
        agent_(habits_.matches_rotated ? "app.log*" : kLog, habits_.has_births) {
    agent_.Append(kLog, "");
    Tell(fmt::format("matches_rotated {}, has_births {}, shifts {}, mixes {}, banner {}",
                     habits_.matches_rotated, habits_.has_births, habits_.shifts, habits_.mixes,
                     habits_.banner));
  }

  void Run(int steps) {
    for (int i = 0; i < steps; ++i) random_.OneIn(4) ? Poll() : Step();
    while (!rotation_.empty()) Rotate();
    FinishLine();
    agent_.Drain();
  }

  // The lines that are not stored as often as they should be, and how it came to that.
  std::string Wrong() const {
    std::string wrong;
    for (const std::string& line : lines_) {
      const int times = TimesOf(line);
      if (times == 1 || (times == 0 && destroyed_.contains(line))) continue;
      wrong += fmt::format("{} {} times, ", line.substr(0, line.find(':')), times);
    }
    for (const auto& stored : agent_.stored()) {
      const std::string& text = stored.first;
      // A copy may end within a line. That part stands for the line, unless the line is stored.
      const auto is_its_rest = [&](const std::string& line) {
        return line.starts_with(text) && TimesOf(line) == 0;
      };
      if (text.starts_with('#') || lines_.contains(text)) continue;
      if (std::ranges::count_if(destroyed_, is_its_rest) < stored.second)
        wrong += "'" + text + "', ";
    }
    return wrong.empty() ? wrong : wrong + "\n" + story_;
  }

  int interruptions() const { return interruptions_; }

 private:
  int TimesOf(const std::string& line) const {
    const auto found = agent_.stored().find(line);
    return found == agent_.stored().end() ? 0 : found->second;
  }
  void Tell(std::string_view what) { story_ += fmt::format("{}\n", what); }

  // The agent takes a line without an end for whole after kUnendedLineWait. So neither the writer
  // nor a copy pauses that long within a line.
  void EndLinesBefore(Duration pause) {
    paused_ += pause;
    if (paused_ < FileTailer::kUnendedLineWait) return;
    paused_ = pause < FileTailer::kUnendedLineWait ? pause : Duration::zero();
    Tell("end the line");
    FinishLine();
    while (is_copying_) Rotate();
  }

  void Poll() {
    if (needs_calm_ && rotation_.empty()) {
      Tell("catch up");
      agent_.SetSpoolFull(false);
      EndLinesBefore(3 * TailFiles::kHoldBack);
      for (int i = 0; i < 3; ++i) agent_.Poll(TailFiles::kHoldBack);
      needs_calm_ = false;
    }
    Duration later = FileTailer::kPollEvery;
    if (random_.OneIn(6)) later += std::chrono::seconds(random_.OneIn(4) ? 61 : random_.Below(9));
    EndLinesBefore(later);
    Tell(fmt::format("poll after {} ms {{", later / std::chrono::milliseconds(1)));
    int calls = 0;
    agent_.Poll(later, [&] {
      ++calls;
      if (!random_.OneIn(habits_.calm) || ++interruptions_ > kMaxInterruptions) return;
      Tell(fmt::format("at call {}:", calls));
      for (std::uint64_t steps = 1 + random_.Below(random_.OneIn(4) ? 20 : 3); steps > 0; --steps) {
        Step();
      }
    });
    Tell(fmt::format("}} {} lines are stored{}", agent_.stored().size(), agent_.Positions()));
  }

  void Step() {
    const std::uint64_t choice = random_.Below(100);
    if (choice < 35) {
      Write();
    } else if (choice < 90) {
      Rotate();
    } else if (choice < 95) {
      Tell("kill");
      agent_.Kill();
    } else if (choice < 97) {
      Tell("trim the intake");
      agent_.TrimIntake();
    } else {
      const bool full = random_.OneIn(3);
      Tell(full ? "the spool is full" : "the spool has room");
      agent_.SetSpoolFull(full);
    }
  }

  void Write() {
    std::string text = std::exchange(unwritten_, "");
    if (habits_.banner > 0 && agent_.BytesOf(kLog).empty()) {
      text = std::string(habits_.banner, '#') + "\n";
    }
    std::string line;
    for (std::uint64_t count = 1 + random_.Below(3); count > 0; --count) {
      line = fmt::format("line {}:{}", lines_.size() + 1, std::string(25 + random_.Below(90), 'x'));
      line += fmt::format("{};", lines_.size() + 1);
      lines_.insert(line);
      text += line + "\n";
    }
    const std::size_t later = random_.OneIn(3) ? 1 + random_.Below(line.size()) : 0;
    unwritten_ = text.substr(text.size() - later);
    agent_.Append(kLog, text.substr(0, text.size() - later));
    Tell(fmt::format("write up to line {}, byte {}", lines_.size(), agent_.BytesOf(kLog).size()));
  }
  void FinishLine() { agent_.Append(kLog, std::exchange(unwritten_, "")); }

  static std::vector<std::string> WholeLines(std::string_view bytes) {
    std::vector<std::string> lines;
    for (std::size_t end = 0; (end = bytes.find('\n')) != std::string_view::npos;) {
      if (!bytes.starts_with('#')) lines.emplace_back(bytes.substr(0, end));
      bytes.remove_prefix(end + 1);
    }
    return lines;
  }
  // Where no pattern matches, the agent finds only files that it has begun to read.
  bool IsBegun(const std::string& name) const {
    const std::vector<std::string> lines = WholeLines(agent_.BytesOf(name));
    return !lines.empty() && TimesOf(lines.front()) > 0;
  }

  void Rotate() {
    if (rotation_.empty()) PlanRotation();
    if (rotation_.empty()) return;
    const std::function<void()> step = std::move(rotation_.front());
    rotation_.pop_front();
    step();
  }
  void Then(const std::string& what, const std::function<void()>& step) {
    rotation_.emplace_back([this, what, step] {
      Tell(what);
      step();
    });
  }

  void PlanRotation() {
    if (needs_calm_ || agent_.BytesOf(kLog).empty()) return;
    if (!habits_.matches_rotated && !IsBegun(kLog)) return;
    enum Kind { kCopyTruncate, kRename, kCopy, kReplace };
    const bool may_stay = habits_.matches_rotated && IsBegun(kLog) && !has_copy_;
    const std::uint64_t kind = habits_.mixes ? random_.Below(may_stay ? 4 : 2) : 0;
    needs_calm_ = kind == kCopy || kind == kReplace;
    has_copy_ = kind == kCopy;
    if (kind == kReplace) return Then("replace by a copy", [this] { Replace(); });
    const auto name = [](int number) { return fmt::format("{}.{}", kLog, number); };
    ++rotations_;
    for (int old = rotations_ - 1; habits_.shifts && old > 0; --old) {
      const std::string end = agent_.Exists(name(old)) ? "" : ".gz";
      const std::string from = name(old) + end;
      const std::string to = name(old + 1) + end;
      Then("rename " + from, [this, from, to] { agent_.Rename(from, to); });
    }
    const std::string to = name(habits_.shifts ? 1 : rotations_);
    if (kind == kRename) {
      Then("rename to " + to, [this, to] { RenameLog(to); });
    } else {
      Then("create " + to, [this, to] { agent_.Append(to, ""); });
      rotation_.emplace_back([this, to] { CopyPart(to); });
      if (kind != kCopy) Then("truncate", [this, to] { Truncate(to); });
    }
    if (habits_.compresses) rotation_.emplace_back([this, to] { PlanCompression(to); });
  }

  // As logrotate and cp do, it goes on until it meets the end of the file.
  void CopyPart(const std::string& to) {
    const std::size_t part = random_.OneIn(2) ? std::string::npos : 1 + random_.Below(300);
    agent_.Append(to, agent_.BytesOf(kLog).substr(agent_.BytesOf(to).size(), part));
    Tell(fmt::format("copied {} of {}", agent_.BytesOf(to).size(), agent_.BytesOf(kLog).size()));
    is_copying_ = agent_.BytesOf(to) != agent_.BytesOf(kLog);
    if (is_copying_) rotation_.emplace_front([this, to] { CopyPart(to); });
  }

  void Truncate(const std::string& copy) {
    FinishLine();
    const std::vector<std::string> lines = WholeLines(agent_.BytesOf(kLog));
    destroyed_.insert(lines.begin() + std::ssize(WholeLines(agent_.BytesOf(copy))), lines.end());
    agent_.Truncate(kLog);
  }

  void RenameLog(const std::string& to) {
    FinishLine();
    agent_.Rename(kLog, to);
    agent_.Append(kLog, "");
  }

  // An editor, rsync, sed -i: another inode has the same lines.
  void Replace() {
    agent_.Copy(kLog, "new");
    agent_.Rename("new", kLog);
  }

  void PlanCompression(const std::string& name) {
    if (!IsBegun(name)) return;
    const std::string packed = PolledTailer::Gzip(agent_.BytesOf(name));
    const std::size_t part = random_.Below(packed.size());
    for (const std::string& bytes : {packed.substr(0, part), packed.substr(part)}) {
      Then("compress " + name, [this, name, bytes] { agent_.Append(name + ".gz", bytes); });
    }
    Then("remove " + name, [this, name] { agent_.Remove(name); });
  }

  static constexpr int kMaxInterruptions = 40;

  Random random_;
  const Habits habits_;
  PolledTailer agent_;
  std::set<std::string> lines_;
  std::set<std::string> destroyed_;  // written between a copy and the truncation
  std::string unwritten_;            // the rest of the last line
  std::deque<std::function<void()>> rotation_;
  // The log stays beside a copy of it. The agent must see that before the next rotation, or it may
  // go on in the shorter of two copies.
  bool needs_calm_ = false;
  bool has_copy_ = false;  // then it is not replaced: the agent could not tell which is the log
  bool is_copying_ = false;
  Duration paused_ = {};  // at least as long as any line has been without its end
  int rotations_ = 0;
  int interruptions_ = 0;
  std::string story_;
};

TEST(TailHistoryTest, EachLineIsStoredOnceWhateverBecomesOfItsFile) {
  const std::uint64_t seeds = Scaled(300);
  int interruptions = 0;
  int failures = 0;
  for (std::uint64_t seed = 1; seed <= seeds && failures < 10; ++seed) {
    History history(seed);
    history.Run(20 + static_cast<int>(seed % 60));
    const std::string wrong = history.Wrong();
    EXPECT_TRUE(wrong.empty()) << "seed " << seed << ": " << wrong;
    failures += wrong.empty() ? 0 : 1;
    interruptions += history.interruptions();
  }
  EXPECT_GT(interruptions, 0);
}

}  // namespace
}  // namespace carillon
