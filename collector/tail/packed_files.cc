#include "collector/tail/packed_files.h"

#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/ingest/decompressor.h"
#include "collector/tail/tail_file_copies.h"

namespace carillon {
namespace {

constexpr std::size_t kPieceBytes = 256 << 10;
constexpr std::size_t kMaxTried = 10'000;

// Unlike Decompressor, gzread ignores bytes after the last member, and passes a plain file through.
Status UnpackGzip(const std::string& path, const UnpackedBytes& take) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return Unavailable("{}: {}", path, std::strerror(errno));
  gzFile_s* const file = ::gzdopen(descriptor, "rb");
  if (file == nullptr) {
    ::close(descriptor);
    return Unavailable("{}: out of memory", path);
  }
  std::string piece(kPieceBytes, '\0');
  bool wanted = true;
  int got = 0;
  int error = Z_OK;  // zlib 1.3.2 forgets a truncation at the next read
  while (wanted && error == Z_OK && (got = ::gzread(file, piece.data(), kPieceBytes)) > 0) {
    ::gzerror(file, &error);
    wanted = take({piece.data(), static_cast<std::size_t>(got)});
  }
  const int closed = ::gzclose_r(file);
  const bool whole = !wanted || (got == 0 && closed == Z_OK);
  return whole ? OkStatus() : DataLoss("{}: corrupt or still incomplete", path);
}

Status UnpackZstd(const std::string& path, const UnpackedBytes& take) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return Unavailable("{}: {}", path, std::strerror(errno));
  Decompressor decompressor(StreamFormat::kZstd, kZstdFileWindowLog);
  std::string packed(kPieceBytes, '\0');
  std::string piece(kPieceBytes, '\0');
  std::string_view rest;
  bool whole = false;
  while (!whole) {
    const StatusOr<std::size_t> size = decompressor.Read(&rest, piece.data(), piece.size());
    if (!size.ok()) break;
    if (*size > 0) {
      whole = !take({piece.data(), *size});
      continue;
    }
    const ssize_t got = ::read(descriptor, packed.data(), packed.size());
    whole = got == 0 && decompressor.is_complete();
    if (got <= 0) break;
    rest = {packed.data(), static_cast<std::size_t>(got)};
  }
  ::close(descriptor);
  return whole ? OkStatus() : DataLoss("{}: corrupt or still incomplete", path);
}

// Writes what is behind `from` to `file`, at its place, and keeps both ends in mind.
struct Unpacking {
  std::uint64_t from = 0;
  OpenFile file;
  SeenFile* seen = nullptr;
  Status status;

  bool Take(std::string_view bytes) {
    const std::uint64_t at = seen->size;
    if (at < kTailHeadBytes) {
      seen->head += bytes.substr(0, kTailHeadBytes - seen->head.size());
      status = file.Write(0, seen->head);
    }
    seen->size += bytes.size();
    seen->end += bytes.substr(bytes.size() - std::min(bytes.size(), kTailBeforeBytes));
    seen->end.erase(0, seen->end.size() - std::min(seen->end.size(), kTailBeforeBytes));
    const std::uint64_t skipped = std::min<std::uint64_t>(from - std::min(from, at), bytes.size());
    if (status.ok()) status = file.Write(at + skipped, bytes.substr(skipped));
    if (status.ok() && seen->size > from + PackedFiles::kMaxUnpackedBytes) {
      status = ResourceExhausted(
          "the compressed file is too large to recover: it has more than {} unread bytes",
          PackedFiles::kMaxUnpackedBytes);
    }
    return status.ok();
  }
};

}  // namespace

Status Unpack(const std::string& path, const UnpackedBytes& take) {
  if (path.ends_with(".gz")) return UnpackGzip(path, take);
  if (path.ends_with(".zst")) return UnpackZstd(path, take);
  return Unimplemented("{}: only .gz and .zst files can be decompressed", path);
}

void PackedFiles::Fail(const std::string& path, const Status& status) {
  ++unread_;
  notes_.push_back(
      fmt::format("{}: {}: any unread lines of this file are skipped", path, Message(status)));
}

bool PackedFiles::Look(const std::vector<const TailFile*>& missed, SeenFile* seen) {
  if (missed.empty()) return false;
  Tried& tried = tried_[seen->identity];
  const std::uint64_t newest = missed.back()->number;
  const bool is_first = tried.newest == 0;
  if (tried.size == seen->size && tried.newest >= newest) return false;
  tried = {.size = seen->size, .newest = newest};
  std::string head;
  Status status = Unpack(seen->path, [&head](std::string_view bytes) {
    head += bytes.substr(0, kTailHeadBytes - head.size());
    return head.size() < kTailHeadBytes;
  });
  // It may have been renamed since it was seen: then the next look tries again.
  const auto has_moved = [&] {
    FileLook look;
    if (LookAtFile(AT_FDCWD, seen->path.c_str(), 0, &look) && look.identity == seen->identity) {
      return false;
    }
    tried_.erase(seen->identity);
    return true;
  };
  if (has_moved()) return false;
  if (is_first && status.code() == StatusCode::kUnimplemented) Fail(seen->path, status);
  if (head.empty()) return false;
  std::uint64_t from = ~std::uint64_t{0};
  for (const TailFile* file : missed) {
    if (BeginAlike(head, file->head)) {
      from = std::min(from, file->offset - BytesBefore(file->offset));
    }
  }
  if (from == ~std::uint64_t{0}) return false;
  auto file = OpenFile::MakeUnnamed(directory_);
  if (!file.ok()) {
    Fail(seen->path, file.status());
    return false;
  }
  const std::uint64_t packed_size = std::exchange(seen->size, 0);
  Unpacking unpacking{.from = from, .file = *std::move(file), .seen = seen};
  status = Unpack(seen->path, [&](std::string_view bytes) { return unpacking.Take(bytes); });
  if (has_moved()) return false;
  if (status.ok()) status = unpacking.status;
  if (!status.ok()) {
    // What is still being packed is looked at again when it has grown.
    if (status.code() != StatusCode::kDataLoss) Fail(seen->path, status);
    seen->size = packed_size;
    return false;
  }
  unpacked_.insert_or_assign(seen->identity, std::move(unpacking.file));
  return true;
}

const OpenFile* PackedFiles::Find(const FileIdentity& identity) const {
  const auto found = unpacked_.find(identity);
  return found == unpacked_.end() ? nullptr : &found->second;
}

OpenFile PackedFiles::Take(const FileIdentity& identity) {
  return std::move(unpacked_.extract(identity).mapped());
}

void PackedFiles::Clear(const std::vector<const TailFile*>& missed) {
  // Its uncompressed file was preferred, and has gone since.
  for (const auto& [identity, file] : unpacked_) {
    for (const TailFile* one : missed) {
      if (CrcBeforeOf(file, one->offset) == one->before) tried_.erase(identity);
    }
  }
  unpacked_.clear();
  if (tried_.size() > kMaxTried) tried_.clear();
}

}  // namespace carillon
