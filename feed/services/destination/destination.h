#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// The bytes of a file with their SHA-256, which manifests and S3 both need.
// Move the bytes in: no destination copies them. Threads: any.
class FileContent {
 public:
  explicit FileContent(Bytes bytes) : bytes_(std::move(bytes)) {}
  explicit FileContent(SharedBytes bytes) : bytes_(std::move(bytes)) {}

  ByteSpan bytes() const { return bytes_.view(); }
  // The SHA-256 of the content, as 32 raw bytes. The first call computes it.
  const std::string& sha256() const;

 private:
  const SharedBytes bytes_;
  mutable std::once_flag is_hashed_;
  mutable std::string sha256_;
};

// A part of a file. By default it is the whole file.
struct FileRange {
  std::uint64_t offset = 0;
  std::uint64_t length = std::numeric_limits<std::uint64_t>::max();
};

struct ListedFile {
  std::string name;  // the whole name, with the prefix
  std::uint64_t size = 0;
  friend bool operator==(const ListedFile&, const ListedFile&) = default;
};

struct FileQuery {
  std::string prefix = {};  // of the names; it need not end with '/'
  // Names with a '/' after the prefix are not listed. Their directories are.
  bool is_shallow = false;
  std::string token = {};          // FilePage::next of the page before
  std::size_t max_entries = 1000;  // of one page; at least 1
};

// A page may be short, or even empty, although more pages follow.
struct FilePage {
  std::vector<ListedFile> files;
  std::vector<std::string> directories;  // "events/2026/"; a directory may be empty
  std::string next;                      // empty: this page is the last
};

// The warning for a user who erases events in a destination that KeepsVersions.
inline constexpr char kKeptVersionsWarning[] =
    "the S3 bucket has versioning, so the removed events are not erased: they stay in noncurrent "
    "versions until a lifecycle rule expires those";

// Stores files: exports, archives, and backups. A name is a path below the destination:
// "2026/12/24/10/x.ndjson.zst". Threads: any, at once. Connections to S3 are kept and reused.
class Destination {
 public:
  // "s3://BUCKET/PREFIX" or a directory, which need not exist. Writes nothing. INVALID_ARGUMENT: it
  // is neither, or a new directory would have a name such as "gs:/x", "host:/x", or "~/x".
  // FAILED_PRECONDITION: no credentials. They are renewed before they expire.
  static StatusOr<std::unique_ptr<Destination>> Open(const std::string& text);
  // As Open, but it needs no credentials yet. The first request looks for them, and is UNAVAILABLE
  // without them.
  static StatusOr<std::unique_ptr<Destination>> OpenWithoutCredentials(const std::string& text);
  virtual ~Destination() = default;

  // Checks that files can be written, as far as that is possible without writing one. Errors as
  // Put.
  virtual Status Check() = 0;

  // The canonical name of the destination, the same for every way of spelling it.
  virtual const std::string& place() const = 0;
  // Whether another place() is known to be this destination, such as a directory through a link.
  virtual bool IsAlso(const std::string& other) const { return other == place(); }

  // Whether it is known to hold no file at all.
  virtual bool IsEmpty() const { return false; }

  // Writes a file atomically, and replaces an existing one. OK: the file is durable. UNAVAILABLE:
  // try again later. Other errors are permanent. `is_wanted` is checked until the last moment, so
  // that a process that was suspended does not overwrite a newer file. ABORTED: it returned false.
  using IsWanted = std::function<bool()>;
  virtual Status Put(const std::string& name, const FileContent& content,
                     const IsWanted& is_wanted) = 0;
  // As Put, but ALREADY_EXISTS if the file exists. After UNAVAILABLE that file can be the caller's
  // own. An S3 server that ignores If-None-Match replaces the file.
  virtual Status Create(const std::string& name, const FileContent& content,
                        const IsWanted& is_wanted) = 0;

  // The bytes of a range, which are fewer if the file ends first. nullopt: there is no such file.
  // PERMISSION_DENIED: reading is not allowed; S3 may also say so of a file that is not there.
  // Other errors as Put.
  virtual StatusOr<std::optional<Bytes>> Get(const std::string& name, FileRange range) = 0;
  StatusOr<std::optional<Bytes>> Read(const std::string& name, std::size_t max_bytes) {
    return Get(name, {.length = max_bytes});
  }
  virtual StatusOr<std::optional<std::uint64_t>> SizeOf(const std::string& name) = 0;

  // One page of the files whose names have a prefix. Files that are still being written are not
  // listed. The order depends on the server. Errors as Get.
  virtual StatusOr<FilePage> List(const FileQuery& query) = 0;
  // Calls List until its last page, and returns all results in one FilePage, sorted by name.
  StatusOr<FilePage> ListAll(FileQuery query);

  // Also OK if the file does not exist.
  virtual Status Remove(const std::string& name) = 0;
  // Whether an answer has shown that the server keeps removed and replaced files as old versions.
  virtual bool KeepsVersions() const { return false; }
  // Removes the unfinished files that killed writers have left, which List does not show, if they
  // were last written before `time`. Cost: may visit every file.
  virtual Status RemoveLeftovers(WallTime /*time*/) { return OkStatus(); }
  // Cancels the running requests and all later ones, with ABORTED.
  virtual void Stop() {}

 protected:
  virtual Status FindCredentials() { return OkStatus(); }
};

}  // namespace carillon
