// Random histories of a log directory, against a ledger of its lines: each is read once.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include <fmt/ranges.h>

#include "tests/unit/collector/tail/tail_directory.h"

namespace carillon {
namespace {

constexpr char kLog[] = "/app.log";

class History : public TailDirectory {
 public:
  explicit History(std::uint64_t seed) : random_(seed) { Write(kLog, ""); }

  void Run(int steps) {
    for (int i = 0; i < steps; ++i) Step();
    if (copying_) FinishCopy();
    for (int i = 0; i < 5; ++i) Poll(std::chrono::seconds(30));
  }

  // What was not read once, and how it came to that.
  std::string Wrong() const {
    std::string wrong;
    for (const auto& [line, times] : ledger_) {
      if (times != 1) wrong += fmt::format("{} {} times, ", line, times);
    }
    return wrong.empty() ? wrong
                         : wrong + "\n" + story_ + fmt::format("{}", fmt::join(notes_, "\n"));
  }

 private:
  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  void Tell(std::string_view what) { story_ += fmt::format("{}\n", what); }

  void Poll(Duration later) {
    Tell(fmt::format("poll after {} ms", later / std::chrono::milliseconds(1)));
    std::string read;
    Look(later);
    for (const std::string& line : Read()) {
      const std::string name = line.substr(0, line.find(' '));
      read += " " + name;
      ++ledger_[name];
    }
    Tell("  read" + read);
  }

  void Append() {
    std::string text;
    for (std::uint64_t i = 0; i <= Below(4); ++i) {
      ledger_.emplace(fmt::format("{}", ++lines_), 0);
      text += fmt::format("{} ", lines_);
      for (std::uint64_t size = 32 + Below(90); size > 0; --size)
        text += static_cast<char>('a' + Below(26));
      text += '\n';
    }
    Tell(fmt::format("append up to {}", lines_));
    Write(kLog, text);
  }

  void Shift() {
    for (int i = 9; i > 0; --i) {
      const std::string from = fmt::format("{}.{}", kLog, i);
      if (disk_.contains(from)) Rename(from, fmt::format("{}.{}", kLog, i + 1));
    }
  }

  // By name, as logrotate does it without copytruncate.
  void Rotate() {
    Tell("rotate by rename");
    Shift();
    Rename(kLog, std::string(kLog) + ".1");
    Write(kLog, "");
  }

  // Between two copies somebody looks.
  void StartCopy(bool truncates) {
    Poll(std::chrono::milliseconds(200));
    Tell(truncates ? "copytruncate begins" : "copy begins");
    Shift();
    copying_ = true;
    truncates_ = truncates;
    Write(std::string(kLog) + ".1", "");
  }
  void CopyMore() {
    const std::string& all = disk_.at(kLog)->bytes;
    std::string& copy = disk_.at(std::string(kLog) + ".1")->bytes;
    copy += all.substr(copy.size(), Below(200));
    Tell(fmt::format("copied {} of {}", copy.size(), all.size()));
  }
  // What is written between the end of the copy and the truncation must have been read by then.
  void FinishCopy() {
    copying_ = false;
    std::string& copy = disk_.at(std::string(kLog) + ".1")->bytes;
    copy = disk_.at(kLog)->bytes;
    Tell(fmt::format("copied {}", copy.size()));
    if (!truncates_) return;
    if (Below(3) == 0) Poll(std::chrono::milliseconds(200));
    const bool written = Below(3) == 0;
    if (written) {
      Append();
      Poll(std::chrono::milliseconds(200));
    }
    Tell("truncate");
    disk_.at(kLog)->bytes.clear();
    // A process that is killed right here cannot know that the copy is shorter than what it read.
    if (written) Poll(std::chrono::milliseconds(200));
  }

  // An editor, rsync, sed -i: another inode has the same lines and one more.
  void ReplaceByCopy() {
    const std::string all = disk_.at(kLog)->bytes;
    Tell("replace by a longer copy");
    disk_.erase(kLog);
    Write(kLog, all);
    Append();
  }

  void Step() {
    const std::uint64_t choice = Below(100);
    if (choice < 35) {
      Append();
    } else if (choice < 75) {
      Poll(std::chrono::milliseconds(200 + Below(3) * Below(9'000)));
    } else if (choice < 85) {
      Tell("restart");
      Restart();
    } else if (copying_) {
      choice < 95 ? CopyMore() : FinishCopy();
    } else if (choice < 90) {
      Rotate();
    } else if (choice < 95) {
      StartCopy(Below(4) > 0);
    } else if (choice < 98 && !disk_.at(kLog)->bytes.empty()) {
      ReplaceByCopy();
    }
  }

  std::mt19937_64 random_;
  std::map<std::string, int> ledger_;
  std::uint64_t lines_ = 0;
  bool copying_ = false;
  bool truncates_ = false;
  std::string story_;
};

TEST(TailHistoryTest, EachLineIsReadOnceWhateverBecomesOfItsFile) {
  for (std::uint64_t seed = 1; seed <= 3'000; ++seed) {
    History history(seed);
    history.Run(60);
    const std::string wrong = history.Wrong();
    ASSERT_TRUE(wrong.empty()) << "seed " << seed << ": " << wrong;
  }
}

}  // namespace
}  // namespace carillon
