#include <array>

#include "base/ingest/decompressor.h"
#include "tools/load/byte_source.h"

namespace carillon {
namespace {

constexpr std::size_t kBlockBytes = 64 << 10;

class UnpackedSource final : public ByteSource {
 public:
  UnpackedSource(std::unique_ptr<ByteSource> packed, StreamFormat format, const char* name)
      : packed_(std::move(packed)), decompressor_(format, kZstdFileWindowLog), name_(name) {}

  StatusOr<std::size_t> Read(char* to, std::size_t size) override {
    while (!ended_) {
      const StatusOr<std::size_t> got = decompressor_.Read(&input_, to, size);
      if (!got.ok()) {
        ended_ = true;
        return DataLoss("{} data is damaged before byte {}: {}", name_, position(),
                        Message(got.status()));
      }
      if (*got > 0) return *got;
      ended_ = true;  // unless more input comes
      ASSIGN_OR_RETURN(const std::size_t filled, packed_->Read(block_.data(), block_.size()));
      if (filled == 0 && !input_is_empty_ && !decompressor_.is_complete()) {
        return DataLoss("{} data ends early, at byte {}", name_, position());
      }
      input_ = {block_.data(), filled};
      input_is_empty_ = false;
      ended_ = filled == 0;
    }
    return 0;
  }
  std::uint64_t position() const override { return packed_->position(); }

 private:
  const std::unique_ptr<ByteSource> packed_;
  Decompressor decompressor_;
  const char* const name_;
  std::array<char, kBlockBytes> block_;
  std::string_view input_;      // the part of block_ that is not consumed yet
  bool input_is_empty_ = true;  // an empty file is no error
  bool ended_ = false;
};

}  // namespace

std::unique_ptr<ByteSource> Gunzip(std::unique_ptr<ByteSource> packed) {
  return std::make_unique<UnpackedSource>(std::move(packed), StreamFormat::kGzip, "gzip");
}

std::unique_ptr<ByteSource> Unzstd(std::unique_ptr<ByteSource> packed) {
  return std::make_unique<UnpackedSource>(std::move(packed), StreamFormat::kZstd, "zstd");
}

}  // namespace carillon
