#include "server/shell/secondary_copies.h"

namespace carillon {

bool SecondaryCopies::NoteWrite(const std::string& bucket, Instant now) {
  if (now - halved_at_ >= kHalfLife) {
    halved_at_ = now;
    for (auto& [name, counts] : buckets_) counts = {counts.writes / 2, counts.reads / 2};
    std::erase_if(buckets_,
                  [](const auto& one) { return one.second.writes + one.second.reads == 0; });
  }
  Counts& counts = buckets_[bucket];
  return counts.reads * kWritesPerRead <= ++counts.writes;
}

void SecondaryCopies::NoteRead(std::string_view bucket) {
  if (const auto found = buckets_.find(bucket); found != buckets_.end()) ++found->second.reads;
}

}  // namespace carillon
