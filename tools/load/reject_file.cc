#include "tools/load/reject_file.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

namespace carillon {

Status RejectFile::Failed() const {
  return Unavailable("reject file {}: {}", path_, std::strerror(errno));
}

Status RejectFile::Add(std::string_view source) {
  if (count_ == 0) file_.reset(std::fopen(path_.c_str(), keeps_ ? "ae" : "we"));
  if (file_ == nullptr) return Failed();
  if (max_bytes_ != 0 && bytes_ >= max_bytes_) RETURN_IF_ERROR(Rotate());
  ++count_;
  bytes_ += source.size() + 1;
  const bool written = std::fwrite(source.data(), 1, source.size(), file_.get()) == source.size() &&
                       std::fputc('\n', file_.get()) != EOF;
  return written ? OkStatus() : Failed();
}

// A device, such as /dev/stderr, keeps its name. A file that was removed is made again.
Status RejectFile::Rotate() {
  std::error_code ignored;  // the type shows it
  const auto type = std::filesystem::symlink_status(path_, ignored).type();
  const bool is_regular = type == std::filesystem::file_type::regular;
  if (is_regular && std::rename(path_.c_str(), (path_ + ".1").c_str()) != 0) return Failed();
  bytes_ = 0;
  if (!is_regular && type != std::filesystem::file_type::not_found) return OkStatus();
  ++rotations_;
  file_.reset(std::fopen(path_.c_str(), "we"));
  return file_ == nullptr ? Failed() : OkStatus();
}

void RejectFile::Flush() {
  if (file_ != nullptr) (void)std::fflush(file_.get());  // the stream remembers an error
}

Status RejectFile::Close() {
  if (file_ == nullptr) return OkStatus();
  const bool has_failed = std::ferror(file_.get()) != 0;
  return std::fclose(file_.release()) == 0 && !has_failed ? OkStatus() : Failed();
}

std::string DefaultRejectPath(std::string_view input) {
  if (input == "-") return "stdin.rejects";
  const std::size_t slash = input.rfind('/');
  if (slash != std::string_view::npos) input.remove_prefix(slash + 1);
  return std::string(input) + ".rejects";
}

}  // namespace carillon
