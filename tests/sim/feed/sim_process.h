#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/admin/catalog.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/feed/sim_environment.h"
#include "tests/sim/support/unimplemented_client.h"

// What a replication, a backup, or a restore has around it in a simulated world.
namespace carillon {

// Simulated nodes, and plain records in place of their catalog and their users.
struct SimCluster {
  SimCluster(std::uint64_t seed, const ClusterSettings& settings, bool verbose, EventQueue* events,
             Fibers* all_fibers, const ClusterMutations& mutations = {})
      : world(seed, settings, mutations, verbose, events),
        fibers(all_fibers),
        store(world.shared(), fibers, world.nodes()) {}

  ClusterWorld world;
  Fibers* const fibers;
  SimStore store;
  Uuid id;
  std::map<std::string, v1::Copy> copies;  // by name
  v1::GetBucketRemovalResponse removal;    // of every bucket
  EncodedAccounts accounts;
  std::set<ChunkKey> doubtful;  // lines that a SimClient has sent without an acknowledgement
};

// A connection to a SimCluster, for code on fibers. Nothing is retried.
//
// A mutation makes it lie, so that one safety rule of the services is blind:
//   hides_removals        a removed chunk is just missing
//   marks_early           the watermark is ahead of the seals
//   hides_late            tokens never change, and there is no change feed
//   hides_writers         no dc has a live writer
//   ids_differ            each connection reaches a cluster with another id
//   ids_agree             all clusters have one id
//   hides_paths           a replication does not name the clusters through which its dc comes
//   hides_replications    the cluster lists no replication
//   hides_backups         the cluster lists no backup
//   hides_deletions       the cluster lists no deletion job
//   hides_bucket_removal  no bucket was ever removed
class SimClient final : public UnimplementedClient {
 public:
  // `reach` comes before each request. It takes the link's time, and fails while the link is cut or
  // the process is dead.
  SimClient(SimCluster* cluster, std::function<Status()> reach, std::string mutation);

  // The shipped Catalog, over this connection.
  Catalog* catalog() { return &catalog_; }
  // For BackupPasses. The client outlives the result.
  std::function<StatusOr<ClusterState>()> StateReader();

  StatusOr<PutReply> PutChunk(const std::string& bucket, const ChunkKey& key,
                              SharedBytes value) override;
  Status CommitSecond(const Commit& commit) override;
  StatusOr<SecondsPage> ListSeconds(const ListQuery& query) override;
  StatusOr<HoursPage> ListHours(const std::string& bucket, const EpochRange& range) override;
  // It keeps one cursor.
  StatusOr<BucketChanges> ListChanges(const std::string& bucket,
                                      const std::string& cursor) override;
  StatusOr<Uuid> GetClusterId() override;
  StatusOr<Bytes> GetChunk(const std::string& bucket, const ChunkKey& key) override;
  Status ReadChunks(const std::string& bucket, const std::vector<ChunkInfo>& chunks,
                    const EachValue& each) override;
  StatusOr<std::vector<NamedBucket>> ListBuckets() override;
  StatusOr<NamedBucket> CreateBucket(const std::string& name,
                                     const BucketChange& properties) override;
  StatusOr<NamedBucket> SetBucket(const std::string& name, const BucketChange& change) override;

 private:
  class Calls;

  template <typename Request>
  StatusOr<NamedBucket> ChangeBucket(const std::string& name, const BucketChange& change);

  SimCluster* const cluster_;
  const std::function<Status()> reach_;
  const std::string mutation_;
  const std::uint64_t own_id_;
  Catalog catalog_;
};

}  // namespace carillon
