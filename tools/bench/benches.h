#pragma once

#include <functional>
#include <string>

#include "tools/bench/measurement.h"
#include "tools/carillon/session.h"
#include "tools/carillon/verbs/bench.h"

// The workloads of `carillon bench`, each with its calibration in the same run.
namespace carillon {

// One for each command. Each prints its results to the session's output, and removes its nodes and
// their data in the end. Requires: AddBenchCommands has checked the options.
Outcome RunBench(Session* session, const PartsBenchOptions& options);
// Makes the bucket, stores what is read, and measures a load that runs in processes of its own.
// kPartial: operations failed.
Outcome RunBench(Session* session, const RingBenchOptions& options);
// Writes a self-contained page of plots from the JSON of such loads. INVALID_ARGUMENT: other JSON.
Outcome RunBench(Session* session, const BenchReportOptions& options);
// Asks Carillon, ClickHouse, and DuckDB the same queries about the same events. INVALID_ARGUMENT:
// an unknown part. DATA_LOSS: two programs answered differently.
Outcome RunBench(Session* session, const QueryBenchOptions& options);
// Calls that fail under the load are figures, not errors. RESOURCE_EXHAUSTED: the disk has too
// little space for the run.
Outcome RunBench(Session* session, const SteadyOptions& options);
// A call that fails ends the run: it prints the rows so far, and returns the error.
Outcome RunBench(Session* session, const ScaleOptions& options);
// Compares what the copier moves with a range read of the same chunks.
Outcome RunBench(Session* session, const CopyBenchOptions& options);

struct BenchOptions {
  std::string directory;  // where temporary data goes; on the disk that is to be measured
  double seconds = 3;     // of each measurement
};
using Report = std::function<void(const Measurement&)>;

// Raw figures of this machine in this minute: memcpy, CRC32C, and raw loopback TCP of 100 KB.
Status RunCalibrations(const BenchOptions& options, const Report& report);

// The log's append and group commit with 1, 16, 64 writers of 100 KB, each against a plain
// preallocated file that is written and synced in the same pattern.
Status RunLogBench(const BenchOptions& options, const Report& report);

// That plain file alone, with values of `value_bytes`.
StatusOr<Measurement> MeasurePlainFile(const BenchOptions& options, std::size_t value_bytes,
                                       std::uint64_t writers);

// PutChunk and GetChunks of 4 KB, 100 KB, 500 KB against a bare gRPC echo of the same bytes.
Status RunRpcBench(const BenchOptions& options, const Report& report);

// Events a second in (SecondWriter) and out (ReadRange, decoded), 300-byte events; here
// `value_bytes` is an event's.
Status RunEventBench(const BenchOptions& options, const Report& report);

// A node with very many very small chunks: how fast it starts, how much memory it takes, what a
// random GET costs, how long its store takes to split its partitions.
Status RunManyBench(Session* session, const PartsBenchOptions& options);

// The echo server itself: prints its address, serves until SIGTERM.
Status ServeEcho();

// Bytes that do not compress, the same for the same seed.
std::string RandomBytes(std::size_t size, std::uint64_t seed);

}  // namespace carillon
