// A program of a user of 0.7.0, with what that release added to the client. The programs of the
// earlier releases have the rest.
#include <carillon/client.h>
#include <carillon/second_writer.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <thread>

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
  const LogColumnDefinitions columns = {{"_level", "outcome"}};
  BucketChange change;
  change.log_columns = columns;
  Check(ValueOf(client->SetBucket("events", change)).properties.log_columns == columns,
        "log_columns");

  const std::unique_ptr<SecondWriter> writer =
      SecondWriter::Create(client.get(), {.bucket = "events"});
  Check(writer->Add(Epoch(now - 60), "WEB", "", R"({"n":1})").ok() && writer->Finish().ok(), "Add");

  BatchAnswer taken;
  for (int i = 0; i < 600 && taken.batches.empty(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    const StatusOr<BatchAnswer> group = client->TakeBatches({.group = "readers"});
    if (!group.ok() || group->status.waiting == 0) continue;
    taken = ValueOf(client->TakeBatches({.group = "readers", .member = "one", .max_batches = 1}));
  }
  Check(taken.batches.size() == 1 && taken.status.waiting == 0, "GroupStatus::waiting");
  BatchOrder order{.group = "readers", .batch = taken.batches[0].id};
  const BatchAnswer shown = ValueOf(client->TakeBatches(order));
  Check(shown.batches.size() == 1 && shown.status.open == 1, "BatchOrder::batch");
  order.skip = true;
  Check(ValueOf(client->TakeBatches(order)).status.open == 0, "BatchOrder::skip");
  std::puts("all is as it was");
}
