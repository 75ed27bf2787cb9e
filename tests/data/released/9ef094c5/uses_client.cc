// A program of a user of 0.6.0, with what that release added to the client. The programs of the
// earlier releases have the rest.
#include <carillon/client.h>
#include <carillon/second_writer.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>

namespace {

using namespace carillon;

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
  const auto now = static_cast<std::uint64_t>(std::time(nullptr));
  const std::unique_ptr<Client> client = ValueOf(Client::Connect({.endpoints = {arguments[1]}}));
  NamedBucket events;
  for (const NamedBucket& bucket : ValueOf(client->ListBuckets())) {
    if (bucket.name == "events") events = bucket;
  }
  Check(events.edges.has_value(), "NamedBucket::edges");
  const BucketEdges edges = events.EdgesOrUnknown(now);
  Check(edges.stored <= edges.shown && edges.shown <= edges.whole, "BucketEdges");
  Check(edges.ShownFor(60) > edges.shown && edges.HiddenAt(Epoch(now)) > now, "ShownFor, HiddenAt");
  const BucketEdges hour = EdgesOf({.ttl_seconds = 3600}, now);
  Check(!hour.ShowsExpiredSeconds() && FirstTaken(3600, now) >= hour.shown, "EdgesOf, FirstTaken");

  const std::unique_ptr<SecondWriter> writer =
      SecondWriter::Create(client.get(), {.bucket = "events", .skips_expired = true});
  const Epoch expired(edges.shown.value() - 86400);
  Check(writer->Add(expired, "WEB", "", R"({"n":1})").ok() && writer->Finish().ok(), "Finish");
  Check(writer->stats().expired_events == 1, "SecondWriterStats::expired_events");
  std::puts("all is as it was");
}
