#include "server/local/follow_service.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "feed/change_cursor.h"
#include "server/shell/node_loop.h"

namespace carillon {
namespace {

constexpr Duration kListLifetime = std::chrono::seconds(1);
// If nobody has polled for so long, the shared polls begin anew.
constexpr Duration kMaxPollPause = std::chrono::seconds(2);

// Whether a reader at `own` misses nothing if it continues at `shared`.
bool HasPassed(const ChangeCursor& own, const ChangeCursor& shared) {
  return own.size() == shared.size() && std::ranges::all_of(shared, [&](const auto& one) {
           const auto found = own.find(one.first);
           return found != own.end() && found->second.boot == one.second.boot &&
                  found->second.sequence >= one.second.sequence;
         });
}

void AppendChanges(const BucketChanges& later, BucketChanges* all) {
  all->cursor = later.cursor;
  all->changed.Add(later.changed);
  for (const auto& [epoch, hashes] : later.added) all->added[epoch].insert_range(hashes);
  all->has_gap = all->has_gap || later.has_gap;
  all->silent_members = later.silent_members;
}

bool AsksTheSame(const ListSecondsInput& a, const ListSecondsInput& b) {
  return std::tie(a.range, a.filter.dc, a.handles_partial, a.wait_seconds) ==
         std::tie(b.range, b.filter.dc, b.handles_partial, b.wait_seconds);
}

}  // namespace

// Where a reader is. The mutex of its bucket guards it.
struct FollowService::Place {
  std::optional<std::uint64_t> next_poll;  // the number of the first shared poll that it lacks
  std::uint64_t heard_at = 0;              // the tick of the last answer that it has got
};

// The shared polls form a chain: each continues at the cursor of the one before. Ticks order the
// requests and the answers.
class FollowService::Bucket : public std::enable_shared_from_this<Bucket> {
 public:
  Bucket(std::string name, Ask ask, const Clock* clock)
      : name_(std::move(name)), ask_(std::move(ask)), clock_(clock) {}

  void Poll(const std::shared_ptr<Place>& place, const std::string& cursor,
            std::function<void(Changes)> done) {
    std::unique_lock lock(mutex_);
    const bool is_in_chain = place->next_poll >= first_poll_;
    if (is_in_chain && place->next_poll < end_of_polls()) {
      Changes changes = TakePolls(place.get());
      lock.unlock();
      return done(std::move(changes));
    }
    if (!is_in_chain && !cursor.empty()) return PollAlone(&lock, place, cursor, std::move(done));
    // A new reader begins with a poll that begins after it.
    const std::uint64_t wanted = end_of_polls() + (!is_in_chain && is_polling_ ? 1 : 0);
    waiting_.push_back({.place = place, .poll = wanted, .done = std::move(done)});
    if (!is_polling_) PollForAll(&lock);
  }

  void List(const std::shared_ptr<Place>& place, ListSecondsInput input,
            std::function<void(std::shared_ptr<const Page>)> done) {
    std::unique_lock lock(mutex_);
    const Instant oldest = clock_->Now() - kListLifetime;
    std::erase_if(lists_,
                  [&](const auto& one) { return one->page && one->page->answered_at < oldest; });
    const auto found = std::ranges::find_if(lists_, [&](const auto& one) {
      return one->asked_at > place->heard_at && AsksTheSame(one->input, input);
    });
    const bool is_new = found == lists_.end();
    const auto list = is_new ? std::make_shared<SharedList>(input, ++tick_) : *found;
    if (list->page != nullptr) {
      place->heard_at = list->answered_at;
      lock.unlock();
      return done(list->page);
    }
    list->waiting.emplace_back(place, std::move(done));
    if (!is_new) return;
    lists_.push_front(list);
    if (lists_.size() > kKeptLists) lists_.pop_back();
    lock.unlock();
    ask_(std::move(input), [self = shared_from_this(), list](Answer answer) {
      self->HandleList(list, std::move(answer));
    });
  }

 private:
  struct SharedPoll {
    Changes changes;
    std::uint64_t answered_at = 0;
  };
  struct WaitingForPoll {
    std::shared_ptr<Place> place;
    std::uint64_t poll = 0;
    std::function<void(Changes)> done;
  };
  struct SharedList {
    ListSecondsInput input;
    std::uint64_t asked_at = 0;
    std::uint64_t answered_at = 0;
    std::shared_ptr<const Page> page = {};  // null: it is under way
    std::vector<std::pair<std::shared_ptr<Place>, std::function<void(std::shared_ptr<const Page>)>>>
        waiting = {};
  };

  std::uint64_t end_of_polls() const { return first_poll_ + polls_.size(); }

  Changes ChangesOf(const Answer& answer) const {
    const auto* const all = std::get_if<ChangesAnswer>(&answer.value);
    return {.status = answer.status,
            .changes = all == nullptr ? BucketChanges() : ChangesOfBucket(*all, name_),
            .answered_at = clock_->Now()};
  }

  // Requires: there is a poll. A reader that is not in the chain gets only the newest cursor.
  Changes TakePolls(Place* place) const {
    const SharedPoll& last = polls_.back();
    Changes all{.status = {},
                .changes = {.cursor = last.changes.changes.cursor},
                .answered_at = last.changes.answered_at};
    for (std::uint64_t i = place->next_poll.value_or(end_of_polls()); i < end_of_polls(); ++i) {
      AppendChanges(polls_[i - first_poll_].changes.changes, &all.changes);
    }
    place->next_poll = end_of_polls();
    place->heard_at = std::max(place->heard_at, last.answered_at);
    return all;
  }

  void PollForAll(std::unique_lock<std::mutex>* lock) {
    is_polling_ = true;
    ListChangesInput input{.request = {}, .bucket = name_, .cursor = cursor_};
    lock->unlock();
    ask_(std::move(input),
         [self = shared_from_this()](const Answer& answer) { self->HandleSharedPoll(answer); });
  }

  void HandleSharedPoll(const Answer& answer) {
    const Changes changes = ChangesOf(answer);
    std::vector<std::pair<std::function<void(Changes)>, Changes>> ready;
    std::unique_lock lock(mutex_);
    is_polling_ = false;
    if (changes.status.ok()) {
      cursor_ = std::get<ChangesAnswer>(answer.value).cursor;
      polled_at_ = changes.answered_at;
      polls_.push_back({.changes = changes, .answered_at = ++tick_});
    }
    for (WaitingForPoll& one : std::exchange(waiting_, {})) {
      if (!changes.status.ok()) {
        ready.emplace_back(std::move(one.done), changes);
      } else if (one.poll < end_of_polls()) {
        ready.emplace_back(std::move(one.done), TakePolls(one.place.get()));
      } else {
        waiting_.push_back(std::move(one));
      }
    }
    for (; polls_.size() > kKeptPolls; ++first_poll_) polls_.pop_front();
    if (waiting_.empty()) {
      lock.unlock();
    } else {
      PollForAll(&lock);
    }
    for (auto& [done, result] : ready) done(std::move(result));
  }

  // The reader joins the chain where it stood before this poll, or begins a new chain.
  void PollAlone(std::unique_lock<std::mutex>* lock, const std::shared_ptr<Place>& place,
                 const std::string& cursor, std::function<void(Changes)> done) {
    auto handle = [self = shared_from_this(), place, done = std::move(done), then = cursor_,
                   next_then = end_of_polls()](const Answer& answer) {
      Changes changes = self->ChangesOf(answer);
      if (const auto* const own = std::get_if<ChangesAnswer>(&answer.value)) {
        const std::scoped_lock held(self->mutex_);
        place->heard_at = ++self->tick_;
        if (!self->is_polling_ && self->polled_at_ + kMaxPollPause < changes.answered_at) {
          place->next_poll = self->BeginChain(own->cursor, changes.answered_at);
        } else if (HasPassed(own->cursor, then)) {
          place->next_poll = next_then;
        }
      }
      done(std::move(changes));
    };
    lock->unlock();
    ask_(ListChangesInput{.request = {},
                          .bucket = name_,
                          .cursor = ParseChangeCursor(cursor).value_or(ChangeCursor())},
         std::move(handle));
  }

  // It skips a number, so that the readers of the old chain poll alone.
  std::uint64_t BeginChain(const ChangeCursor& cursor, Instant now) {
    first_poll_ = end_of_polls() + 1;
    polls_.clear();
    cursor_ = cursor;
    polled_at_ = now;
    return first_poll_;
  }

  void HandleList(const std::shared_ptr<SharedList>& list, Answer answer) {
    auto* const listed = std::get_if<SecondsAnswer>(&answer.value);
    const auto page = std::make_shared<const Page>(
        answer.status, listed == nullptr ? SecondsAnswer() : std::move(*listed), clock_->Now());
    std::unique_lock lock(mutex_);
    list->page = page;
    list->answered_at = ++tick_;
    // A full page is large, and of a reader that catches up.
    if (!page->status.ok() || page->list.next_from) std::erase(lists_, list);
    const auto waiting = std::exchange(list->waiting, {});
    for (const auto& [place, done] : waiting) place->heard_at = tick_;
    lock.unlock();
    for (const auto& [place, done] : waiting) done(page);
  }

  const std::string name_;
  const Ask ask_;
  const Clock* const clock_;
  std::mutex mutex_;  // guards what follows
  std::uint64_t tick_ = 0;
  std::deque<SharedPoll> polls_;
  std::uint64_t first_poll_ = 0;  // the number of the first of `polls_`
  ChangeCursor cursor_;           // after the last of them
  Instant polled_at_ = Instant::min();
  bool is_polling_ = false;
  std::vector<WaitingForPoll> waiting_;
  std::deque<std::shared_ptr<SharedList>> lists_;  // the newest first
};

void FollowService::Reader::Poll(const std::string& cursor, std::function<void(Changes)> done) {
  bucket_->Poll(place_, cursor, std::move(done));
}

void FollowService::Reader::List(ListSecondsInput input,
                                 std::function<void(std::shared_ptr<const Page>)> done) {
  bucket_->List(place_, std::move(input), std::move(done));
}

FollowService::Reader FollowService::Join(const std::string& bucket) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(buckets_, [](const auto& one) { return one.second.expired(); });
  Reader reader;
  reader.place_ = std::make_shared<Place>();
  reader.bucket_ = buckets_[bucket].lock();
  if (reader.bucket_ == nullptr) {
    buckets_[bucket] = reader.bucket_ = std::make_shared<Bucket>(bucket, ask_, clock_);
  }
  return reader;
}

FollowService::Ask AskOf(NodeLoop* node) {
  return [node](Input input, std::function<void(Answer)> done) {
    const RequestId id = node->NewRequest();
    if (auto* const poll = std::get_if<ListChangesInput>(&input)) poll->request = id;
    if (auto* const list = std::get_if<ListSecondsInput>(&input)) list->request = id;
    node->Ask(id, std::move(input), std::move(done));
  };
}

}  // namespace carillon
