#include "tests/sim/cluster/sealing_writers.h"

#include <algorithm>

namespace carillon {

Epoch SealingWriters::Now() const {
  return Epoch(MachineClock::kWallBegin.count() + shared_->events.now() / kSecond);
}

void SealingWriters::Start() {
  if (shared_->settings.sealing_writers == 0) return;
  workload_->SetOnList(
      [this](std::uint64_t asked_at, const SecondsAnswer& list) { HandleList(asked_at, list); });
  for (std::uint64_t i = 0; i < shared_->settings.sealing_writers; ++i) {
    shared_->events.After(shared_->random.Below(3 * kSecond), [this] { Begin(); });
  }
  shared_->events.After(kSecond, [this] { ReadSlowly(); });
}

void SealingWriters::Begin(const Writer* former) {
  if (stopped_) return;
  const std::size_t index = writers_.size();
  writers_.push_back(std::make_unique<Writer>(
      former == nullptr ? Writer{.name = fmt::format("web{}", index), .mark = Seal::kNothing}
                        : Writer{.name = former->name, .mark = former->sealed}));
  workload_->ListFor([this, index](const SecondsAnswer& list) { Announce(index, list); });
}

void SealingWriters::Announce(std::size_t index, const SecondsAnswer& list) {
  Writer& writer = *writers_[index];
  for (const auto& [dc, mark] : list.watermarks) writer.mark = std::max(writer.mark, mark);
  writer.sealed = writer.mark;
  workload_->WriteAs(
      Now(), 0, SealOf(writer.name, writer.mark), [this, index](const auto& written) {
        if (!written) return Begin();
        Writer& announced = *writers_[index];
        announced.announced_at = shared_->events.now();
        announced.leaves_at =
            shared_->events.now() + 3 * kSecond + shared_->random.Below(8 * kSecond);
        shared_->Tell("writer {} comes at {}", announced.name, announced.mark);
        shared_->events.After(shared_->random.Below(kSecond), [this, index] { CatchUp(index); });
      });
}

// Meanwhile, only its announcement has kept these seconds open, which few nodes have heard.
void SealingWriters::CatchUp(std::size_t index) {
  const std::uint64_t first = std::max(writers_[index]->mark.value() + 1, Now().value() - 2);
  for (std::uint64_t epoch = first; epoch < Now().value(); ++epoch) Write(index, Epoch(epoch));
  Work(index);
}

void SealingWriters::Work(std::size_t index) {
  Writer& writer = *writers_[index];
  if (shared_->events.now() >= writer.leaves_at || stopped_) {
    if (writer.open.empty() && !writer.sealing) return Leave(index);
  } else if (writer.open.size() < 3 && Now() > writer.sealed) {
    Write(index, Now());
  }
  SealNext(index);
  shared_->events.After(100 * kMillisecond + shared_->random.Below(400 * kMillisecond),
                        [this, index] { Work(index); });
}

void SealingWriters::Write(std::size_t index, Epoch epoch) {
  writers_[index]->open.insert(epoch);
  workload_->WriteAs(epoch, 1 + shared_->random.Below(2), std::nullopt,
                     [this, index, epoch](const auto& written) {
                       Writer& writer = *writers_[index];
                       // It cannot seal what it does not know of: as if it had crashed.
                       if (!written) return;
                       writer.open.erase(writer.open.find(epoch));
                       for (const ChunkInfo& chunk : *written) {
                         lines_.push_back({index, epoch, ToString(chunk.key)});
                       }
                     });
}

// With the last chunk of the second, or alone.
void SealingWriters::SealNext(std::size_t index) {
  Writer& writer = *writers_[index];
  const Epoch last(Now().value() - 1);
  const bool is_open = !writer.open.empty() && *writer.open.begin() <= last;
  if (writer.sealing || is_open || last <= writer.sealed) return;
  writer.sealing = true;
  workload_->WriteAs(last, shared_->random.Below(3), SealOf(writer.name, last),
                     [this, index, last](const auto& written) {
                       if (!written) return;
                       Writer& sealed = *writers_[index];
                       sealed.sealing = false;
                       sealed.sealed = last;
                       for (const ChunkInfo& chunk : *written) {
                         lines_.push_back({index, last, ToString(chunk.key)});
                       }
                     });
}

// A leave that was slow may have an attempt that is still under way, and that comes after a return.
void SealingWriters::Leave(std::size_t index) {
  const Writer* const writer = writers_[index].get();
  shared_->Tell("writer {} leaves", writer->name);
  const bool returns = !shared_->random.OneIn(3);
  workload_->WriteAs(Now(), 0, SealOf(writer->name, writer->sealed, Seal::kLeaves),
                     [this, writer, returns, sent_at = shared_->events.now()](const auto& written) {
                       const bool was_quick = shared_->events.now() < sent_at + kSecond / 2;
                       if (returns) Begin(written && was_quick ? writer : nullptr);
                     });
  if (!returns) Begin();
}

// Asks for a range now, and takes it later.
void SealingWriters::ReadSlowly() {
  if (stopped_) return;
  shared_->events.After(kSecond + shared_->random.Below(kSecond), [this] { ReadSlowly(); });
  ClusterNode* node = (*nodes_)[shared_->random.Below(nodes_->size())].get();
  if (!node->has_cluster()) return;
  const RequestId request = node->NewRequest();
  const Epoch now = Now();
  const auto keys = std::make_shared<std::set<std::string>>();
  node->Open(request,
             ReadRangeInput{.request = request,
                            .bucket = kSimBucket,
                            .range = {.first = Epoch(now.value() - 3), .limit = now},
                            .filter = {}},
             {.on_item =
                  [this, keys, asked_at = shared_->events.now()](const StreamItem& item) {
                    if (item.kind == StreamItem::Kind::kChunk) {
                      keys->insert(item.key);
                    } else if (item.complete) {
                      seen_.push_back({asked_at, item.epoch, *keys});
                      HandleComplete(asked_at, item.epoch);
                    }
                  },
              .on_end = [](const Status&) {},
              .taken_after = shared_->random.Below(15 * kSecond)});
}

void SealingWriters::HandleList(std::uint64_t asked_at, const SecondsAnswer& list) {
  for (const auto& [dc, mark] : list.watermarks) HandleComplete(asked_at, mark);
  for (const Second& second : list.seconds) {
    if (!second.complete) continue;
    Seen seen{.asked_at = asked_at, .epoch = second.epoch, .keys = {}};
    for (const ChunkInfo& chunk : second.chunks) seen.keys.insert(ToString(chunk.key));
    seen_.push_back(std::move(seen));
  }
}

// A second stays complete, so a writer that comes after the question is too late for it.
void SealingWriters::HandleComplete(std::uint64_t asked_at, Epoch mark) {
  Epoch& greatest = complete_[asked_at];
  greatest = std::max(greatest, mark);
}

bool SealingWriters::WasCompleteBefore(std::uint64_t time, Epoch epoch) const {
  return std::any_of(complete_.begin(), complete_.lower_bound(time),
                     [epoch](const auto& one) { return one.second >= epoch; });
}

void SealingWriters::Check() const {
  for (const Line& line : lines_) {
    const Writer& writer = *writers_[line.writer];
    if (WasCompleteBefore(writer.announced_at, line.epoch)) continue;
    for (const Seen& seen : seen_) {
      if (seen.epoch != line.epoch || seen.asked_at < writer.announced_at) continue;
      if (line.epoch <= writer.mark || seen.keys.contains(line.key)) continue;
      return shared_->Complain(
          fmt::format("A1: second {} was called complete at {:.3f} s without {} of writer {}",
                      seen.epoch, static_cast<double>(seen.asked_at) / 1e6, line.key, writer.name));
    }
  }
}

}  // namespace carillon
