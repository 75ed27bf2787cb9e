#include "server/query/counts/count_file.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/coding.h"
#include "server/query/counts/count_block.h"

namespace carillon {
namespace {

constexpr std::string_view kCountMagic = "CRLNCNT1";

}  // namespace

Bytes EncodeCountFile(const std::string& bucket, const CountCache::Hours& hours) {
  Bytes out(kCountMagic);
  PutString(&out, bucket);
  for (const auto& [number, hour] : hours) {
    PutVarint(&out, number);
    PutFixed(&out, hour.token.low);
    PutFixed(&out, hour.token.high);
    PutVarint(&out, hour.ttl);
    PutString(&out, *hour.block);
  }
  PutFixed(&out, Crc32c(out));
  return out;
}

StatusOr<std::pair<std::string, CountCache::Hours>> DecodeCountFile(ByteSpan bytes) {
  const ByteSpan content =
      bytes.substr(0, bytes.size() - std::min(bytes.size(), sizeof(std::uint32_t)));
  if (!content.starts_with(kCountMagic) ||
      Decoder(bytes.substr(content.size())).Fixed<std::uint32_t>() != Crc32c(content)) {
    return DataLoss("the file is damaged, or of another version");
  }
  Decoder decoder(content.substr(kCountMagic.size()));
  const std::string bucket(decoder.String());
  CountCache::Hours hours;
  while (decoder.remaining() > 0) {
    CountCache::Hour& hour = hours[decoder.Varint()];
    hour.token.low = decoder.Fixed<std::uint64_t>();
    hour.token.high = decoder.Fixed<std::uint64_t>();
    hour.ttl = decoder.Varint();
    hour.block = std::make_shared<const Bytes>(decoder.String());
    RETURN_IF_ERROR(CountBlock::Decode(*hour.block).status());
  }
  return std::pair(bucket, std::move(hours));
}

}  // namespace carillon
