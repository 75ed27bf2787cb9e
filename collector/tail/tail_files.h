#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time/clock.h"
#include "collector/tail/tail_file_copies.h"
#include "collector/tail/tail_state.h"

namespace carillon {

// The file at `path` is to be read as `number`, if it still has `identity`.
struct OpenTailFile {
  std::uint64_t number = 0;
  std::string path;
  FileIdentity identity;
};

// Decides which files are followed, and where in them to go on, whatever happens to their names:
//
//   (seen) --new--> followed --no pattern matches it--> leaving --quiet--> finishing --> (none)
//             ^         \--other bytes where it was read--> missed (a rotation by copy)
//             \--its inode, or a copy of it, is found again--/  \--kForgetAfter--> (none)
//
//   (seen) --all of it is in another file--> at rest --it grows, or that file is missed--> (seen)
//
// A file is known by device, inode, time of birth, and first bytes; a copy of a missed one by its
// first bytes; and each by those before the offset. An empty one tells nothing yet, and is left
// alone. A file that begins like another one is compared with it (JudgeCopy). One that begins like
// a missed file, and is shorter than what was read of that, is held back for kHoldBack.
//
// Each line is read once if the caller keeps to three rules:
//
// 1. A copy is sampled before its original (MayBeOriginalOf), and Check has passed for all open
//    files after that. So the original is known with the content that was copied, unless it is
//    truncated and the copy is complete.
// 2. A file is read only up to a size that it had before the files of the last Look were listed.
//    So a copy that lacks bytes that are read was complete then, and is known as a copy.
// 3. The state is saved between a Look that changed it and the next read.
//
// Pure. One caller at a time. Memory: about 2 KB a file, at most kMaxTailFiles of them: more are
// not followed, and counted.
class TailFiles {
 public:
  static constexpr Duration kLeaveAfter = std::chrono::seconds(60);
  static constexpr Duration kForgetAfter = std::chrono::hours(1);
  static constexpr Duration kHoldBack = std::chrono::seconds(5);

  // `from_end`: tails whose files are read from their ends, as they were when first looked for.
  // Files of other tails than `tails` are forgotten.
  TailFiles(TailState state, std::set<std::string> tails, std::set<std::string> from_end);

  bool IsOpen(const FileIdentity& identity) const;
  // Files that are known and not there: beside their paths siblings are looked for.
  std::vector<const TailFile*> Missed() const;

  // Takes what all patterns match now, and then siblings of missed files. Asks `contents` only of
  // files that are not known and may be, or may be copies.
  void Look(Instant now, const std::vector<SeenFile>& seen, const TailContents& contents,
            std::vector<OpenTailFile>* opens);
  // The file could not be opened, or is another by now: it is missed.
  void HandleNotOpen(std::uint64_t number, Instant now);

  // Requires: the file is open, and `bytes` are what it has at ReadFrom(number), at least
  // kTailHeadBytes unless it ends before. False: the file is shorter than it was, or has other
  // bytes there: it was truncated. Then `number` is missed, and Look takes the file for a new one.
  std::uint64_t ReadFrom(std::uint64_t number) const;
  bool Check(std::uint64_t number, std::string_view bytes, Instant now);
  // What the file will be when `taken` bytes from its offset on are kept.
  // `bytes`: as given to Check.
  TailAdvance AfterReading(std::uint64_t number, std::string_view bytes, std::size_t taken,
                           bool in_cut_line) const;
  void Advance(const TailAdvance& advance, Instant now);
  // Nothing more will come: what is there is read, its last line need not end, and then it is
  // closed.
  bool IsFinishing(std::uint64_t number) const;
  // Whether a finishing file of this size has nothing left. A last line without an end that a
  // longer copy has, too, is read there.
  bool IsRead(std::uint64_t number, std::uint64_t size) const;
  void Close(std::uint64_t number);

  // nullptr: not known.
  const TailFile* Find(std::uint64_t number) const;
  const TailState& state() const { return state_; }
  // Whether files came, went, or changed their names since this was last asked.
  bool TakeChanged() { return std::exchange(changed_, false); }
  // What people should know of, in words, since this was last asked.
  std::vector<std::string> TakeNotes() { return std::exchange(notes_, {}); }
  std::uint64_t replaced() const { return replaced_; }    // truncated and written anew
  std::uint64_t forgotten() const { return forgotten_; }  // missed for too long
  std::uint64_t too_many() const { return too_many_; }    // not followed: above kMaxTailFiles
  std::uint64_t copies() const { return copies_; }  // not read: their lines are those of others

 private:
  enum class Phase { kFollowed, kLeaving, kFinishing, kMissed, kAtRest };
  struct Watch {
    Phase phase = Phase::kMissed;
    Instant since;      // of the phase; of kLeaving: also since it last grew; of kAtRest: last seen
    bool seen = false;  // by the Look under way
    std::set<std::string> left;      // names that it had before
    FileIdentity source;             // had these bytes first: what it has now is no copy of them
    std::uint64_t left_to_copy = 0;  // at this size its last line is read in a copy; 0: none
  };
  // What a file is to the known ones.
  struct Relation {
    CopyVerdict verdict = CopyVerdict::kAnother;
    std::uint64_t leader = 0;  // the file that the verdict is about
    Comparison compared;
  };

  TailFile* FindKnown(const FileIdentity& identity);
  enum class Likeness { kSame, kCopy };
  TailFile* FindMissed(const SeenFile& seen, Likeness likeness, const TailContents& contents);
  bool LookAtOpen(const SeenFile& seen);
  bool LookAtCopy(const SeenFile& seen);
  void NoteSeen(const SeenFile& seen, TailFile* file);
  bool WaitsForMissed(Instant now, const SeenFile& seen);
  std::vector<std::uint64_t> Leaders(const SeenFile& seen) const;
  Relation Relate(const SeenFile& seen, const TailContents& contents) const;
  bool MayBeAnotherLog(const TailFile& copy) const;
  bool Settle(Instant now, const SeenFile& seen, bool must_wait, const TailContents& contents,
              std::vector<OpenTailFile>* opens);
  void Follow(Instant now, const SeenFile& seen, TailFile* file, std::vector<OpenTailFile>* opens);
  void GoOnBehind(Instant now, const SeenFile& seen, const Relation& relation,
                  const TailContents& contents, std::vector<OpenTailFile>* opens);
  void Rest(Instant now, const SeenFile& seen, const TailFile& leader);
  TailFile* Add(const SeenFile& seen);
  void MarkReadCopies();
  bool HasCopy(const TailFile& file) const;
  void Age(Instant now);
  void Miss(std::uint64_t number, Instant now);
  void Lose(std::uint64_t number);
  void Forget(std::uint64_t number);
  bool MakeRoom();

  TailState state_;
  const std::set<std::string> tails_;
  const std::set<std::string> from_end_;
  std::map<std::uint64_t, Watch> watches_;       // of state_.files
  std::set<std::uint64_t> missed_;               // all that are missed
  std::map<FileIdentity, std::uint64_t> known_;  // all others
  std::map<FileIdentity, Instant> held_;         // held back since
  std::vector<std::string> notes_;
  bool changed_ = true;
  std::uint64_t replaced_ = 0;
  std::uint64_t forgotten_ = 0;
  std::uint64_t too_many_ = 0;
  std::uint64_t copies_ = 0;
};

}  // namespace carillon
