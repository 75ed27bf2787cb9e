#include "feed/services/backup/catalog_page.h"

#include "base/model/epoch_set.h"
#include "base/model/second_digest.h"

namespace carillon::backup {

bool LineFilter::Matches(const Stream& stream) const {
  return (dc.empty() || dc == stream.dc) && (type.empty() || IsInNameList(stream.type, type)) &&
         (!subtype || *subtype == stream.subtype);
}

SidePage PageOf(const Catalog& catalog, const EpochRange& range, const LineFilter& filter,
                std::size_t max_lines) {
  SidePage page;
  std::vector<SideSecond>& seconds = page.seconds;
  std::size_t lines = 0;
  for (const Line& line : catalog.LinesIn(range)) {
    const Stream& stream = catalog.streams[line.stream];
    const bool is_removed = line.IsRemovedAt(filter.as_of);
    if (!(is_removed || line.IsListedAt(filter.as_of)) || !filter.Matches(stream)) continue;
    const Epoch epoch(catalog.hour.hour * kHourSeconds + line.second);
    const bool is_next_second = seconds.empty() || seconds.back().epoch != epoch;
    if (is_next_second && lines >= max_lines) {
      page.next_from = epoch;
      break;
    }
    if (is_next_second || seconds.back().dc != stream.dc) {
      seconds.push_back({.epoch = epoch, .dc = stream.dc});
    }
    if (is_removed) {
      const ChunkKey& key = seconds.back().removed.emplace_back(catalog.KeyOf(line));
      if (line.saved_at != 0) seconds.back().removed_crcs.emplace(key, line.value_crc);
    } else {
      seconds.back().chunks.push_back(catalog.InfoOf(line));
    }
    ++lines;
  }
  for (SideSecond& second : seconds) second.digest = DigestOfListed(second.chunks, second.removed);
  return page;
}

}  // namespace carillon::backup
