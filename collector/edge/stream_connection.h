#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "collector/edge/stream_server.h"
#include "net/http/peer_socket.h"

namespace carillon {

// One connection of a StreamSession.
//
//   open --an error, the client's end, a drain--> last --all acknowledged and written--> closed
//
// What a quota per second or a full spool refuses is refused for now. A client that waits for an
// acknowledgement is cut off, and sends it again. One that does not has forgotten it: its events
// are held and tried again, and nothing more is read, so that TCP holds the client until there is
// room. They are held on when the connection fails. What a quota per day refuses is dropped,
// counted, and logged.
//
// Threads: its loop's.
class StreamConnection final : public Connection,
                               public std::enable_shared_from_this<StreamConnection> {
 public:
  // Takes the descriptor over. Requires: a slot of the host's connections, which it gives back.
  StreamConnection(int descriptor, const StreamContext& context);
  ~StreamConnection() override;

  void Start() override;

  void OnReady(bool readable, bool writable) override;
  void Tick(Instant now) override;
  void Drain() override;
  void Close() override;

 private:
  // Events on their way to the disk, with what their client hears then.
  struct Batch {
    StoreEvents store;
    std::int64_t received_us = 0;
    bool admitted = false;
    Admission admission;  // once it is admitted
    bool was_held = false;
    bool done = false;
    Status status;

    std::size_t bytes() const { return store.events.json_bytes(); }
    // Whether its client sends it again when the connection ends before an answer.
    bool comes_again() const { return !store.acknowledgement.empty() || store.is_part; }
  };
  using BatchPtr = std::shared_ptr<Batch>;

  void Read();
  void CarryOut(std::vector<StreamEffect> effects);
  void Keep(StoreEvents store);
  void Try(const BatchPtr& batch);
  void HandleOutcome(const BatchPtr& batch, const EdgeOutcome& outcome);
  void Hold(const BatchPtr& batch, const EdgeOutcome& outcome);
  void Drop(Batch* batch, const Status& why);
  void End(Batch* batch, Status status);
  void TryHeld();
  void Continue();
  void Fail();
  void Flush();
  void Watch();
  bool HasRoom() const;

  SocketLoop* const loop_;
  EdgeHost* const host_;
  const StreamServerOptions* const options_;
  ReceptionScratch* const scratch_;
  PeerSocket socket_;
  const std::unique_ptr<StreamSession> session_;
  std::deque<BatchPtr> batches_;  // in order, not acknowledged yet
  std::deque<BatchPtr> held_;     // of them: refused for now
  std::size_t held_back_ = 0;     // that were in held_ and are not done
  Instant try_at_;                // held_ again
  std::size_t under_way_bytes_ = 0;
  std::size_t acknowledgements_ = 0;  // in out_
  std::string out_;
  std::size_t written_ = 0;  // of out_
  Instant stuck_since_;      // writing; zero: it is not
  bool reading_ = false;     // what is watched for
  bool writing_ = false;
  bool last_ = false;    // nothing more is read
  bool failed_ = false;  // there is no socket any more, only what is held
  bool closed_ = false;
};

}  // namespace carillon
