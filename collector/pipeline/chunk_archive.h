#pragma once

#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "base/status.h"

namespace carillon {

// Receives committed chunks for archiving, before the outbox (the spool's log of chunks to send)
// deletes them.
//
// Threads: Keep has one caller at a time; any thread may call bytes().
class ChunkArchive {
 public:
  virtual ~ChunkArchive() = default;

  // Archives chunks, given as records of the spool's log of chunks to send (see
  // DecodeOutboxRecord). OK: they are on the disk. The caller passes them again after an error, and
  // perhaps after a crash; chunks with the same bucket and key count as one.
  virtual Status Keep(std::span<const SharedBytes> records) = 0;
  // The disk has failed: Keep fails until the next start.
  virtual bool broken() const = 0;
  // The bytes on the disk, which count towards the spool's size.
  virtual std::uint64_t bytes() const = 0;
};

}  // namespace carillon
