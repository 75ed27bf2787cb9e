#include "server/feed/view_refresh.h"

#include "base/hash.h"

namespace carillon {
namespace {

// Numbers that are taken by what others began to store and did not commit.
constexpr int kMaxRefusals = 20;

}  // namespace

ViewRefresh::ViewRefresh(MaintainedView view, const ViewPiece& piece,
                         const ViewMutations& mutations)
    : view_(std::move(view)),
      piece_(piece),
      mutations_(mutations),
      of_sql_(Hash64(view_.sql)),
      kept_(of_sql_) {}

ViewRefresh::Step ViewRefresh::Start() const {
  return ListFrom(piece_.range().first);
}

ViewRefresh::Step ViewRefresh::ListFrom(Epoch first) const {
  return List{.bucket = knows_kept_ ? view_.bucket : view_.name,
              .range = {.first = first, .limit = piece_.range().limit}};
}

ViewRefresh::Step ViewRefresh::HandleListed(const StatusOr<SecondsAnswer>& page) {
  if (!page.ok()) return page.status();
  for (const Second& second : page->seconds) {
    if (knows_kept_) {
      listed_.Add(second);
    } else {
      kept_.Add(second);
      NoteForeign(second);
    }
  }
  if (page->next_from && *page->next_from < piece_.range().limit) return ListFrom(*page->next_from);
  if (!knows_kept_) return HandleKept();
  if (IsRight(of_sql_ ^ listed_.digest) || HasOutlivedEvents()) return OkStatus();
  return Make{.range = piece_.range()};
}

void ViewRefresh::NoteForeign(const Second& second) {
  const ChunkKey ours = KeyOf(piece_, 0, 0);
  for (const ChunkInfo& chunk : second.chunks) {
    const bool is_here = chunk.key.epoch == ours.epoch && chunk.key.type == ours.type;
    if (is_here && kept_.IsForeign(chunk.key)) foreign_.push_back(chunk.key);
  }
}

ViewRefresh::Step ViewRefresh::HandleKept() {
  knows_kept_ = true;
  if (piece_.seconds == ViewPiece::kHour) return ListFrom(piece_.range().first);
  of_day_ = kept_.DigestOfHours(piece_);
  // An hour that is missing would look like an hour without events.
  if (!of_day_ || IsRight(*of_day_)) return OkStatus();
  return Merge{.kept = kept_.HoursOf(piece_)};
}

bool ViewRefresh::IsRight(std::uint64_t digest) const {
  const std::vector<ChunkInfo>& versions = kept_.Of(piece_);
  if (mutations_.keeps_what_is_there && !versions.empty()) return true;
  return versions.size() == 1 && foreign_.empty() && IsMadeFrom(versions[0].key, digest);
}

bool ViewRefresh::HasOutlivedEvents() const {
  const std::vector<ChunkInfo>& versions = kept_.Of(piece_);
  return !versions.empty() && listed_.LacksSomeOf(versions.back().key);
}

ViewRefresh::Step ViewRefresh::HandleMade(StatusOr<Made> made) {
  if (!made.ok()) return made.status();
  // What was committed since the list is in it, and what has expired since is not.
  listed_ = made->listed;
  if (HasOutlivedEvents()) return OkStatus();
  digest_ = of_day_ ? *of_day_ : of_sql_ ^ listed_.digest;
  partial_ = SharedBytes(std::move(made->partial));
  const std::vector<ChunkInfo>& before = kept_.Of(piece_);
  version_ = before.empty() ? 0 : VersionOf(before.back().key);
  return StoreNext();
}

ViewRefresh::Step ViewRefresh::StoreNext() {
  ++version_;
  Store store{
      .key = KeyOf(piece_, version_, digest_, of_sql_), .partial = partial_, .replaced = foreign_};
  store.key.cell = listed_.Cell();
  if (mutations_.replaces_nothing) return store;
  for (const ChunkInfo& old : kept_.Of(piece_)) store.replaced.push_back(old.key);
  return store;
}

ViewRefresh::Step ViewRefresh::HandleStored(const Status& status) {
  const bool is_taken = status.code() == StatusCode::kAlreadyExists;
  return is_taken && ++refusals_ < kMaxRefusals ? StoreNext() : Step(status);
}

}  // namespace carillon
