#include "server/query/counts/count_keeper.h"

#include <algorithm>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/process/log.h"
#include "storage/file_system.h"

namespace carillon {
namespace {

// The threads that serve do most of a list's work, so a low priority here does not spare them.
constexpr int kRestPerWork = 9;
constexpr auto kLongestRest = std::chrono::seconds(5);
constexpr auto kCountEvery = std::chrono::seconds(20);
constexpr auto kCountIdleEvery = std::chrono::minutes(5);  // if the node stores nothing new
constexpr auto kSizesWithin = std::chrono::seconds(5);
constexpr std::string_view kCountMagic = "CRLNCNT1";

Bytes EncodeCountFile(const std::string& bucket, const CountCache::Hours& hours) {
  Bytes out(kCountMagic);
  PutString(&out, bucket);
  for (const auto& [number, hour] : hours) {
    PutVarint(&out, number);
    PutFixed(&out, hour.token.low);
    PutFixed(&out, hour.token.high);
    PutVarint(&out, hour.ttl);
    PutString(&out, *hour.block);
  }
  PutFixed(&out, Crc32c(out));
  return out;
}

// The bucket, and its hours. DATA_LOSS: something else.
StatusOr<std::pair<std::string, CountCache::Hours>> DecodeCountFile(ByteSpan bytes) {
  const ByteSpan content =
      bytes.substr(0, bytes.size() - std::min(bytes.size(), sizeof(std::uint32_t)));
  if (!content.starts_with(kCountMagic) ||
      Decoder(bytes.substr(content.size())).Fixed<std::uint32_t>() != Crc32c(content)) {
    return DataLoss("the file is damaged, or of another version");
  }
  Decoder decoder(content.substr(kCountMagic.size()));
  const std::string bucket(decoder.String());
  CountCache::Hours hours;
  while (decoder.remaining() > 0) {
    CountCache::Hour& hour = hours[decoder.Varint()];
    hour.token.low = decoder.Fixed<std::uint64_t>();
    hour.token.high = decoder.Fixed<std::uint64_t>();
    hour.ttl = decoder.Varint();
    hour.block = std::make_shared<const Bytes>(decoder.String());
    RETURN_IF_ERROR(CountBlock::Decode(*hour.block).status());
  }
  return std::pair(bucket, std::move(hours));
}

class BlockTotals final : public BlockReader {
 public:
  explicit BlockTotals(ChunkTotals* totals) : totals_(totals) {}

  bool TakesMinute(std::uint64_t /*first*/) override { return true; }
  Status Read(const CountBlock& block, const EpochRange& range, EpochSet* left) override {
    for (std::size_t at = 0; at < kBlockSteps; ++at) {
      const EpochRange step = block.RangeOf(at, at + 1);
      if (step.first < range.first || range.limit < step.limit) continue;
      totals_->Add(block.steps.at(at).totals);
      left->Erase(step);
    }
    return OkStatus();
  }

 private:
  ChunkTotals* const totals_;
};

}  // namespace

CountKeeper::CountKeeper(const NodeContext& parts, const Store* store, const std::string& directory)
    : parts_(parts),
      store_(store),
      folder_(directory.empty() ? "" : directory + "/counts"),
      tasks_(parts.scheduler) {
  tasks_.Run(TaskLane::kCounts, [this] { LoadOnce(); });
  sizes_task_ = tasks_.Add({.name = "bucket sizes", .first_pause = kUntilWoken, .step = [this] {
                              return AnswerSizes();
                            }});
}

CountKeeper::~CountKeeper() {
  Stop();
}

void CountKeeper::Start() {
  tasks_.Add({.name = "stored counts",
              .lane = TaskLane::kCounts,
              .first_pause = kCountEvery,
              .step = [this] { return Step(); }});
}

void CountKeeper::Stop() {
  tasks_.Stop();
  for (const SizesDone& done : size_requests_.Close()) done({.buckets = {}, .partial = true});
}

void CountKeeper::AskSizes(SizesDone done) {
  if (!size_requests_.Post(SizesDone(done))) return done({.buckets = {}, .partial = true});
  tasks_.Wake(sizes_task_);
}

Duration CountKeeper::Step() {
  if (has_more_ || IsDue()) has_more_ = KeepAll();
  return has_more_ ? Duration::zero() : kCountEvery;
}

// One count serves all requests that wait.
Duration CountKeeper::AnswerSizes() {
  const auto requests = size_requests_.Wait(Duration::zero());
  if (!requests || requests->empty()) return kUntilWoken;
  LoadOnce();
  const BucketSizes sizes = CountSizes();
  for (const SizesDone& done : *requests) done(sizes);
  return kUntilWoken;
}

void CountKeeper::LoadOnce() {
  std::call_once(loaded_, [this] { Load(); });
}

void CountKeeper::Load() {
  if (folder_.empty()) return;
  FileSystem* const files = MachineFileSystem();
  for (const std::string& name : files->List(folder_).value_or(std::vector<std::string>())) {
    const std::string path = fmt::format("{}/{}", folder_, name);
    const StatusOr<Bytes> bytes = ReadWholeFile(files, path, 2 * CountCache::kMaxBytes);
    auto day = bytes.ok() ? DecodeCountFile(*bytes) : bytes.status();
    if (day.ok() && !name.ends_with(".tmp")) {
      buckets_.insert(day->first);
      parts_.counts->cache()->Restore(day->first, std::move(day->second));
    } else if (bytes.ok()) {
      (void)files->Remove(path);  // best effort: it is made again in any case
    }
  }
}

bool CountKeeper::IsDue() {
  const Instant now = parts_.clock->Now();
  const std::uint64_t written = store_->stats().appended_bytes;
  if (std::exchange(written_, written) == written && now < kept_at_ + kCountIdleEvery) return false;
  kept_at_ = now;
  return true;
}

// One poll of the feed, and one step for each bucket. False: nothing is left to do.
bool CountKeeper::KeepAll() {
  Instant resumed = parts_.clock->Now();
  const CountIndex::Check check = [&] {
    const Duration worked = parts_.clock->Now() - resumed;
    const bool goes_on = tasks_.Pause(std::min<Duration>(worked * kRestPerWork, kLongestRest));
    resumed = parts_.clock->Now();
    return goes_on ? OkStatus() : Cancelled("the node is shutting down");
  };
  const SharedState state = parts_.node->state();
  for (const auto& [name, properties] : state->buckets) buckets_.insert(name);
  const bool is_polled = parts_.store->IsUpgraded() && parts_.feed->Poll().ok();
  bool has_made = false;
  for (auto bucket = buckets_.begin(); bucket != buckets_.end() && !tasks_.stopping();) {
    const bool exists = state->buckets.contains(*bucket);
    if (!exists) {
      parts_.counts->cache()->Forget(*bucket);
      parts_.tokens->Forget(*bucket);
    } else if (is_polled && parts_.counts->MakeSome(*bucket, check)) {
      has_made = true;
    }
    Save(*bucket);
    bucket = exists ? std::next(bucket) : buckets_.erase(bucket);
  }
  return has_made;
}

void CountKeeper::Save(const std::string& bucket) {
  FileSystem* const files = MachineFileSystem();
  for (const auto& [day, hours] : parts_.counts->cache()->TakeChangedDays(bucket)) {
    if (folder_.empty()) continue;
    const std::string name = fmt::format("{}-{}.counts", bucket, day);
    if (hours.empty() || store_->stats().disk_full) {
      (void)files->Remove(fmt::format("{}/{}", folder_, name));  // there may be none
      continue;
    }
    Status saved = files->MakeDirectory(folder_);
    if (saved.ok()) saved = ReplaceFile(files, folder_, name, EncodeCountFile(bucket, hours));
    if (!saved.ok()) LogInfo("cannot save the counts {}: {}", name, Message(saved));
  }
}

BucketSizes CountKeeper::CountSizes() {
  const Instant deadline = parts_.clock->Now() + kSizesWithin;
  const CountIndex::Check check = [&] {
    const bool gives_up = tasks_.stopping() || parts_.clock->Now() > deadline;
    return gives_up ? DeadlineExceeded("not all hours are counted") : OkStatus();
  };
  BucketSizes sizes;
  const SharedState state = parts_.node->state();
  for (const auto& [name, properties] : state->buckets) {
    ChunkTotals* const totals = &sizes.buckets[name];
    BlockTotals reader(totals);
    const StatusOr<EpochSet> left = parts_.counts->Read(name, kEveryEpoch, &reader, check);
    bool is_whole = left.ok();
    const auto add = [&](const SecondsAnswer& page) {
      for (const Second& second : page.seconds) {
        for (const ChunkInfo& chunk : second.chunks) totals->Add(chunk);
      }
      is_whole = is_whole && !page.partial;
      return page.next_from ? check() : OkStatus();
    };
    for (const EpochRange& range : left.value_or(EpochSet()).ranges()) {
      if (ForEachPage(parts_.store, name, range, {.allow_partial = true}, add).ok()) continue;
      is_whole = false;
      break;
    }
    sizes.partial = sizes.partial || !is_whole;
  }
  return sizes;
}

}  // namespace carillon
