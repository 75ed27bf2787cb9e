#include "server/feed/view_upkeep.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

constexpr std::uint64_t kPatience = 5;    // seconds after a piece, for what is on its way
constexpr std::uint64_t kRetryAfter = 5;  // seconds
constexpr std::uint64_t kRests = 9;       // times as long as a look took
// Seconds. A look also takes long when it waits for a member, or when this node is paused.
constexpr std::uint64_t kLongestRest = 30;

// Another try soon can do better: a member was away, or events were deleted meanwhile.
bool IsWorthRetrying(const Status& status) {
  return status.code() != StatusCode::kInvalidArgument &&
         status.code() != StatusCode::kResourceExhausted && status.code() != StatusCode::kDataLoss;
}

// Where its first piece of so many seconds begins.
std::uint64_t FirstOf(const MaintainedView& view, std::uint64_t seconds) {
  return (view.first + seconds - 1) / seconds * seconds;
}

}  // namespace

void ViewUpkeep::SetViews(const std::vector<MaintainedView>& views) {
  std::map<std::string, MaintainedView> before = std::exchange(views_, {});
  bool has_same_pieces = before.size() == views.size();
  for (const MaintainedView& view : views) {
    const auto old = before.find(view.name);
    has_same_pieces = has_same_pieces && old != before.end() &&
                      FirstOf(old->second, ViewPiece::kHour) == FirstOf(view, ViewPiece::kHour);
    views_[view.name] = view;
  }
  if (has_same_pieces) return;
  next_round_ = 0;
  const auto is_gone = [this](const Piece& piece) {
    const MaintainedView* const view = Find(piece.view);
    return view == nullptr || piece.piece.start < view->first;
  };
  std::erase_if(turns_, [&](const auto& one) { return is_gone(one.first); });
  std::erase_if(changed_, is_gone);
}

const MaintainedView* ViewUpkeep::Find(const std::string& view) const {
  const auto found = views_.find(view);
  return found == views_.end() ? nullptr : &found->second;
}

std::vector<ViewUpkeep::Piece> ViewUpkeep::PiecesOf(const HourName& changed) const {
  std::vector<Piece> pieces;
  const std::uint64_t start = changed.hour * ViewPiece::kHour;
  for (const auto& [name, view] : views_) {
    const bool is_kept_hour = name == changed.bucket;
    if (view.bucket != changed.bucket && !is_kept_hour) continue;
    pieces.push_back({name, {.start = start}});
    if (!is_kept_hour) continue;
    const std::uint64_t day = start / ViewPiece::kDay * ViewPiece::kDay;
    pieces.push_back({name, {.start = day, .seconds = ViewPiece::kDay}});
  }
  std::erase_if(pieces,
                [this](const Piece& piece) { return piece.piece.start < Find(piece.view)->first; });
  return pieces;
}

void ViewUpkeep::HandleChange(const HourName& changed) {
  if (mutations_.changes_unheard) return;
  for (Piece& piece : PiecesOf(changed)) changed_.insert(std::move(piece));
}

void ViewUpkeep::HandleNewHomes() {
  next_round_ = 0;
  for (auto& [piece, turn] : turns_) {
    if (!turn.ours) turn.again = 0;
  }
}

bool ViewUpkeep::IsOver(const Piece& piece, std::uint64_t now) const {
  return piece.piece.end() + kPatience <= now;
}

std::optional<ViewUpkeep::Piece> ViewUpkeep::Next(std::uint64_t now, const IsOurs& is_ours) {
  for (auto one = changed_.begin(); one != changed_.end();) {
    if (turns_[*one].rests_until > now) {
      ++one;
      continue;
    }
    Piece piece = *one;
    one = changed_.erase(one);
    // What is not over has its first look when it is. What is somebody else's he was told of.
    if (IsOver(piece, now) && is_ours(piece)) return piece;
  }
  if (round_.empty() && next_round_ <= now) FillRound(now);
  while (!round_.empty()) {
    Piece piece = std::move(round_.back());
    round_.pop_back();
    const auto turn = turns_.find(piece);
    if (turn == turns_.end() || turn->second.again > now) continue;
    turn->second.ours = is_ours(piece);
    if (turn->second.ours) return piece;
    turn->second.again = now + LookAgainAfter(now - piece.piece.end());
    next_round_ = std::min(next_round_, turn->second.again);
  }
  return std::nullopt;
}

// The newest of all views last: they are asked for most.
void ViewUpkeep::FillRound(std::uint64_t now) {
  // When the hour ends that is not over.
  next_round_ =
      ((now - std::min(now, kPatience)) / ViewPiece::kHour + 1) * ViewPiece::kHour + kPatience;
  for (const auto& [name, view] : views_) {
    for (const std::uint64_t size : {ViewPiece::kHour, ViewPiece::kDay}) {
      std::uint64_t start = FirstOf(view, size);
      for (; start + size + kPatience <= now; start += size) {
        Piece piece{name, {.start = start, .seconds = size}};
        const std::uint64_t again = turns_[piece].again;
        if (again <= now) {
          round_.push_back(std::move(piece));
        } else {
          next_round_ = std::min(next_round_, again);
        }
      }
    }
  }
  std::sort(round_.begin(), round_.end(), [](const Piece& a, const Piece& b) {
    return std::pair(a.piece.end(), a) < std::pair(b.piece.end(), b);
  });
}

void ViewUpkeep::HandleLooked(const Piece& piece, const Status& status, std::uint64_t now,
                              std::uint64_t took) {
  if (Find(piece.view) == nullptr) return;
  Turn& turn = turns_[piece];
  turn.ours = true;
  const bool again_soon = !status.ok() && IsWorthRetrying(status);
  const std::uint64_t age = now - std::min(now, piece.piece.end());
  turn.again = now + (again_soon ? kRetryAfter : LookAgainAfter(age));
  next_round_ = std::min(next_round_, turn.again);
  turn.rests_until = now + std::min(took * kRests, kLongestRest);
}

}  // namespace carillon
