#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/checksum.h"
#include "base/model/epoch_set.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "base/model/second_digest.h"
#include "base/time/clock.h"
#include "feed/services/copy/side.h"

namespace carillon {

struct CopyTestClock final : Clock {
  static constexpr std::uint64_t kBegin = 1'800'001'800;  // the middle of an hour
  Instant Now() const override { return Instant(passed); }
  WallTime WallNow() const override { return WallTime(std::chrono::seconds(kBegin) + passed); }
  Duration passed{};
};

// A bucket in memory. A key keeps its first value, and a removal wins.
class MemorySide final : public CopySide {
 public:
  explicit MemorySide(std::string name = "events") : name_(std::move(name)) {}

  BucketProperties properties{.ttl_seconds = 0};
  std::map<ChunkKey, ChunkInfo> lines;
  std::map<ChunkKey, Bytes> values;
  std::set<ChunkKey> expired;               // still listed
  std::set<ChunkKey> unreadable;            // a read reports DATA_LOSS
  std::vector<BucketLoss> recorded_losses;  // in them, lists name the chunks without a value
  bool names_lost = true;                   // false: as when a node does not answer
  std::function<bool(const ChunkKey&)> reads_as_removed = [](const ChunkKey&) { return false; };
  std::map<ChunkKey, Bytes> dictionaries;
  std::map<std::string, Epoch> watermarks;
  int seals = 0;
  std::vector<std::string> idle_dcs;  // with seals: as they say
  std::set<std::string> live_writers;
  std::uint64_t removal_time = 0;
  std::function<Status()> before_call = OkStatus;
  std::function<Status(const Commit&)> check_commit = [](const Commit&) { return OkStatus(); };
  std::vector<Commit> acknowledged;  // commits with lines
  std::vector<EpochRange> listed;
  std::uint64_t bytes_read = 0;
  // What ListChanges returns, apart from the cursor and the seconds.
  StatusOr<BucketChanges> changes = Unimplemented("no change feed");
  bool is_intact = false;
  Epoch first_shown = {};  // lists omit the seconds before it

  ChunkKey Add(std::uint64_t epoch, std::uint64_t number, const Bytes& value = "value",
               const std::string& type = "web") {
    const ChunkKey key{Epoch(epoch), "1", "cell0", type, "", number};
    values[key] = value;
    written_.push_back(epoch);
    lines[key] = {.key = key,
                  .events = 1,
                  .value_bytes = static_cast<std::uint32_t>(value.size()),
                  .value_crc = Crc32c(value)};
    return key;
  }
  void Remove(const ChunkKey& key) {
    lines[RemovalOf(key)] = RemovalLine(key);
    values.erase(key);
    written_.push_back(key.epoch.value());
  }
  // The keys of the lines of each acknowledged commit.
  std::vector<std::set<ChunkKey>> AcknowledgedKeys() const {
    std::vector<std::set<ChunkKey>> keys;
    for (const Commit& commit : acknowledged) {
      keys.emplace_back();
      for (const ChunkInfo& line : commit.chunks) keys.back().insert(line.key);
    }
    return keys;
  }
  // The values of the listed chunks.
  std::map<ChunkKey, Bytes> Visible() {
    std::map<ChunkKey, Bytes> visible;
    for (const auto& [key, line] : lines) {
      if (!lines.contains(RemovalOf(key))) visible[key] = values.at(key);
    }
    return visible;
  }

  const std::string& bucket() const override { return name_; }
  StatusOr<BucketProperties> GetProperties() override {
    RETURN_IF_ERROR(before_call());
    return properties;
  }
  std::vector<BucketLoss> losses() const override { return recorded_losses; }
  StatusOr<SideHours> ListHours(const EpochRange& /*range*/) override {
    RETURN_IF_ERROR(before_call());
    std::map<std::uint64_t, std::size_t> counts;
    for (const auto& [key, line] : lines) ++counts[key.epoch.value() / kHourSeconds];
    SideHours hours;
    for (const auto& [hour, count] : counts) hours.tokens[hour] = std::to_string(count);
    return hours;
  }
  StatusOr<Epoch> GetFirstShown() override { return first_shown; }
  StatusOr<SidePage> ListSeconds(const EpochRange& range, const CopyFilter& /*filter*/,
                                 Detail /*detail*/) override {
    constexpr std::size_t kSecondsOfPage = 5;
    RETURN_IF_ERROR(before_call());
    listed.push_back(range);
    SidePage page{.watermarks = watermarks, .idle_dcs = idle_dcs};
    for (auto line = lines.lower_bound({.epoch = std::max(range.first, first_shown)});
         line != lines.end() && line->first.epoch < range.limit; ++line) {
      const ChunkKey& key = line->first;
      if (page.seconds.empty() || page.seconds.back().epoch != key.epoch) {
        if (page.seconds.size() == kSecondsOfPage) {
          page.next_from = key.epoch;
          break;
        }
        page.seconds.push_back({.epoch = key.epoch, .dc = key.dc});
      }
      if (IsRemoval(key)) page.seconds.back().removed.push_back(RemovedBy(key));
      page.seconds.back().chunks.push_back(line->second);
    }
    for (SideSecond& one : page.seconds) {
      LeaveOutRemoved(&one.chunks, &one.removed_crcs);
      std::vector<ChunkInfo> stored = one.chunks;
      if (names_lost && BucketEdges{.losses = recorded_losses}.HasOpenLossAt(one.epoch)) {
        std::erase_if(stored, [&](const ChunkInfo& chunk) {
          return !values.contains(chunk.key) && one.lost.insert(chunk.key).second;
        });
      }
      one.digest = DigestOfListed(stored, one.removed);
    }
    return page;
  }

  Status ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) override {
    for (std::size_t i = 0; i < chunks.size(); ++i) {
      RETURN_IF_ERROR(before_call());
      if (expired.contains(chunks[i].key)) {
        RETURN_IF_ERROR(take(i, ChunkHasExpired(chunks[i].key)));
        continue;
      }
      if (reads_as_removed(chunks[i].key)) {
        RETURN_IF_ERROR(take(i, IsRemoved(chunks[i].key)));
        continue;
      }
      if (unreadable.contains(chunks[i].key)) {
        RETURN_IF_ERROR(take(i, DataLoss("no node stores it")));
        continue;
      }
      const auto found = values.find(chunks[i].key);
      bytes_read += chunks[i].value_bytes;
      RETURN_IF_ERROR(found == values.end() ? take(i, NotFound("lost"))
                                            : take(i, SharedBytes(found->second)));
    }
    return OkStatus();
  }
  StatusOr<Bytes> ReadDictionary(const ChunkKey& key) override {
    if (!dictionaries.contains(key)) return NotFound("no such dictionary");
    return dictionaries[key];
  }
  StatusOr<std::uint64_t> GetRemovalTime() override { return removal_time; }
  StatusOr<BucketChanges> ListChanges(const std::string& cursor) override {
    ASSIGN_OR_RETURN(BucketChanges answer, StatusOr<BucketChanges>(changes));
    answer.cursor = std::to_string(written_.size());
    answer.has_gap = answer.has_gap || cursor.empty();
    if (answer.has_gap || answer.silent_members > 0) return answer;
    for (std::size_t i = std::stoul(cursor); i < written_.size(); ++i) {
      answer.changed.Add(EpochsFrom(written_[i], written_[i] + 1));
    }
    return answer;
  }
  StatusOr<bool> IsHourIntact(std::uint64_t /*hour*/) override { return is_intact; }

  StatusOr<std::set<ChunkKey>> ListDictionaries() override {
    std::set<ChunkKey> keys;
    for (const auto& [key, bytes] : dictionaries) keys.insert(key);
    return keys;
  }
  Status StoreDictionary(const ChunkKey& key, const Bytes& bytes) override {
    dictionaries[key] = bytes;
    return OkStatus();
  }
  void StartPut(const ChunkInfo& chunk, SharedBytes value) override {
    puts_.push_back(before_call());
    if (puts_.back().ok()) values.try_emplace(chunk.key, value.view());
  }
  std::vector<Status> FinishPuts() override { return std::exchange(puts_, {}); }
  std::vector<Status> CommitAll(const std::vector<Commit>& commits) override {
    std::vector<Status> results;
    for (const Commit& commit : commits) {
      results.push_back(Validate(commit));
      results.back().Update(before_call());
      results.back().Update(check_commit(commit));
      for (const ChunkInfo& line : commit.chunks) {
        if (IsRemoval(line.key) || !lines.contains(RemovalOf(line.key))) continue;
        results.back().Update(CommitNamesRemoved(line.key));
      }
      if (!results.back().ok()) continue;
      for (const ChunkInfo& line : commit.chunks) lines[line.key] = line;
      if (!commit.chunks.empty()) acknowledged.push_back(commit);
      if (!commit.seal) continue;
      ++seals;
      watermarks[commit.dc] = std::max(watermarks[commit.dc], commit.seal->epoch);
      live_writers.insert(commit.seal->name);
      if (commit.seal->leaves()) live_writers.erase(commit.seal->name);
      idle_dcs.assign(live_writers.empty() ? 1 : 0, commit.dc);
    }
    return results;
  }

 private:
  const std::string name_;
  std::vector<Status> puts_;
  std::vector<std::uint64_t> written_;  // the second of each Add and Remove
};

}  // namespace carillon
