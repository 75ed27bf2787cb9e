#include "feed/exports/store_events.h"

namespace carillon {

StatusOr<ExportedFile> StoreEvents(EventFile* events, const std::string& path,
                                   std::uint64_t damaged, bool late, Destination* destination,
                                   const Destination::IsWanted& is_wanted) {
  ExportedFile file{.name = path.substr(path.rfind('/') + 1),
                    .events = events->events(),
                    .raw_bytes = events->raw_bytes(),
                    .damaged = damaged,
                    .late = late};
  if (file.events == 0) {
    RETURN_IF_ERROR(destination->Remove(path));
    return file;
  }
  const FileContent content(events->Take());
  file.bytes = content.bytes().size();
  file.sha256 = HexOf(content.sha256());
  RETURN_IF_ERROR(destination->Put(path, content, is_wanted));
  return file;
}

}  // namespace carillon
