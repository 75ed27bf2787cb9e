#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "client/client.h"
#include "tools/bench/http_nodes.h"
#include "tools/bench/latency_histogram.h"
#include "tools/bench/node_meter.h"
#include "tools/bench/steady_bench.h"
#include "tools/bench/steady_chunks.h"
#include "tools/carillon/verbs/bench.h"

namespace carillon {

// The latencies and failures of one type of call in `carillon bench steady`.
struct SteadyCalls {
  LatencyHistogram took;  // of those that succeeded
  std::uint64_t failed = 0;
  Status first_failure;

  void Add(const Status& status, Duration time);
};

struct SteadyLoad {
  // The latencies of `puts`, `commits`, and `new_reads` count from the end of the events' second,
  // which is when the benchmark's writer begins to store that second.
  SteadyCalls puts;
  SteadyCalls commits;
  SteadyCalls new_reads;  // until a reader has the whole second
  // The latencies of `puts`, split by whether a node removed a segment within one second of the
  // put's second.
  LatencyHistogram puts_with_expiry;
  LatencyHistogram puts_without_expiry;

  SteadyCalls old_reads;
  SteadyCalls counts;     // of the dashboard
  SteadyCalls top_users;  // of the dashboard: it groups by a nested field
  SteadyCalls other_panels;
  SteadyCalls searches;
  SteadyCalls view_queries;
  SteadyCalls batches;  // of the consumer group
  std::uint64_t events_written = 0;
  std::uint64_t raw_bytes_written = 0;  // before compression
  std::uint64_t bytes_written = 0;
  std::uint64_t bytes_read = 0;       // by the readers
  std::uint64_t late_seconds = 0;     // seconds that a reader got more than 1 s after their end
  std::uint64_t timely_seconds = 0;   // seconds that all readers got within 1 s
  std::uint64_t repeated_writes = 0;  // attempts after the first of a put or a commit
  std::uint64_t repeated_reads = 0;
  Duration logger_lag{};      // the longest time from a second's end until its first put
  Duration backlog{};         // from the end of the last second until its last commit or read
  bool backlog_ended = true;  // neither the logger nor a reader gave up
  std::uint64_t chunks_consumed = 0;
  std::array<double, 2> column_lag_seconds = {};  // the longest in each half of the run
  double seconds = 0;                             // until the last reader was done
  std::vector<NodeUsage> nodes;                   // what they used meanwhile
};

// Runs all of these at once for options.seconds, each with a client of its own:
//   * a writer that puts 200 chunks at the end of each second, and waits as SecondWriter does;
//   * readers that read each new second, and half a second later a random earlier one;
//   * a dashboard that counts the last 15 minutes, and queries a view, every two seconds;
//   * a dashboard that asks for the top users of the last minute, every ten seconds;
//   * one of two other queries of the last minute, alternately, 5 s after each top-users query;
//   * a consumer in a consumer group, which reads one of the twenty event types.
// The run begins with the second `first`, or with the current second if `first` is over.
// Requires: kSteadyBucket exists.
StatusOr<SteadyLoad> RunSteadyLoad(const SteadyOptions& options, const SteadyChunks& chunks,
                                   const ClientOptions& connection, Epoch first);

// Runs only the writer and the readers of new seconds, while `meanwhile` runs on this thread, and
// for at least one second. Writes blobs to `http` if `writes_blobs`. Leaves `nodes` empty.
// Requires: options.beside is not empty.
StatusOr<SteadyLoad> RunMainJob(const SteadyOptions& options, const SteadyChunks& chunks,
                                const ClientOptions& connection, const HttpNodes& http,
                                bool writes_blobs, const std::function<Status()>& meanwhile);

// For options.seconds, a dashboard counts the last 15 minutes every two seconds, and asks for the
// top users of the last minute every ten. Only `counts` and `top_users` of the result are set.
StatusOr<SteadyLoad> RunDashboard(const SteadyOptions& options, const ClientOptions& connection);

using BenchClients = std::vector<std::unique_ptr<Client>>;
// Each has made a call. Clients that are not ring-aware begin with the endpoints in turn.
StatusOr<BenchClients> ConnectClients(ClientOptions connection, std::size_t count);

}  // namespace carillon
