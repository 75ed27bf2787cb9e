#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/status.h"

namespace carillon {

// The bytes of a file with their SHA-256, which manifests and S3 both need. Cost: one pass.
class FileContent {
 public:
  explicit FileContent(Bytes bytes);

  ByteSpan bytes() const { return bytes_; }
  const std::string& sha256() const { return sha256_; }  // 32 bytes

 private:
  const Bytes bytes_;
  const std::string sha256_;
};

// Where exported files go. A name is a path below it: "2026/12/24/10/x.ndjson.zst". Threads: any.
class Destination {
 public:
  // "s3://BUCKET/PREFIX" or a folder, which need not be there. Looks at neither. INVALID_ARGUMENT:
  // it is neither. FAILED_PRECONDITION: no credentials.
  static StatusOr<std::unique_ptr<Destination>> Open(const std::string& text);
  virtual ~Destination() = default;

  // Whether files can be put there, as far as that can be told without one. Errors as Put.
  virtual Status Check() = 0;

  // The same text for the same place, however it was written.
  virtual const std::string& place() const = 0;
  // Whether another place() is known to be this destination, such as a directory through a link.
  virtual bool IsAlso(const std::string& other) const { return other == place(); }

  // Whether it is known to hold no file at all.
  virtual bool IsEmpty() const { return false; }

  // Readers see the whole file or none; one that is there is replaced. OK: it is kept.
  // UNAVAILABLE: try again later. Other errors: it will not be better later.
  // `is_wanted` is asked until the last moment: a process that was stopped meanwhile must not write
  // over what others have made since. ABORTED: it said no.
  using IsWanted = std::function<bool()>;
  virtual Status Put(const std::string& name, const FileContent& content,
                     const IsWanted& is_wanted) = 0;
  // The same, but ALREADY_EXISTS if a file is there. Some S3 servers replace it all the same.
  virtual Status Create(const std::string& name, const FileContent& content,
                        const IsWanted& is_wanted) = 0;

  // At most the first `max_bytes` of a file, and its size. nullopt: there is none.
  // PERMISSION_DENIED: reading is not allowed; S3 may also say so of a file that is not there.
  // Other errors as Put.
  virtual StatusOr<std::optional<Bytes>> Read(const std::string& name, std::size_t max_bytes) = 0;
  virtual StatusOr<std::optional<std::uint64_t>> SizeOf(const std::string& name) = 0;

  // OK as well if there is none.
  virtual Status Remove(const std::string& name) = 0;
  // Gives up what is under way, and all that comes: ABORTED.
  virtual void Stop() {}
};

}  // namespace carillon
