// A program of a user of 0.4.0, with what that release added to the client. The programs of the
// earlier releases have the rest.
#include <carillon/client.h>
#include <carillon/second_writer.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>

namespace {

using namespace carillon;

const Epoch kSecond(static_cast<std::uint64_t>(std::time(nullptr)) - 120);
const EpochRange kRange{.first = kSecond, .limit = Epoch(kSecond.value() + 1)};

void Check(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "failed: %s\n", what);
  std::exit(1);
}

template <typename T>
T ValueOf(StatusOr<T> result) {
  Check(result.ok(), result.status().ToString().c_str());
  return *std::move(result);
}

}  // namespace

int main(int count, char** arguments) {
  Check(count == 2, "usage: uses_client HOST:PORT");
  const std::unique_ptr<Client> client =
      ValueOf(Client::Connect({.endpoints = {arguments[1]}, .login = Login{.token_file = ""}}));
  const std::unique_ptr<SecondWriter> writer =
      SecondWriter::Create(client.get(), {.bucket = "events", .wait_for_dictionaries = true});
  Check(writer->Add(kSecond, "WEB", "", R"({"n":1})").ok() && writer->Finish().ok(), "Finish");
  const std::unique_ptr<RangeStream> stream =
      client->ReadRange({.bucket = "events", .range = kRange});
  int chunks = 0;
  while (const auto item = ValueOf(stream->Next())) chunks += item->chunk.has_value();
  Check(chunks == 1 && !stream->partial(), "RangeStream::partial");
  std::puts("all is as it was");
}
