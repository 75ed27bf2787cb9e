#include "server/node/read/page_reads.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>

#include "base/invariant.h"

namespace carillon {
namespace {

// By time and dc, and their chunks by key; each once.
bool AreInOrder(const std::vector<Second>& seconds) {
  const auto has_disorder = [](const Second& second) {
    return std::ranges::adjacent_find(second.chunks, [](const ChunkInfo& a, const ChunkInfo& b) {
             return !(a.key < b.key);
           }) != second.chunks.end();
  };
  const auto is_not_before = [](const Second& a, const Second& b) {
    return std::tie(a.epoch, a.dc) >= std::tie(b.epoch, b.dc);
  };
  return std::ranges::none_of(seconds, has_disorder) &&
         std::ranges::adjacent_find(seconds, is_not_before) == seconds.end();
}

}  // namespace

void PageReads::Start(const std::string& bucket, EpochRange range, const std::string& dc,
                      std::size_t max_chunks, Outbox* out, std::uint64_t wait_seconds) {
  *this = PageReads();
  bucket_ = bucket;
  range_ = range;
  dc_ = dc;
  const Watermarks& watermarks = *out->scene().watermarks;
  known_ = watermarks.KnownOf(bucket);
  overdue_before_ = watermarks.OverdueAfter(std::min(wait_seconds, kWriterWaitSeconds));
  overdue_ = watermarks.OverdueIn(bucket, dc, range, overdue_before_);
  reads_.Start(bucket, range, dc, max_chunks, out);
  Conclude(out);
}

void PageReads::Handle(ScanDone done, Outbox* out) {
  if (done_) return;
  (again_ ? *again_ : reads_).Handle(std::move(done), out);
  Conclude(out);
}

void PageReads::HandleTime(Outbox* out) {
  if (done_) return;
  (again_ ? *again_ : reads_).HandleTime(out);
  Conclude(out);
}

void PageReads::Conclude(Outbox* out) {
  if (!again_ && reads_.done()) HandleFirst(out);
  if (again_ && again_->done() && !done_) HandleAgain(out->scene());
}

void PageReads::HandleFirst(Outbox* out) {
  const Scene& scene = out->scene();
  partial_ = reads_.partial();
  if (reads_.stale_ring() || !reads_.status().ok()) {
    done_ = true;
    return;
  }
  seconds_ = reads_.TakeSeconds();
  next_from_ = reads_.next_from();
  if (scene.mutations.marks_after_scan) known_ = scene.watermarks->KnownOf(bucket_);
  if (scene.mutations.marks_ignore_arrivals) {
    for (const auto& [dc, now] : scene.watermarks->KnownOf(bucket_)) {
      if (known_.contains(dc)) known_[dc].arrivals = now.arrivals;
    }
  }
  marks_ = scene.watermarks->MarksAfter(known_, bucket_);
  newer_ = scene.watermarks->MarksOf(bucket_);
  const EpochRange news = MadeComplete(newer_);
  const bool has_news = news.first < news.limit;
  if (partial_ || scene.state->FindBucket(bucket_) == nullptr) return Finish(scene);
  if (!has_news) {
    // The newer watermarks complete only seconds outside the page, which a reader lists later.
    for (auto& [dc, mark] : marks_) {
      const auto newer = newer_.find(dc);
      if (newer != newer_.end() && (dc_.empty() || dc == dc_)) mark = std::max(mark, newer->second);
    }
    return Finish(scene);
  }
  known_ = scene.watermarks->KnownOf(bucket_);
  again_.emplace().Start(bucket_, news, dc_, kMaxListedChunks, out);
}

// The seconds of the page that are complete by `newer`, and were not sealed when they were read.
// A dc without a watermark gets one only by another reading, so it counts for the first second.
EpochRange PageReads::MadeComplete(const Watermarks::Marks& newer) const {
  const Epoch limit = std::min(range_.limit, next_from_.value_or(range_.limit));
  EpochRange range{.first = limit, .limit = range_.first};
  for (const auto& [dc, mark] : newer) {
    if (!dc_.empty() && dc != dc_) continue;
    const auto before = marks_.find(dc);
    if (before != marks_.end() && before->second >= mark) continue;
    const Epoch first = before == marks_.end() ? range_.first : Epoch(before->second.value() + 1);
    const Epoch last = before == marks_.end() ? std::max(mark, first) : mark;
    range.first = std::min(range.first, std::max(range_.first, first));
    range.limit = std::max(range.limit, std::min(limit, Epoch(last.value() + 1)));
  }
  return range;
}

void PageReads::HandleAgain(const Scene& scene) {
  if (again_->stale_ring() || again_->partial() || !again_->status().ok()) return Finish(scene);
  MergeAgain(again_->TakeSeconds());
  // Seconds behind the page count as read: whoever reads them will do so later.
  const std::optional<Epoch> cut = again_->next_from();
  for (auto [dc, mark] : scene.watermarks->MarksAfter(known_, bucket_)) {
    const auto newer = newer_.find(dc);
    if (newer == newer_.end() || (!dc_.empty() && dc != dc_)) continue;
    mark = std::min(mark, newer->second);
    if (cut) mark = std::min(mark, Epoch(cut->value() - 1));
    const auto [known, fresh] = marks_.emplace(dc, mark);
    if (!fresh) known->second = std::max(known->second, mark);
  }
  Finish(scene);
}

void PageReads::MergeAgain(std::vector<Second> seconds) {
  const auto order = [](const Second& a, const Second& b) {
    return std::tie(a.epoch, a.dc) < std::tie(b.epoch, b.dc);
  };
  for (Second& second : seconds) {
    const auto place = std::lower_bound(seconds_.begin(), seconds_.end(), second, order);
    if (place == seconds_.end() || order(second, *place)) {
      seconds_.insert(place, std::move(second));
      continue;
    }
    std::vector<ChunkInfo> both;
    std::set_union(second.chunks.begin(), second.chunks.end(), place->chunks.begin(),
                   place->chunks.end(), std::back_inserter(both),
                   [](const ChunkInfo& a, const ChunkInfo& b) { return a.key < b.key; });
    place->chunks = std::move(both);
    place->revision = RevisionOf(place->chunks);
  }
}

void PageReads::Finish(const Scene& scene) {
  INVARIANT(AreInOrder(seconds_));
  done_ = true;
  const Watermarks::Overdue overdue =
      scene.watermarks->OverdueIn(bucket_, dc_, range_, overdue_before_);
  // The page may lack the events of a writer that has sealed them during the read.
  if (overdue != overdue_) overdue_ = {};
  without_ = scene.watermarks->GivenUpIn(bucket_, dc_, range_);
  without_.append_range(overdue.writers);
  if (partial_) return;
  std::map<std::string, EpochSet> lacking;  // by dc
  for (const MissingWriter& writer : without_) lacking[writer.dc].Add(writer.seconds);
  for (Second& second : seconds_) {
    const auto mark = marks_.find(second.dc);
    second.complete =
        mark != marks_.end() && second.epoch <= mark->second &&
        !lacking[second.dc].Overlaps(EpochsFrom(second.epoch.value(), second.epoch.value() + 1));
  }
  scene.watermarks->HandleListed(bucket_, marks_);
}

}  // namespace carillon
