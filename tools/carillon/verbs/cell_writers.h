#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/second_writer.h"
#include "client/write/writer_seals.h"

namespace carillon {

using DcAndCell = std::pair<std::string, std::string>;

// Holds one SecondWriter for each dc and cell that `carillon load` writes to. Only the files of
// `export --with-key` can have events of more than one.
//
// It also sends the seals of the load. A load of files or of old events is no live writer: no
// second waits for it, and it seals its seconds when it has committed them. The load of a pipe is a
// live writer from its first punctual event to its end, and seals by the clock.
//
// Threads: one caller at a time, but any thread may call stats().
class CellWriters {
 public:
  // The limit of open writers. When it is exceeded, all are finished, and reopened on demand.
  static constexpr std::size_t kMaxOpen = 64;

  // `client` must outlive this object. `options` have the name of a pipe's writer, and its usual
  // dc.
  CellWriters(Client* client, SecondWriterOptions options)
      : client_(client), options_(std::move(options)) {}

  // Returns the writer for an event of `cell` and `epoch`, and opens it if necessary. The pointer
  // is valid until the next call. Errors: those of Finish.
  StatusOr<SecondWriter*> Of(const DcAndCell& cell, Epoch epoch);
  // Finish() finishes all open writers, and stats() sums the statistics of all writers.
  Status Finish();
  SecondWriterStats stats() const;
  // Finishes and closes all writers. Those that are opened later get `options`.
  Status Reopen(const SecondWriterOptions& options);

  // Call it before each read of a pipe, and while a read waits. Returns whether a seal is due.
  bool HandlePipeRead(Epoch now);
  // Call it for an event that was read, and that may reach Of later or never.
  void NoteRead(const std::string& dc, Epoch epoch);
  // The punctual seconds that the next FinishAndSeal would seal.
  EpochRange SecondsToSeal() const;
  // Calls Finish, and then seals, but neither `held` nor a later second. Requires: HandlePipeRead
  // was called.
  Status FinishAndSeal(std::optional<Epoch> held = std::nullopt);
  // Call it before each read of a file. If a pipe came before the file, the load stops being live.
  Status HandleFileRead();
  // Ends the load with the last seal. `finished` is the result of the last Finish.
  void Leave(const Status& finished, Epoch now);

 private:
  struct Dc {
    Dc(Client* client, const SecondWriterOptions& options, const std::string& dc)
        : seals(client, options.bucket, dc, options.name) {}
    WriterSeals seals;
    bool has_punctual_events = false;
  };
  struct Cell {
    std::unique_ptr<SecondWriter> writer;
    Dc* dc = nullptr;
  };

  Dc& DcOf(const std::string& dc);
  void NoteRead(Dc* dc, Epoch epoch) const;
  StatusOr<Cell*> Open(const DcAndCell& cell);

  Client* const client_;
  SecondWriterOptions options_;
  std::map<std::string, Dc> dcs_;
  std::optional<Epoch> read_at_;  // of the last HandlePipeRead
  Epoch sealable_;                // the writers have all punctual events up to here
  Epoch sealed_;                  // no event up to here is punctual any more
  Instant dismiss_at_;            // for WriterSeals::DismissPredecessors
  Epoch sealed_at_;               // read_at_ at the last FinishAndSeal
  mutable std::mutex mutex_;      // guards changes of what follows
  std::map<DcAndCell, Cell> open_;
  SecondWriterStats closed_;
};

}  // namespace carillon
