#include "storage/segment_table.h"

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/retention.h"

namespace carillon {
namespace {

void ChangeTableAtRandom(SegmentTable* table, Random* random) {
  SegmentEntry entry;
  entry.id = SegmentId(1 + random->Below(6));
  entry.ttl_class = static_cast<std::uint32_t>(random->Below(3));
  entry.sealed = random->Below(4) > 0;
  entry.bytes = 10;
  entry.summary.records = random->Below(12);
  entry.summary.forever = entry.ttl_class == 0;
  entry.summary.max_expire_at = random->Below(20);
  const std::uint64_t choice = random->Below(40);
  if (choice == 0) return table->Clear();
  if (choice < 5) return table->AddMissing(entry);
  if (choice < 15) return table->Remove(entry.id);
  if (table->Find(entry.id)) return table->Update(entry);
  table->Add(entry, nullptr);
}

TEST(SegmentTableTest, TheShortcutsAgreeWithAllEntries) {
  SegmentTable table;
  Random random(1);
  const DiskSpace space{.total_bytes = 100, .free_bytes = 50};
  for (int step = 0; step < 2000; ++step) {
    ChangeTableAtRandom(&table, &random);
    std::vector<SegmentEntry> all = table.Entries();
    const RetentionRules rules{.expiry_grace_seconds = 3, .knows_time = step % 4 > 0};
    ASSERT_EQ(IsRetentionDue(table.FirstToExpire(), 10, space, rules),
              !PlanRetention(all, 10, space, rules).empty());
    ASSERT_EQ(std::ssize(table.EntriesOf(1)),
              std::ranges::count(all, 1U, &SegmentEntry::ttl_class));
    const SegmentId from(3);
    std::erase_if(all, [&](const SegmentEntry& one) { return !one.sealed || one.id < from; });
    ASSERT_EQ(table.NextSealed(from), all.empty() ? std::nullopt : std::optional(all[0].id));
    ASSERT_EQ(table.SealedBytesFrom(from, 15), 10 * std::min<std::size_t>(all.size(), 2));
  }
}

}  // namespace
}  // namespace carillon
