#include "collector/edge/stream_connection.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/process/log.h"
#include "base/reason.h"

namespace carillon {
namespace {

// Acknowledgements that wait for a slow client; then it is not read.
constexpr std::size_t kMaxUnwrittenBytes = 256 * 1024;
// What is held is tried again at least so often: room may come before it was expected.
constexpr Duration kMaxHold = std::chrono::seconds(10);

// False: too many keys that nobody has.
bool IsOfSomebody(const Admission& admission) {
  return admission.tenant < admission.snapshot->table->size();
}

}  // namespace

StreamConnection::StreamConnection(int descriptor, const StreamContext& context)
    : loop_(context.loop),
      host_(context.host),
      options_(context.options),
      scratch_(context.scratch),
      socket_(descriptor, host_->tls()),
      session_(options_->make()) {}

StreamConnection::~StreamConnection() {
  host_->GiveConnection();
}

void StreamConnection::Start() {
  loop_->Add(shared_from_this());
  std::vector<StreamEffect> effects;
  session_->SetAddress(socket_.address());
  session_->Begin(&effects);
  CarryOut(std::move(effects));
  Continue();
}

bool StreamConnection::HasRoom() const {
  return held_back_ == 0 && batches_.size() < kMaxStreamBatchesUnderWay &&
         under_way_bytes_ < kMaxStreamBytesUnderWay && out_.size() - written_ < kMaxUnwrittenBytes;
}

void StreamConnection::Watch() {
  if (closed_ || failed_) return;
  const bool read = !last_ && HasRoom();
  const bool write = written_ < out_.size() || socket_.wants_write();
  if (read == reading_ && write == writing_) return;
  reading_ = read;
  writing_ = write;
  loop_->Watch(this, socket_.descriptor(), read, write);
}

void StreamConnection::OnReady(bool readable, bool writable) {
  if (closed_ || failed_) return;
  const auto self = shared_from_this();
  if ((readable && reading_) || (writable && socket_.wants_write())) return Read();
  if (writable && writing_) return Continue();
  Fail();  // while nothing was wanted of it
}

void StreamConnection::Read() {
  if (closed_ || last_) return;
  const ssize_t got = socket_.Receive(loop_->read_buffer(), SocketLoop::kReadBytes);
  if (got < 0) {
    if (errno != EAGAIN && errno != EINTR) return Fail();
    return Watch();
  }
  std::vector<StreamEffect> effects;
  if (got == 0) {
    last_ = true;
    session_->End(&effects);
    CarryOut(std::move(effects));
    return Continue();
  }
  const Status fed =
      session_->Feed({loop_->read_buffer(), static_cast<std::size_t>(got)}, &effects);
  CarryOut(std::move(effects));
  if (!fed.ok()) {
    if (loop_->MayLog()) {
      LogWarning("{}: invalid message from {}: {}", options_->dialect, socket_.address(),
                 Message(fed));
    }
    host_->metrics()->CountRequest(options_->dialect, WithReason(fed, ErrorReason::kClientsFault));
    last_ = true;
  }
  Continue();
}

void StreamConnection::CarryOut(std::vector<StreamEffect> effects) {
  for (StreamEffect& effect : effects) {
    if (auto* send = std::get_if<SendBytes>(&effect)) {
      out_ += send->bytes;
    } else {
      Keep(std::move(std::get<StoreEvents>(effect)));
    }
  }
}

void StreamConnection::Keep(StoreEvents store) {
  auto batch = std::make_shared<Batch>();
  batch->store = std::move(store);
  batch->received_us = host_->options().reception->NowUs();
  batches_.push_back(batch);
  under_way_bytes_ += batch->bytes();
  if (held_back_ == 0) return Try(batch);
  batch->was_held = true;
  ++held_back_;
  held_.push_back(batch);
}

void StreamConnection::Try(const BatchPtr& batch) {
  SentEvents* events = &batch->store.events;
  if (events->empty()) return HandleOutcome(batch, {});
  const Reception* reception = host_->options().reception;
  const EventSource source{.key = session_->key(),
                           .tenant = options_->tenant,
                           .address = socket_.address(),
                           .received_us = batch->received_us,
                           .bytes = batch->bytes(),
                           .hears_answer = batch->comes_again(),
                           .hears_rejections = false};
  if (!batch->admitted) {
    const EdgeOutcome outcome = reception->Admit(source, &batch->admission);
    batch->admitted = outcome.status.ok();
    if (!batch->admitted) return HandleOutcome(batch, outcome);
  }
  host_->under_way().fetch_add(1);
  reception->Keep(batch->admission, source, events, scratch_,
                  [self = shared_from_this(), batch](const EdgeOutcome& kept) {
                    self->loop_->Post([self, batch, kept] {
                      self->host_->under_way().fetch_sub(1);
                      if (self->closed_) return;
                      self->HandleOutcome(batch, kept);
                      self->Continue();
                    });
                  });
}

void StreamConnection::HandleOutcome(const BatchPtr& batch, const EdgeOutcome& outcome) {
  host_->metrics()->CountRequest(options_->dialect, outcome.status, batch->admission.bucket());
  const StatusCode code = outcome.status.code();
  const bool may_pass = code == StatusCode::kResourceExhausted || code == StatusCode::kUnavailable;
  if (may_pass && IsOfSomebody(batch->admission) && !batch->comes_again() &&
      batch->store.refusal.empty()) {
    if (!outcome.day_is_used_up) return Hold(batch, outcome);
    return Drop(batch.get(), outcome.status);
  }
  // Sent again it would be refused again, and what is behind it would never come.
  if (code == StatusCode::kInvalidArgument) return Drop(batch.get(), outcome.status);
  End(batch.get(), outcome.status);
}

void StreamConnection::End(Batch* batch, Status status) {
  if (batch->was_held) --held_back_;
  batch->done = true;
  batch->status = std::move(status);
}

void StreamConnection::Hold(const BatchPtr& batch, const EdgeOutcome& outcome) {
  if (!std::exchange(batch->was_held, true)) ++held_back_;
  if (held_back_ == 1 && loop_->MayLog()) {
    LogWarning("{}: delaying the events of {}: {}", options_->dialect, socket_.address(),
               Message(outcome.status));
  }
  held_.push_back(batch);
  try_at_ = SystemClock().Now() + std::min(outcome.retry_after, kMaxHold);
}

void StreamConnection::Drop(Batch* batch, const Status& why) {
  const std::size_t events = batch->store.events.size() - batch->store.events.rejected();
  host_->options().reception->CountLost(batch->admission, events);
  if (loop_->MayLog()) {
    LogWarning("{}: {} events of {} are dropped: {}", options_->dialect, events, socket_.address(),
               Message(why));
  }
  End(batch, OkStatus());
}

// In order, until one is refused.
void StreamConnection::TryHeld() {
  std::deque<BatchPtr> held = std::exchange(held_, {});
  for (const BatchPtr& batch : held) {
    if (held_.empty()) {
      Try(batch);
    } else {
      held_.push_back(batch);
    }
  }
  Continue();
}

void StreamConnection::Continue() {
  if (closed_) return;
  while (!batches_.empty() && batches_.front()->done) {
    const BatchPtr batch = batches_.front();
    batches_.pop_front();
    under_way_bytes_ -= std::min(under_way_bytes_, batch->bytes());
    const bool kept = batch->status.ok();
    if (!kept && batch->store.refusal.empty()) {
      if (loop_->MayLog()) {
        LogWarning("{}: events of {} are not kept: {}", options_->dialect, socket_.address(),
                   Message(batch->status));
      }
      return Fail();  // what follows is not acknowledged either: the client sends it again
    }
    out_ += kept ? batch->store.acknowledgement : batch->store.refusal;
    if (kept && !batch->store.acknowledgement.empty()) ++acknowledgements_;
  }
  Flush();
  Watch();
  // What TLS holds already, the descriptor does not tell of.
  if (!closed_ && reading_ && socket_.HasPending()) {
    loop_->Post([self = shared_from_this()] { self->Read(); });
  }
}

void StreamConnection::Flush() {
  if (failed_) {
    if (batches_.empty()) Close();
    return;
  }
  while (written_ < out_.size()) {
    const ssize_t sent = socket_.Send({out_}, written_);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0 && errno != EAGAIN) return Fail();
    if (sent < 0) {
      if (stuck_since_ == Instant()) stuck_since_ = SystemClock().Now();
      return;
    }
    written_ += static_cast<std::size_t>(sent);
    stuck_since_ = Instant();
  }
  out_.clear();
  written_ = 0;
  if (acknowledgements_ > 0) session_->HandleAcknowledged(std::exchange(acknowledgements_, 0));
  if (last_ && batches_.empty()) Close();
}

void StreamConnection::Tick(Instant now) {
  if (!held_.empty() && now >= try_at_) TryHeld();
  if (closed_ || failed_) return;
  if (stuck_since_ == Instant() || now - stuck_since_ <= host_->limits().write_timeout) return;
  host_->CountTimeout();
  Fail();
}

void StreamConnection::Drain() {
  last_ = true;
  try_at_ = Instant();
  Continue();
}

// The client is gone. What it has not had an answer to comes again, but for what is held.
void StreamConnection::Fail() {
  if (held_back_ == 0) return Close();
  failed_ = last_ = true;
  reading_ = writing_ = false;
  loop_->Unwatch(this);
  socket_.Close();
}

void StreamConnection::Close() {
  if (std::exchange(closed_, true)) return;
  const auto self = shared_from_this();
  std::size_t lost = 0;
  for (const BatchPtr& batch : held_) lost += batch->store.events.size();
  if (lost > 0) {
    LogWarning("{}: {} events of {} that were delayed are lost: the collector stops",
               options_->dialect, lost, socket_.address());
  }
  held_.clear();
  loop_->Remove(this);
  socket_.Close();
  batches_.clear();
}

}  // namespace carillon
