#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "feed/services/copy/time_text.h"

// The names of a backup's files (docs/FORMATS.md, "Backups"). Pure.
namespace carillon::backup {

inline constexpr char kIdentityName[] = "identity";
inline constexpr char kStatesRoot[] = "states/";
inline constexpr char kPacksRoot[] = "packs/";
inline constexpr char kCatalogsRoot[] = "catalogs/";
inline constexpr char kPassesRoot[] = "passes/";
// A receipt records that a file was written, so that its loss is noticed. The receipt of the file X
// is the empty file "receipts/X", or "receipts/X.TOKEN".
inline constexpr char kReceiptsRoot[] = "receipts/";

// The last part of a file's name. No two files get the same one.
struct FileId {
  std::uint64_t time = 0;  // when it was made, in seconds since 1970
  std::uint64_t random = 0;
  friend auto operator<=>(const FileId&, const FileId&) = default;
};
// An id that is greater than `after`, also if the clock has gone back.
FileId NextFileId(const FileId& after, std::uint64_t now, std::uint64_t random);
// Formats the id as in file names: "20261226T041500Z-0123456789abcdef".
std::string ToString(const FileId& id);

// A bucket from its creation to its removal. A new bucket with the same name has the next number.
struct BucketLife {
  std::string name;
  std::uint64_t number = 1;
  friend auto operator<=>(const BucketLife&, const BucketLife&) = default;
};
// Returns the bucket's directory, such as "packs/events~1/".
std::string DirectoryOf(std::string_view root, const BucketLife& bucket);

struct BucketHour {
  BucketLife bucket;
  std::uint64_t hour = 0;  // since 1970
  friend auto operator<=>(const BucketHour&, const BucketHour&) = default;
};
// Returns the hour's directory, such as "packs/events~1/2026-12-26T04/".
std::string DirectoryOf(std::string_view root, const BucketHour& hour);

std::string StateName(const FileId& id);
std::string PackName(const BucketHour& hour, const FileId& id);
std::string CatalogName(const BucketHour& hour, const FileId& id);
// Returns the name of the receipt, an empty file which records that `file` was written. If the
// catalog files so far cover all of their hour, `token` is the cluster's digest of that hour's
// commits, and becomes part of the name. Otherwise it is empty.
std::string ReceiptName(std::string_view file, ByteSpan token);

struct ParsedName {
  std::optional<std::uint64_t> hour;  // nullopt: of a state, or of a list of gaps
  FileId id;
  Bytes token;  // of a receipt
};
// nullopt: no file of a backup has this name.
std::optional<ParsedName> ParseName(std::string_view name);
// Parses the hour from a directory name of DirectoryOf, such as "packs/events~1/2026-12-26T04/".
// nullopt: `name` is not the directory of an hour.
std::optional<std::uint64_t> ParseHourDirectory(std::string_view name);

}  // namespace carillon::backup
