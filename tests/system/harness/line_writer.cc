// A long-running user of SecondWriter: `line_writer HOST:PORT,... DC` stores each line of its
// standard input under the second in which it reads the line, and seals each second after its end.

#include <array>
#include <chrono>
#include <cstdio>
#include <limits>
#include <string>

#include <poll.h>
#include <unistd.h>

#include "client/second_writer.h"

namespace carillon {
namespace {

Epoch Now() {
  return Epoch(WallSeconds(SystemClock().WallNow()));
}

Status WriteLines(SecondWriter* writer) {
  constexpr int kPollMs = 100;
  std::string unread;
  Epoch current = Now();
  while (true) {
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    if (::poll(&input, 1, kPollMs) > 0) {
      std::array<char, 4096> block{};
      const ssize_t size = ::read(STDIN_FILENO, block.data(), block.size());
      if (size <= 0) return writer->Finish();
      unread.append(block.data(), static_cast<std::size_t>(size));
    }
    if (const Epoch now = Now(); now > current) {
      RETURN_IF_ERROR(writer->CommitSecond(Epoch(now.value() - 1), /*seal=*/true));
      current = now;
    }
    for (std::size_t end = unread.find('\n'); end != std::string::npos; end = unread.find('\n')) {
      RETURN_IF_ERROR(writer->Add(current, "app", "", unread.substr(0, end)));
      unread.erase(0, end + 1);
    }
  }
}

Status Run(const std::string& endpoints, const std::string& dc) {
  ClientOptions options{.timeout = std::chrono::hours(1),
                        .retry = {.max_attempts = std::numeric_limits<int>::max()}};
  ASSIGN_OR_RETURN(options.endpoints, ParseEndpoints(endpoints));
  ASSIGN_OR_RETURN(const std::unique_ptr<Client> client, Client::Connect(options));
  return WriteLines(SecondWriter::Create(client.get(), {.dc = dc}).get());
}

}  // namespace
}  // namespace carillon

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const carillon::Status status = carillon::Run(argv[1], argv[2]);
  std::fprintf(stderr, "%s\n", carillon::ToString(status).c_str());
  return status.ok() ? 0 : 1;
}
