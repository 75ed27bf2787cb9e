#include <array>
#include <string>
#include <string_view>
#include <utility>

#include <archive.h>
#include <archive_entry.h>

#include "base/check.h"
#include "tools/load/byte_source.h"

namespace carillon {
namespace {

constexpr std::size_t kArchiveBlockBytes = 64 << 10;

// What macOS adds to its archives.
bool IsOfAFinder(std::string_view name) {
  const std::string_view file = name.substr(name.rfind('/') + 1);
  return name.starts_with("__MACOSX/") || file.starts_with("._") || file == ".DS_Store";
}

class ArchiveSource final : public ByteSource {
 public:
  ArchiveSource(std::unique_ptr<ByteSource> packed, EntryReader open)
      : packed_(std::move(packed)),
        open_(std::move(open)),
        archive_(::archive_read_new(), &::archive_read_free) {
    CHECK(archive_ != nullptr);
    for (const auto support :
         {::archive_read_support_filter_bzip2, ::archive_read_support_filter_xz,
          ::archive_read_support_filter_lz4, ::archive_read_support_filter_compress,
          ::archive_read_support_format_tar, ::archive_read_support_format_zip_streamable,
          ::archive_read_support_format_raw}) {
      CHECK(support(archive_.get()) == ARCHIVE_OK);
    }
  }

  StatusOr<std::size_t> Read(char* to, std::size_t size) override {
    if (!opened_) RETURN_IF_ERROR(OpenNext().status());
    if (file_ == nullptr || is_broken_) return 0;
    return file_->Read(to, size);
  }
  StatusOr<bool> NextFile() override {
    if (file_ != nullptr && !is_broken_) {  // which may be an archive too
      StatusOr<bool> more = file_->NextFile();
      if (!more.ok() || *more) return more;
    }
    file_.reset();
    return is_broken_ ? false : OpenNext();
  }
  ArchivedFile file() const override {
    ArchivedFile inner = file_ == nullptr ? ArchivedFile{} : file_->file();
    if (inner.name.empty()) return entry_;
    if (!entry_.name.empty()) inner.name = entry_.name + '/' + inner.name;
    return inner;
  }
  std::uint64_t position() const override { return packed_->position(); }

 private:
  // The bytes of the file that the archive stands at.
  class File final : public ByteSource {
   public:
    explicit File(ArchiveSource* all) : all_(all) {}
    StatusOr<std::size_t> Read(char* to, std::size_t size) override {
      const la_ssize_t got = ::archive_read_data(all_->archive_.get(), to, size);
      if (got < 0) return all_->Failure();
      return static_cast<std::size_t>(got);
    }
    std::uint64_t position() const override { return all_->position(); }

   private:
    ArchiveSource* const all_;
  };

  static la_ssize_t ReadPacked(archive* /*archive*/, void* self, const void** bytes) {
    auto* const all = static_cast<ArchiveSource*>(self);
    const StatusOr<std::size_t> got = all->packed_->Read(all->block_.data(), kArchiveBlockBytes);
    *bytes = all->block_.data();
    if (got.ok()) return static_cast<la_ssize_t>(*got);
    all->failure_ = got.status();
    return ARCHIVE_FATAL;
  }

  Status Failure() {
    is_broken_ = true;
    if (!failure_.ok()) return failure_;
    const char* why = ::archive_error_string(archive_.get());
    return DataLoss("the input cannot be unpacked before byte {}: {}", position(),
                    why != nullptr ? why : "damaged");
  }

  // False at the end.
  StatusOr<bool> OpenNext() {
    if (!std::exchange(opened_, true) &&
        ::archive_read_open(archive_.get(), this, nullptr, &ReadPacked, nullptr) < ARCHIVE_WARN) {
      return Failure();
    }
    while (true) {
      archive_entry* entry = nullptr;
      const int result = ::archive_read_next_header(archive_.get(), &entry);
      if (result == ARCHIVE_EOF) return false;
      if (result < ARCHIVE_WARN) return Failure();
      const char* name = ::archive_entry_pathname(entry);
      if (::archive_entry_filetype(entry) != AE_IFREG) continue;
      if (name != nullptr && IsOfAFinder(name)) continue;
      if (name != nullptr && name == std::string_view("[Content_Types].xml")) {
        is_broken_ = true;
        return InvalidArgument("office documents are not supported: save the table as CSV");
      }
      const bool has_name =
          name != nullptr && ::archive_format(archive_.get()) != ARCHIVE_FORMAT_RAW;
      entry_ = {has_name ? name : "", ::archive_entry_mtime(entry)};
      ASSIGN_OR_RETURN(file_, open_(std::make_unique<File>(this)));
      return true;
    }
  }

  const std::unique_ptr<ByteSource> packed_;
  const EntryReader open_;
  std::array<char, kArchiveBlockBytes> block_;
  Status failure_;  // of `packed_`
  const std::unique_ptr<archive, decltype(&::archive_read_free)> archive_;
  std::unique_ptr<ByteSource> file_;
  ArchivedFile entry_;
  bool opened_ = false;
  bool is_broken_ = false;
};

}  // namespace

std::unique_ptr<ByteSource> Unarchive(std::unique_ptr<ByteSource> packed, EntryReader open) {
  return std::make_unique<ArchiveSource>(std::move(packed), std::move(open));
}

}  // namespace carillon
