#include "tools/load/input_files.h"

namespace carillon {
namespace {

// The current file of a source that outlives it.
class CurrentFile final : public ByteSource {
 public:
  explicit CurrentFile(ByteSource* source) : source_(source) {}
  StatusOr<std::size_t> Read(char* to, std::size_t size) override {
    return source_->Read(to, size);
  }
  std::uint64_t position() const override { return source_->position(); }
  bool IsReady(std::chrono::milliseconds wait) override { return source_->IsReady(wait); }
  ArchivedFile file() const override { return source_->file(); }

 private:
  ByteSource* const source_;
};

}  // namespace

void ForEachFile(ByteSource* source, InputFormat format, const FieldChoices& choices,
                 const FileAge& age, const FileVisitor& visit) {
  for (StatusOr<bool> more = true; more.value_or(true); more = source->NextFile()) {
    const StatusOr<std::unique_ptr<InputReader>> reader =
        more.ok() ? InputReader::Open(std::make_unique<CurrentFile>(source), format, choices, age)
                  : more.status();
    const std::string name = source->file().name;
    if (!(reader.ok() ? visit(name, reader->get()) : visit(name, reader.status()))) return;
  }
}

}  // namespace carillon
