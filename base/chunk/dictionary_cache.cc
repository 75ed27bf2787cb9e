#include "base/chunk/dictionary_cache.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

// The dictionaries in all caches of the process. A node has a cache for each of its readers, and
// they read the same chunks. Each cache fetches the bytes with its own rights, but they share the
// loaded dictionary, which can be 30 times as large. Threads: any, at once.
class SharedDictionaries {
 public:
  static SharedDictionaries& OfProcess() {
    static auto* const shared = new SharedDictionaries;  // threads may read during the exit
    return *shared;
  }

  // Returns the dictionary with the same bytes if one is in use, and otherwise `loaded`.
  std::shared_ptr<const Dictionary> Share(std::shared_ptr<const Dictionary> loaded) {
    const std::lock_guard lock(mutex_);
    std::erase_if(by_id_, [](const auto& entry) { return entry.second.expired(); });
    std::weak_ptr<const Dictionary>& known = by_id_[loaded->id()];
    // Dictionaries of different types or clusters can have the same id.
    if (auto other = known.lock(); other && other->bytes() == loaded->bytes()) return other;
    known = loaded;
    return loaded;
  }

 private:
  std::mutex mutex_;
  std::map<std::uint32_t, std::weak_ptr<const Dictionary>> by_id_;
};

}  // namespace

std::shared_ptr<const Dictionary> DictionaryCache::Find(const ChunkKey& key) {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(key);
  if (found == entries_.end()) return nullptr;
  found->second.used = ++clock_;
  return found->second.dictionary;
}

StatusOr<std::shared_ptr<const Dictionary>> DictionaryCache::Keep(const ChunkKey& key,
                                                                  StatusOr<Bytes> fetched) {
  const auto named = [&key](const Status& status) {
    return Annotate(status, fmt::format("the chunk's compression dictionary {} in bucket {}",
                                        ToString(key), kDictionaryBucket));
  };
  if (!fetched.ok()) return named(fetched.status());
  auto dictionary = Dictionary::Load(*std::move(fetched));
  if (!dictionary.ok()) return named(dictionary.status());
  if ((*dictionary)->id() != key.number) {
    return named(
        DataLoss("the stored dictionary has the id {}, which differs from the id in its key",
                 (*dictionary)->id()));
  }
  auto shared = SharedDictionaries::OfProcess().Share(*std::move(dictionary));
  const std::lock_guard lock(mutex_);
  if (entries_.size() >= kMaxDictionaries) {
    entries_.erase(std::min_element(
        entries_.begin(), entries_.end(),
        [](const auto& a, const auto& b) { return a.second.used < b.second.used; }));
  }
  entries_[key] = {.dictionary = shared, .used = ++clock_};
  return shared;
}

}  // namespace carillon
