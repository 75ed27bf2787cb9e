#include "storage/offline_store.h"

#include "base/random.h"
#include "storage/data_directory.h"
#include "storage/index.h"

namespace carillon {

StatusOr<std::unique_ptr<Store>> OpenOffline(FileSystem* files, KeyValueFactory* indexes,
                                             const std::vector<std::string>& directories) {
  StoreOptions options{.files = files,
                       .indexes = indexes,
                       .clock = &SystemClock(),
                       .directories = directories,
                       .identity = {},
                       .random_seed = RandomSeed(),
                       .ballast_bytes = 0};
  for (const std::string& directory : directories) {
    ASSIGN_OR_RETURN(const auto identity, ReadIdentity(files, directory));
    if (!identity) return FailedPrecondition("{} is not a data directory", directory);
    ASSIGN_OR_RETURN(const auto lock, files->Lock(directory + "/LOCK"));
    ASSIGN_OR_RETURN(auto entries, indexes->Open(directory + "/index"));
    ASSIGN_OR_RETURN(const auto numbering, Index(std::move(entries)).Numbering());
    if (numbering) options.partition_bits = numbering->bits;
  }
  return Store::Open(options);
}

}  // namespace carillon
