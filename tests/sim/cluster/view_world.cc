#include "tests/sim/cluster/view_world.h"

#include <algorithm>

#include "base/check.h"
#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/hash.h"
#include "server/node/node_view.h"
#include "tests/sim/cluster/cluster_history.h"

namespace carillon {
namespace {

constexpr char kSql[] =
    "SELECT date_bin('10 min', time) AS t, page, count(*) AS n, sum(ms) AS ms "
    "FROM removals GROUP BY t, page";

}  // namespace

ViewWorld::ViewWorld(ClusterShared* shared, const Nodes* nodes)
    : shared_(shared),
      nodes_(nodes),
      view_({.name = kSimBucketOfView,
             .sql = kSql,
             .bucket = kSimBucketOfRemovals,
             .first = kFirst}) {
  auto query = sql::ParseSql(kSql, {});
  CHECK(query.ok());
  query_ = *std::move(query);
}

std::uint64_t ViewWorld::Now() const {
  return static_cast<std::uint64_t>(MachineClock::kWallBegin.count()) +
         shared_->events.now() / kSecond;
}

void ViewWorld::Start() {
  if (!shared_->settings.views) return;
  constexpr std::size_t kMostNodes = 16;
  keepers_.resize(kMostNodes);
  for (std::size_t number = 0; number < kMostNodes; ++number) ScheduleTurn(number);
}

void ViewWorld::ScheduleTurn(std::size_t number) {
  shared_->events.After(kSecond / 2 + shared_->random.Below(kSecond), [this, number] {
    if (stopped_) return;
    if (number < nodes_->size() && (*nodes_)[number]->is_serving()) {
      TakeTurn((*nodes_)[number].get());
    }
    ScheduleTurn(number);
  });
}

void ViewWorld::TakeTurn(ClusterNode* node) {
  SharedKeeper& keeper = keepers_[node->number()];
  if (keeper == nullptr || keeper->incarnation != node->incarnation()) {
    keeper = std::make_shared<Keeper>(shared_->mutations.views);
    keeper->incarnation = node->incarnation();
    keeper->upkeep.SetViews({view_});
  }
  if (node->node().state().FindMember(node->id()) == nullptr) return;
  ChunkOwners places(ViewOf(node->node(), node->machine()->clock.Now(), 0), node->id());
  if (keeper->places && !places.IsSameAs(*keeper->places)) keeper->upkeep.HandleNewHomes();
  keeper->places = std::move(places);
  HearChanges(node, keeper.get());
  GoOn(node, keeper);
}

// Word of changes goes the way of any other between nodes, and gets lost as these do.
void ViewWorld::HearChanges(ClusterNode* node, Keeper* keeper) {
  for (const HourName& hour : node->changed_hours()->Take()) {
    for (const ViewUpkeep::Piece& piece : keeper->upkeep.PiecesOf(hour)) {
      const std::size_t owner = keeper->places->Of(piece.view, KeyOf(piece.piece, 0, 0));
      if (owner == ChunkOwners::kNobody) continue;
      const NodeId& id = keeper->places->MemberOf(owner).node;
      const auto to = std::find_if(nodes_->begin(), nodes_->end(),
                                   [&](const auto& one) { return one->id() == id; });
      const std::size_t number = (*to)->number();
      const auto delay = number == node->number()
                             ? std::optional<std::uint64_t>(0)
                             : shared_->network.Delay(node->number(), number, false);
      if (!delay) continue;
      shared_->events.After(*delay, [this, number, hour] {
        if (keepers_[number] != nullptr) keepers_[number]->upkeep.HandleChange(hour);
      });
    }
  }
}

void ViewWorld::GoOn(ClusterNode* node, const SharedKeeper& keeper) {
  if (keeper->piece || stopped_) return;
  keeper->piece = keeper->upkeep.Next(Now(), [&](const ViewUpkeep::Piece& piece) {
    const std::size_t owner = keeper->places->Of(piece.view, KeyOf(piece.piece, 0, 0));
    return owner != ChunkOwners::kNobody && keeper->places->IsSelf(owner);
  });
  if (!keeper->piece) return;
  keeper->began = Now();
  keeper->look.emplace(view_, keeper->piece->piece, shared_->mutations.views);
  CarryOut(node, keeper, keeper->look->Start());
}

template <typename T, typename Handle>
ViewWorld::Then<T> ViewWorld::Unless(ClusterNode* node, const SharedKeeper& keeper, Handle handle) {
  return [this, node, keeper, handle](StatusOr<T> result) {
    if (node->incarnation() != keeper->incarnation || !node->is_up()) return;
    CarryOut(node, keeper, handle(&*keeper->look, std::move(result)));
  };
}

void ViewWorld::CarryOut(ClusterNode* node, const SharedKeeper& keeper, ViewRefresh::Step step) {
  if (const auto* list = std::get_if<ViewRefresh::List>(&step)) {
    return List(node, list->bucket, list->range,
                Unless<SecondsAnswer>(node, keeper, [](ViewRefresh* look, auto page) {
                  return look->HandleListed(page);
                }));
  }
  const auto handle_made = Unless<ViewRefresh::Made>(
      node, keeper, [](ViewRefresh* look, auto made) { return look->HandleMade(std::move(made)); });
  const auto partial = std::make_shared<sql::Partial>(query_.get());
  if (const auto* make = std::get_if<ViewRefresh::Make>(&step)) {
    return AddEvents(
        node, {make->range}, 0, partial, {},
        [partial, handle_made](StatusOr<ListedSeconds> listed) {
          if (!listed.ok()) return handle_made(listed.status());
          handle_made(ViewRefresh::Made{.partial = partial->Encode(), .listed = *listed});
        });
  }
  if (const auto* merge = std::get_if<ViewRefresh::Merge>(&step)) {
    return AddKept(node, merge->kept, partial, [partial, handle_made](const Status& status) {
      if (!status.ok()) return handle_made(status);
      handle_made(ViewRefresh::Made{.partial = partial->Encode()});
    });
  }
  if (const auto* store = std::get_if<ViewRefresh::Store>(&step)) {
    ++made_;
    const auto stored = Unless<int>(node, keeper, [](ViewRefresh* look, const auto& result) {
      return look->HandleStored(result.status());
    });
    return StoreChunk(node, *store, [stored](const Status& status) {
      stored(status.ok() ? StatusOr<int>(0) : StatusOr<int>(status));
    });
  }
  keeper->upkeep.HandleLooked(*keeper->piece, std::get<Status>(step), Now(), Now() - keeper->began);
  keeper->piece.reset();
  // Not at once: a call of a node that is down ends within the call.
  node->After(kMillisecond, [this, node, keeper] {
    if (keeper->incarnation == node->incarnation()) GoOn(node, keeper);
  });
}

void ViewWorld::List(ClusterNode* node, const std::string& bucket, const EpochRange& range,
                     Then<SecondsAnswer> then) {
  const RequestId request = node->NewRequest();
  node->Ask(request,
            ListSecondsInput{.request = request, .bucket = bucket, .range = range, .filter = {}},
            [then](Answer answer) {
              if (!answer.status.ok()) return then(answer.status);
              then(std::get<SecondsAnswer>(std::move(answer.value)));
            });
}

void ViewWorld::ListAll(ClusterNode* node, const std::string& bucket, const EpochRange& range,
                        std::vector<Second> before, Then<std::vector<Second>> then) {
  List(node, bucket, range,
       [node, bucket, range, before = std::move(before),
        then](StatusOr<SecondsAnswer> page) mutable {
         if (!page.ok()) return then(page.status());
         std::move(page->seconds.begin(), page->seconds.end(), std::back_inserter(before));
         if (!page->next_from || *page->next_from >= range.limit) return then(std::move(before));
         ListAll(node, bucket, {.first = *page->next_from, .limit = range.limit}, std::move(before),
                 then);
       });
}

// Their events, in the order of `chunks`.
void ViewWorld::Read(ClusterNode* node, const std::string& bucket,
                     const std::vector<ChunkInfo>& chunks, Then<std::vector<Bytes>> then) {
  if (chunks.empty()) return then(std::vector<Bytes>());
  const RequestId request = node->NewRequest();
  GetChunksInput input{.request = request, .bucket = bucket};
  for (const ChunkInfo& chunk : chunks) {
    input.keys.push_back(ToString(chunk.key));
    input.listed_crcs.push_back(chunk.value_crc);
  }
  struct Got {
    std::vector<Bytes> events;
    Status status;
  };
  const auto got = std::make_shared<Got>();
  node->Open(request, std::move(input),
             {.on_item =
                  [got](const StreamItem& item) {
                    const StatusOr<Bytes> events = item.status.ok()
                                                       ? DecodeChunkValue(item.value.view())
                                                       : StatusOr<Bytes>(item.status);
                    if (events.ok()) return got->events.push_back(*events);
                    got->status = events.status();
                  },
              .on_end =
                  [got, then](const Status& status) {
                    if (!status.ok()) return then(status);
                    if (!got->status.ok()) return then(got->status);
                    then(std::move(got->events));
                  }});
}

void ViewWorld::StoreChunk(ClusterNode* node, const ViewRefresh::Store& store,
                           std::function<void(const Status&)> then) {
  Bytes value = EncodeChunkValue(store.partial.view());
  const ChunkInfo info{.key = store.key,
                       .events = 1,
                       .raw_bytes = store.partial.size(),
                       .value_bytes = static_cast<std::uint32_t>(value.size()),
                       .value_crc = Crc32c(value)};
  PutChunkInput put;
  put.request = node->NewRequest();
  put.bucket = kSimBucketOfView;
  put.key = ToString(info.key);
  put.value_crc = put.computed_crc = info.value_crc;
  put.value = Rope(std::move(value));
  Commit commit{
      .bucket = kSimBucketOfView, .epoch = info.key.epoch, .dc = info.key.dc, .chunks = {info}};
  for (const ChunkKey& old : store.replaced) commit.chunks.push_back(RemovalLine(old));
  const RequestId request = put.request;
  node->Ask(request, std::move(put), [node, commit, then](const Answer& answer) {
    if (!answer.status.ok()) return then(answer.status);
    const RequestId next = node->NewRequest();
    node->Ask(next, CommitInput{.request = next, .route = {}, .commit = commit},
              [then](const Answer& committed) { then(committed.status); });
  });
}

// Chunks come in any order, as they do from members that compute at once.
void ViewWorld::AddEvents(ClusterNode* node, const std::vector<EpochRange>& ranges,
                          std::size_t next, std::shared_ptr<sql::Partial> to, ListedSeconds listed,
                          Then<ListedSeconds> then) {
  if (next == ranges.size()) return then(listed);
  ListAll(node, view_.bucket, ranges[next], {},
          [=, this](StatusOr<std::vector<Second>> seconds) mutable {
            if (!seconds.ok()) return then(seconds.status());
            std::vector<ChunkInfo> chunks;
            for (const Second& second : *seconds) {
              listed.Add(second);
              chunks.insert(chunks.end(), second.chunks.begin(), second.chunks.end());
            }
            for (std::size_t i = chunks.size(); i > 1; --i) {
              std::swap(chunks[i - 1], chunks[shared_->random.Below(i)]);
            }
            Read(node, view_.bucket, chunks, [=, this](const StatusOr<std::vector<Bytes>>& events) {
              if (!events.ok()) return then(events.status());
              sql::Scan scan(query_.get(), to.get());
              for (std::size_t i = 0; i < events->size(); ++i) {
                if (Status status = scan.Add(chunks[i].key, (*events)[i]); !status.ok()) {
                  return then(status);
                }
              }
              AddEvents(node, ranges, next + 1, to, listed, then);
            });
          });
}

void ViewWorld::AddKept(ClusterNode* node, const std::vector<ChunkInfo>& kept,
                        std::shared_ptr<sql::Partial> to, std::function<void(const Status&)> then) {
  Read(node, kSimBucketOfView, kept, [to, then](const StatusOr<std::vector<Bytes>>& parts) {
    if (!parts.ok()) return then(parts.status());
    for (const Bytes& part : *parts) {
      if (Status status = to->Merge(ByteSpan(part)); !status.ok()) return then(status);
    }
    then(OkStatus());
  });
}

// As QueryRun::ReadView.
void ViewWorld::AskView(ClusterNode* node, const EpochRange& range, Then<std::string> then) {
  ListAll(node, kSimBucketOfView, range, {}, [=, this](const StatusOr<std::vector<Second>>& own) {
    if (!own.ok()) return then(own.status());
    StoredPieces kept(Hash64(view_.sql));
    for (const Second& second : *own) kept.Add(second);
    doubled_.clear();
    for (std::uint64_t start = kFirst; start < range.limit.value(); start += ViewPiece::kHour) {
      if (kept.Of({.start = start}).size() > 1) doubled_ = fmt::format("hour {}", start);
    }
    const StoredPieces::Cover cover = kept.CoverOf(range);
    const auto partial = std::make_shared<sql::Partial>(query_.get());
    AddKept(node, cover.kept, partial, [=, this](const Status& status) {
      if (!status.ok()) return then(status);
      AddEvents(node, cover.missing, 0, partial, {},
                [this, partial, then](const StatusOr<ListedSeconds>& listed) {
                  if (!listed.ok()) return then(listed.status());
                  then(TextOf(*partial));
                });
    });
  });
}

std::string ViewWorld::TextOf(const sql::Partial& partial) const {
  const auto result = sql::Finish(*query_, partial);
  if (!result.ok()) return ToString(result.status());
  std::vector<std::string> rows;
  for (const std::vector<sql::Value>& row : result->rows) {
    Bytes bytes;
    for (const sql::Value& value : row) sql::Encode(value, &bytes);
    rows.push_back(fmt::format("{} {} {} {}", row[0].integer / 1'000'000, row[1].text,
                               row[2].integer, Hash64(bytes)));
  }
  std::sort(rows.begin(), rows.end());
  std::string text;
  for (const std::string& row : rows) text += row + "\n";
  return text;
}

void ViewWorld::Compare() {
  wrong_.reset();
  const auto serving = std::find_if(nodes_->begin(), nodes_->end(), [](const auto& one) {
    return one->is_serving() && one->node().state().FindMember(one->id()) != nullptr;
  });
  if (serving == nodes_->end()) return;
  ClusterNode* const node = serving->get();
  const EpochRange range{.first = Epoch(kFirst), .limit = Epoch(Now() + 1)};
  AskView(node, range, [this, node, range](const StatusOr<std::string>& kept) {
    if (!kept.ok()) return void(wrong_ = ToString(kept.status()));
    const auto partial = std::make_shared<sql::Partial>(query_.get());
    AddEvents(node, {range}, 0, partial, {},
              [this, partial, kept = *kept](const StatusOr<ListedSeconds>& listed) {
                if (!listed.ok()) return void(wrong_ = ToString(listed.status()));
                const std::string plain = TextOf(*partial);
                if (kept != plain) {
                  wrong_ = fmt::format("I25: the view says\n{}the events say\n{}", kept, plain);
                } else {
                  wrong_ = doubled_.empty() ? "" : "I26: two versions of " + doubled_;
                }
              });
  });
}

}  // namespace carillon
