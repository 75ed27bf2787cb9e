#include "collector/pipeline/seals_file.h"

#include "base/checksum.h"
#include "base/coding.h"

namespace carillon {
namespace {

constexpr char kSealsFileName[] = "SEALS";
constexpr std::string_view kSealsMagic = "CRLNSEA2";
constexpr std::string_view kOldSealsMagic = "CRLNSEA1";  // only the former writers, as numbers
constexpr std::size_t kMaxSealsBytes = std::size_t{16} << 20;

void PutNames(Bytes* out, const std::vector<std::string>& names) {
  PutVarint(out, names.size());
  for (const std::string& name : names) PutString(out, name);
}

std::vector<std::string> TakeNames(Decoder* decoder) {
  std::vector<std::string> names;
  for (std::uint64_t left = decoder->Varint(); left > 0 && !decoder->failed(); --left) {
    names.emplace_back(decoder->String());
  }
  return names;
}

SealsFile DecodeSeals(ByteSpan bytes) {
  if (bytes.size() < sizeof(std::uint32_t)) return {};
  const ByteSpan checked = bytes.substr(0, bytes.size() - sizeof(std::uint32_t));
  if (LoadFixed<std::uint32_t>(bytes.data() + checked.size()) != Crc32c(checked)) return {};
  Decoder decoder(checked);
  const ByteSpan magic = decoder.Take(kSealsMagic.size());
  SealsFile file;
  if (magic == kOldSealsMagic) {
    while (decoder.remaining() > 0) {
      file.former.push_back(std::to_string(decoder.Fixed<std::uint64_t>()));
    }
  } else if (magic == kSealsMagic) {
    file.set_backs = decoder.Varint();
    file.former = TakeNames(&decoder);
    file.buckets = TakeNames(&decoder);
    file.wall_us = static_cast<std::int64_t>(decoder.Fixed<std::uint64_t>());
    file.steady_us = static_cast<std::int64_t>(decoder.Fixed<std::uint64_t>());
  }
  return decoder.Done() ? file : SealsFile();
}

}  // namespace

StatusOr<SealsFile> ReadSealsFile(FileSystem* files, const std::string& directory) {
  const std::string path = directory + "/" + kSealsFileName;
  if (!files->Exists(path)) return SealsFile();
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(files, path, kMaxSealsBytes));
  return DecodeSeals(bytes);
}

Status WriteSealsFile(FileSystem* files, const std::string& directory, const SealsFile& file) {
  Bytes bytes(kSealsMagic);
  PutVarint(&bytes, file.set_backs);
  PutNames(&bytes, file.former);
  PutNames(&bytes, file.buckets);
  PutFixed(&bytes, static_cast<std::uint64_t>(file.wall_us));
  PutFixed(&bytes, static_cast<std::uint64_t>(file.steady_us));
  PutFixed(&bytes, Crc32c(bytes));
  return ReplaceFile(files, directory, kSealsFileName, bytes);
}

}  // namespace carillon
