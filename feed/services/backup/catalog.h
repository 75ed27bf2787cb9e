#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "base/status.h"
#include "feed/services/backup/names.h"

// A catalog is a backup's index of one hour of one bucket: its chunks, where in the pack files
// their bytes are, and when each was saved and removed. A catalog file holds what one backup pass
// has added, so an hour's catalog is the union of its files. Pure. Format: docs/FORMATS.md,
// "Backups".
namespace carillon::backup {

inline constexpr std::string_view kPackMagic = "CRLNPAK1";
inline constexpr std::uint32_t kMaxPackBytes = 64U << 20;
// A time later than any backup pass. As an `as_of`, it selects the newest data.
inline constexpr std::uint64_t kLatest = std::numeric_limits<std::uint64_t>::max();

// A chunk key without its second and number.
struct Stream {
  std::string dc;
  std::string cell;
  std::string type;
  std::string subtype;
  friend auto operator<=>(const Stream&, const Stream&) = default;
};

struct Pack {
  FileId id;
  std::uint32_t bytes = 0;  // of the file
  friend bool operator==(const Pack&, const Pack&) = default;
};

// A catalog's entry for one chunk. It takes only 64 bytes, because an hour can have a million.
// Times are seconds since 1970, rounded up.
struct Line {
  static constexpr std::uint32_t kNoPack = std::numeric_limits<std::uint32_t>::max();

  std::uint64_t number = 0;
  std::uint64_t events = 0;
  std::uint64_t raw_bytes = 0;
  std::uint32_t second = 0;  // of the hour
  std::uint32_t stream = 0;  // an index of Catalog::streams
  std::uint32_t value_bytes = 0;
  std::uint32_t value_crc = 0;
  std::uint32_t dictionary = 0;  // the id that the value names; 0: none
  std::uint32_t pack = kNoPack;  // an index of Catalog::packs
  std::uint32_t offset = 0;
  std::uint32_t saved_at = 0;    // 0: only its removal was seen
  std::uint32_t removed_at = 0;  // 0: it is not removed

  // Whether the backup has the chunk's bytes. Those of a removed chunk may have been pruned, or
  // never saved.
  bool has_value() const { return pack != kNoPack; }
  bool IsRemovedAt(std::uint64_t time) const { return removed_at != 0 && removed_at <= time; }
  bool IsListedAt(std::uint64_t time) const {
    return saved_at != 0 && saved_at <= time && !IsRemovedAt(time);
  }
  // In the order of chunk keys.
  auto order() const { return std::tuple(second, stream, number); }
  friend bool operator==(const Line&, const Line&) = default;
};

struct Catalog {
  BucketHour hour;
  std::vector<Stream> streams;  // ascending
  std::vector<Pack> packs;      // by id
  std::vector<Line> lines;      // by key, each key once
  // Compression dictionaries, by DictionaryKeyOf. An hour's catalog files together have all that
  // its chunks need.
  std::map<ChunkKey, Bytes> dictionaries;

  ChunkKey KeyOf(const Line& line) const;
  ChunkInfo InfoOf(const Line& line) const;
  // Returns the chunk's compression dictionary; nullptr: the backup has lost it. Requires:
  // line.dictionary != 0.
  const Bytes* DictionaryOf(const Line& line) const;
  // Returns the entry of the chunk `key`; nullptr: there is none. Cost: two binary searches.
  const Line* Find(const ChunkKey& key) const;
  // The catalog's entries for the chunks whose second is in `range`.
  std::span<const Line> LinesIn(const EpochRange& range) const;
  // The latest time at which the backup saved a chunk of this catalog or recorded its removal.
  // Cost: reads every entry once.
  std::uint64_t LastChange() const;
  friend bool operator==(const Catalog&, const Catalog&) = default;
};

// Builds a Catalog from entries (lines) in any order. The result does not depend on that order.
//
// Entries with the same chunk key are merged: the result has the first time of saving, the first
// time of removal, and the copy of the chunk's bytes in the newest pack file. So all readers choose
// the same copy, and a prune never removes the copy that another prune relies on. Two exceptions:
// pruned bytes stay pruned, and a copy from which events were erased wins over newer pack files.
// Threads: one caller at a time. Memory: 64 bytes an entry.
class CatalogBuilder {
 public:
  explicit CatalogBuilder(BucketHour hour) { catalog_.hour = std::move(hour); }

  // Adds the entry `line` for the chunk `key`, whose bytes are in the pack file `pack`, if any. The
  // fields of `line` for the key and the pack file are set here. Requires: `key` is in the
  // catalog's hour.
  void Add(const ChunkKey& key, Line line, const std::optional<FileId>& pack);
  void AddPack(const Pack& pack);
  void AddDictionary(const ChunkKey& key, ByteSpan bytes);
  void AddAll(Catalog other);

  std::size_t lines() const { return catalog_.lines.size(); }
  // Returns the catalog. Its `streams` (dc, cell, type, and subtype) and `packs` (files of chunk
  // data) are only those that its entries refer to.
  // Requires: AddPack was called for each pack file that was passed to Add.
  Catalog Finish() &&;

 private:
  std::uint32_t IndexOf(Stream stream);
  std::uint32_t IndexOf(const FileId& pack);

  Catalog catalog_;
  std::map<Stream, std::uint32_t> streams_;
  std::map<FileId, std::uint32_t> packs_;
};

Bytes EncodeCatalog(const Catalog& catalog);
// Decodes a catalog file, and validates every index, size, and name. DATA_LOSS: it is damaged.
// FAILED_PRECONDITION: it has another format version.
StatusOr<Catalog> DecodeCatalog(ByteSpan file);

}  // namespace carillon::backup
