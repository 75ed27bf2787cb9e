#pragma once

#include <map>
#include <mutex>
#include <string>

#include "client/group_member.h"
#include "feed/groups/group.h"
#include "feed/services/exports/export_source.h"
#include "tools/carillon/batch_reader.h"

namespace carillon {

class Catalog;

// An export's cluster, through a client.
class ExportMember final : public ExportSource {
 public:
  // `client` and `catalog` outlive it.
  ExportMember(Client* client, Catalog* catalog, Group group);

  StatusOr<std::optional<ExportBatch>> Next() override;
  Status Read(const ExportBatch& batch, const std::function<Status(const ChunkKey&, Bytes)>& each,
              std::uint64_t* damaged) override;
  bool IsLost(const ExportBatch& batch) const override;
  Status Finish(const ExportBatch& batch, std::string result) override;
  void GiveBack(const ExportBatch& batch) override;
  void SetTrouble(const std::string& text) override { member_.SetTrouble(text); }
  Status RequestRange(const EpochRange& range) override;
  StatusOr<bool> AreRangesDone() override;
  StatusOr<Epoch> WrittenUntil() override;
  StatusOr<bool> HasWritten(const EpochRange& starts) override;
  StatusOr<bool> HasGroup(const std::string& name) override;
  Status ForEachEpoch(const EpochRange& range, const std::function<void(Epoch)>& visit) override;

 private:
  // Forgets the batch's chunks.
  TakenBatch Release(const ExportBatch& batch);

  Client* const client_;
  Catalog* const catalog_;
  const Group group_;
  GroupMember member_;
  BatchReader reader_;
  std::mutex mutex_;
  std::map<std::string, TakenBatch> taken_;  // by id
};

}  // namespace carillon
