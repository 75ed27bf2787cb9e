#include "collector/edge/syslog_datagrams.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/process/log.h"
#include "collector/dialects/syslog_message.h"

namespace carillon {
namespace {

constexpr int kReceiveBufferBytes = 4 << 20;  // for what comes while others have their turn
constexpr int kMaxDatagramsAtOnce = 1000;
constexpr std::string_view kEnds{" \r\n\0", 4};

}  // namespace

StatusOr<std::shared_ptr<SyslogDatagrams>> SyslogDatagrams::Open(const StreamContext& context,
                                                                 const SocketAddress& at) {
  const int descriptor = ::socket(at.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  auto opened = std::shared_ptr<SyslogDatagrams>(new SyslogDatagrams(context, descriptor));
  ::setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &kReceiveBufferBytes, sizeof(int));
  if (descriptor < 0 || ::bind(descriptor, at.get(), at.size) != 0) {
    return Unavailable("cannot listen for UDP syslog on {}: {}", ToString(at),
                       std::strerror(errno));
  }
  return opened;
}

SyslogDatagrams::~SyslogDatagrams() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

void SyslogDatagrams::Start() {
  context_.host->under_way().fetch_add(1);  // the loop stays until this is closed
  context_.loop->Add(shared_from_this());
  context_.loop->Watch(this, descriptor_, true, false);
}

void SyslogDatagrams::OnReady(bool /*readable*/, bool /*writable*/) {
  ReadSome();
}

// What one address sends without another between goes on together.
void SyslogDatagrams::ReadSome() {
  auto events = std::make_shared<SentEvents>();
  std::string address;
  std::size_t bytes = 0;
  for (int i = 0; i < kMaxDatagramsAtOnce && descriptor_ >= 0; ++i) {
    SocketAddress from;
    from.size = sizeof(from.storage);
    const ssize_t got =
        ::recvfrom(descriptor_, context_.loop->read_buffer(), SocketLoop::kReadBytes, 0,
                   reinterpret_cast<sockaddr*>(&from.storage), &from.size);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) break;
    if (std::string sender = HostOf(from); sender != address) {
      Keep(std::exchange(events, std::make_shared<SentEvents>()), address, bytes);
      address = std::move(sender);
      bytes = 0;
    }
    const std::string_view message(context_.loop->read_buffer(), static_cast<std::size_t>(got));
    if (message.find_first_not_of(kEnds) == std::string_view::npos) continue;
    EventWriter writer("messages", events.get());
    (void)AddSyslogMessage(message, &writer);  // there is room for so many
    bytes += message.size();
  }
  Keep(std::move(events), address, bytes);
}

void SyslogDatagrams::Keep(std::shared_ptr<SentEvents> events, const std::string& address,
                           std::size_t bytes) {
  if (events->empty()) return;
  EdgeHost* host = context_.host;
  const Reception* reception = host->options().reception;
  const EventSource source{.tenant = context_.options->tenant,
                           .address = address,
                           .received_us = reception->NowUs(),
                           .bytes = bytes,
                           .hears_answer = false,
                           .hears_rejections = false};
  Admission admission;
  const EdgeOutcome admitted = reception->Admit(source, &admission);
  if (!admitted.status.ok()) return HandleOutcome(*events, admission, address, admitted.status);
  host->under_way().fetch_add(1);
  SentEvents* batch = events.get();
  reception->Keep(
      admission, source, batch, context_.scratch,
      [self = shared_from_this(), events = std::move(events), admission,
       address](const EdgeOutcome& kept) {
        self->context_.loop->Post([self, events, admission, address, status = kept.status] {
          self->context_.host->under_way().fetch_sub(1);
          self->HandleOutcome(*events, admission, address, status);
        });
      });
}

void SyslogDatagrams::HandleOutcome(const SentEvents& events, const Admission& admission,
                                    const std::string& address, const Status& status) {
  EdgeHost* host = context_.host;
  host->metrics()->CountRequest(context_.options->dialect, status, admission.bucket());
  if (status.ok()) return;
  const std::size_t lost = events.size() - events.rejected();
  if (admission.snapshot != nullptr && admission.tenant < admission.snapshot->table->size()) {
    host->options().reception->CountLost(admission, lost);
  }
  if (!context_.loop->MayLog()) return;
  LogWarning("{}: dropped {} events received from {} over UDP: {}", context_.options->dialect, lost,
             address, Message(status));
}

void SyslogDatagrams::Drain() {
  ReadSome();
  Close();
}

void SyslogDatagrams::Close() {
  if (descriptor_ < 0) return;
  context_.loop->Remove(this);
  ::close(std::exchange(descriptor_, -1));
  context_.host->under_way().fetch_sub(1);
}

}  // namespace carillon
