// A program of a user of 0.3.0, with what that release added to the client. The programs of the
// earlier releases have the rest. It needs a node with the consumer group `readers`.
#include <carillon/client.h>
#include <carillon/group_member.h>
#include <carillon/range_removal.h>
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

void Write(Client* client) {
  const BucketChanges before = ValueOf(client->ListChanges("events", ""));
  const std::unique_ptr<SecondWriter> writer = SecondWriter::Create(client, {.bucket = "events"});
  for (const char* event : {R"({"n":1})", R"({"n":2})", R"({"n":3})"}) {
    Check(writer->Add(kSecond, "WEB", "", event).ok(), "Add");
  }
  Check(writer->Finish().ok() && writer->stats().deleted_events == 0, "Finish");
  const BucketChanges after = ValueOf(client->ListChanges("events", before.cursor));
  Check(!after.changed.empty() && !after.has_gap && after.silent_members == 0, "ListChanges");
}

ChunkInfo Read(Client* client) {
  Check(!ValueOf(client->GetClusterId()).IsNil(), "GetClusterId");
  const HoursPage hours = ValueOf(client->ListHours("events", kRange));
  Check(hours.tokens.size() == 1 && !hours.next_from && !hours.partial, "ListHours");
  const SecondsPage page =
      ValueOf(client->ListSeconds({.bucket = "events", .range = kRange, .omit_chunks = false}));
  Check(page.seconds.size() == 1 && page.digests.size() == 1 && page.idle_dcs.size() <= 1,
        "SecondsPage");
  int values = 0;
  const Client::EachValue count = [&](std::size_t, StatusOr<Bytes> value) {
    values += value.ok();
    return true;
  };
  Check(client->ReadChunks("events", page.seconds[0].chunks, count).ok() && values == 1,
        "ReadChunks");
  const SqlAnswer answer = ValueOf(client->Query({.sql = "SELECT n FROM events", .all = true}));
  Check(answer.warnings.empty() && answer.estimated_columns.empty(), "SqlAnswer");
  return page.seconds[0].chunks[0];
}

void Consume(Client* client) {
  GroupMember member(client, "readers", "me", BatchReading::kEvents);
  const auto next = [&] {
    std::optional<TakenBatch> batch;
    while (!batch) batch = ValueOf(member.Next(std::chrono::seconds(1)));
    return *batch;
  };
  member.GiveBack(next());
  member.SetTrouble("");
  const TakenBatch batch = next();
  Check(batch.chunks.size() == 1 && !member.IsLost(batch) && member.Finish(batch).ok(),
        "GroupMember");
}

void Remove(Client* client, const ChunkInfo& chunk) {
  const auto ignore = [](const RemovedSoFar&) {};
  Check(ReplaceChunk(client, "events", chunk, "{\"n\":1}\n{\"n\":2}\n", 1000).ok(), "ReplaceChunk");
  const ChooseLines first = [](const ChunkKey&, ByteSpan) { return Bytes("{\"n\":1}\n"); };
  const RangeQuery range{.bucket = "events", .range = kRange};
  Check(ValueOf(RemoveEvents(client, range, 1000, first, ignore)).events == 1, "RemoveEvents");
  const ListQuery list{.bucket = "events", .range = kRange};
  const RemovedSoFar removed = ValueOf(RemoveRange(client, list, ignore));
  Check(removed.seconds == 1 && removed.chunks == 1 && removed.value_bytes > 0, "RemoveRange");
  const SecondsPage page = ValueOf(client->ListSeconds(list));
  Check(!page.removed.empty() && !page.removed_crcs.empty(), "removed chunks");
}

}  // namespace

int main(int count, char** arguments) {
  Check(count == 2, "usage: uses_client HOST:PORT");
  const std::unique_ptr<Client> client =
      ValueOf(Client::Connect({.endpoints = {arguments[1]}, .login = Login{.token_file = ""}}));
  Write(client.get());
  const ChunkInfo chunk = Read(client.get());
  Consume(client.get());
  Remove(client.get(), chunk);
  std::puts("all is as it was");
}
