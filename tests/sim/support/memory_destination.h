#pragma once

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <mutex>
#include <set>
#include <string>

#include "base/check.h"
#include "feed/services/destination/destination.h"

namespace carillon::backup {

// The files of a backup, in memory. After `changes_left` changes it refuses all others, as if its
// user were killed.
class MemoryDestination final : public Destination {
 public:
  std::map<std::string, Bytes> files;
  std::set<std::string> garbled_once;
  int changes_left = std::numeric_limits<int>::max();
  // Is called with the name before each change, in place of another process.
  std::function<void(const std::string&)> before_change = [](const std::string&) {};

  Status Check() override { return OkStatus(); }
  const std::string& place() const override { return place_; }
  Status Put(const std::string& name, const FileContent&, const IsWanted&) override {
    CHECK(false);  // a backup never replaces a file
    return Unimplemented("{}", name);
  }
  Status Create(const std::string& name, const FileContent& content, const IsWanted&) override {
    before_change(name);
    const std::lock_guard lock(mutex_);
    if (--changes_left < 0) return Aborted("killed");
    const bool is_new = files.emplace(name, content.bytes()).second;
    CHECK(is_new);
    return OkStatus();
  }
  Status Remove(const std::string& name) override {
    before_change(name);
    const std::lock_guard lock(mutex_);
    if (--changes_left < 0) return Aborted("killed");
    files.erase(name);
    return OkStatus();
  }
  StatusOr<std::optional<Bytes>> Get(const std::string& name, FileRange range) override {
    const std::lock_guard lock(mutex_);
    if (!files.contains(name)) return std::nullopt;
    if (garbled_once.erase(name) > 0) return Bytes("<Error/>");
    return files[name].substr(std::min(range.offset, files[name].size()), range.length);
  }
  StatusOr<std::optional<std::uint64_t>> SizeOf(const std::string& name) override {
    const std::lock_guard lock(mutex_);
    if (!files.contains(name)) return std::nullopt;
    return files[name].size();
  }
  StatusOr<FilePage> List(const FileQuery& query) override {
    const std::lock_guard lock(mutex_);
    FilePage page;
    for (const auto& [name, bytes] : files) {
      if (!name.starts_with(query.prefix)) continue;
      const std::size_t slash = name.find('/', query.prefix.size());
      if (query.is_shallow && slash != std::string::npos) {
        page.directories.push_back(name.substr(0, slash + 1));
      } else {
        page.files.push_back({name, bytes.size()});
      }
    }
    return page;
  }

 private:
  const std::string place_ = "memory";
  std::mutex mutex_;
};

}  // namespace carillon::backup
