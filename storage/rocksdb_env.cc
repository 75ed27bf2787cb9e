#include "storage/rocksdb_env.h"

#include <rocksdb/file_system.h>

#include <memory>
#include <string>
#include <utility>

#include "base/process/work.h"
#include "storage/disk_watchdog.h"

namespace carillon {
namespace {

class WatchedIndexReader final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  WatchedIndexReader(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string path)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    const WatchedCall call("read", path_);
    return target()->Read(offset, size, options, result, scratch, debug);
  }
  rocksdb::IOStatus MultiRead(rocksdb::FSReadRequest* requests, std::size_t count,
                              const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* debug) override {
    const WatchedCall call("read", path_);
    return target()->MultiRead(requests, count, options, debug);
  }

 private:
  const std::string path_;
};

class WatchedIndexWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  WatchedIndexWriter(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)) {}

  using FSWritableFileOwnerWrapper::Append;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    const WatchedCall call("write", path_);
    return target()->Append(data, options, debug);
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    const WatchedCall call("sync", path_);
    return target()->Sync(options, debug);
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    const WatchedCall call("sync", path_);
    return target()->Fsync(options, debug);
  }

 private:
  const std::string path_;
};

class WatchedIndexFiles final : public rocksdb::FileSystemWrapper {
 public:
  WatchedIndexFiles() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "carillon.Watched"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    const WatchedCall call("lookup", path);
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<WatchedIndexReader>(std::move(*file), path);
    return status;
  }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    const WatchedCall call("lookup", path);
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<WatchedIndexWriter>(std::move(*file), path);
    return status;
  }
};

rocksdb::Env* NewWatchedEnv() {
  rocksdb::Env* const env =
      rocksdb::NewCompositeEnv(std::make_shared<WatchedIndexFiles>()).release();
  env->SetBackgroundThreads(1, rocksdb::Env::Priority::HIGH);
  env->SetBackgroundThreads(1, rocksdb::Env::Priority::LOW);
  env->Schedule([](void*) { ClassifyThread(WorkKind::kCompaction, "rocksdb:low"); }, nullptr,
                rocksdb::Env::Priority::LOW);
  return env;
}

}  // namespace

rocksdb::Env* WatchedRocksdbEnv() {
  static rocksdb::Env* const env = NewWatchedEnv();
  return env;
}

}  // namespace carillon
