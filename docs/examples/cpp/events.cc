// Stores one event, and reads the events of its second back: events [HOST:PORT]
#include <ctime>
#include <iostream>

#include <carillon/chunk_decoder.h>
#include <carillon/client.h>
#include <carillon/second_writer.h>

using carillon::Epoch;
using carillon::Status;

namespace {

Status Write(carillon::Client* client, Epoch now) {
  const auto writer = carillon::SecondWriter::Create(client, {.bucket = "events"});
  const Status added = writer->Add(now, "WEB", "example", R"({"type":"WEB","user":7})");
  return added.ok() ? writer->Finish() : added;  // OK: the event is on disk at w replicas
}

Status Read(carillon::Client* client, Epoch now) {
  carillon::ChunkDecoder decoder(client, "events");
  const auto stream = client->ReadRange({.range = {now, Epoch(now.value() + 1)}});
  while (true) {
    const auto item = stream->Next();
    if (!item.ok()) return item.status();
    if (!item->has_value()) return carillon::OkStatus();
    if (!(*item)->chunk) continue;  // the end of a second
    const auto lines = decoder.Decode((*item)->chunk->key, (*item)->value);
    if (!lines.ok()) return lines.status();
    std::cout << *lines;
  }
}

}  // namespace

int main(int argc, char** argv) {
  const auto client =
      carillon::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7480"}});
  if (!client.ok()) {
    std::cerr << client.status() << "\n";
    return 2;
  }
  const Epoch now(static_cast<std::uint64_t>(std::time(nullptr)));
  for (const auto& step : {Write, Read}) {
    const Status done = step(client->get(), now);
    if (done.ok()) continue;
    std::cerr << done << "\n";
    return 1;
  }
}
