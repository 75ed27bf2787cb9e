#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>

#include "base/process/machine_name.h"
#include "base/process/process_tuning.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/backoff.h"
#include "client/write/client_second_writer.h"
#include "client/write/writer_seals.h"
#include "collector/host/host_sampler.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_argument.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

struct HostOptions {
  std::string dc = "1";
  std::string cell = "cell0";
  std::string host;
  std::string proc = "/proc";
  std::string run_for;
};

const VerbText kHostText = {
    .name = "host",
    .group = kForSending,
    .description = "Log this machine: CPU, memory, disk, network, processes, every second",
    .examples =
        "Events of type SYS, subtypes cpu, memory, disk, network, processes; each second is\n"
        "committed and sealed. A second that cannot be stored is lost, with a warning; then the\n"
        "exit code is 3. Ends with Ctrl-C or --for.\n\n"
        "  carillon host\n"
        "  carillon host --for 10 && carillon read --from -1m --type SYS --subtype cpu",
};

struct HostCounts {
  std::uint64_t seconds = 0;
  std::uint64_t events = 0;
  std::uint64_t bytes = 0;
  std::uint64_t lost = 0;  // seconds
};

// Samples and stores, a second at a time. It is one live writer from its first second to its end.
class HostLogger {
 public:
  HostLogger(Session* session, Client* client, SecondWriterOptions writer_options,
             HostSampler sampler)
      : session_(session),
        client_(client),
        writer_options_(std::move(writer_options)),
        seals_(client, writer_options_.bucket, writer_options_.dc, writer_options_.name),
        sampler_(std::move(sampler)) {}

  // The first call has nothing to compare with and stores nothing.
  Status LogSecond(Epoch epoch, Instant now) {
    const double seconds =
        last_.has_value() ? std::chrono::duration<double>(now - *last_).count() : 0;
    ASSIGN_OR_RETURN(const std::vector<HostEvent> events, sampler_.Sample(epoch, seconds));
    const bool first = !last_.has_value();
    last_ = now;
    // The clock may stand or go back: what is sealed stays so.
    if (first || (sealed_.has_value() && epoch <= *sealed_)) return OkStatus();
    const Status stored = Store(epoch, events);
    is_away_ = IsAway(stored);
    if (!stored.ok()) {
      ++counts_.lost;
      writer_.reset();  // broken: the next second begins anew
      if (!is_away_) ReadChunkLimit();
    }
    return stored;
  }

  // Without a cluster, a last seal would only delay the exit.
  void Leave() {
    if (!is_away_) seals_.Leave(WriterSeals::End::kFinally, Now());
  }

  const HostCounts& counts() const { return counts_; }

 private:
  void ReadChunkLimit() {
    const StatusOr<NamedBucket> bucket = session_->FindBucket();
    if (!bucket.ok() || bucket->properties.max_chunk_bytes == 0) return;  // it is being removed
    writer_options_.max_chunk_bytes = bucket->properties.max_chunk_bytes;
  }

  Status Store(Epoch epoch, const std::vector<HostEvent>& events) {
    seals_.Join(epoch);
    seals_.DismissPredecessors();
    if (writer_ == nullptr) {
      writer_ = std::make_unique<ClientSecondWriter>(client_, writer_options_,
                                                     ClientSecondWriter::Sealing::kByCaller);
    }
    std::uint64_t bytes = 0;
    for (const HostEvent& event : events) {
      RETURN_IF_ERROR(writer_->Add(epoch, kHostEventType, event.subtype, event.json));
      bytes += event.json.size();
    }
    RETURN_IF_ERROR(writer_->Finish());
    seals_.SendSeal(epoch);
    sealed_ = epoch;
    counts_.seconds += 1;
    counts_.events += events.size();
    counts_.bytes += bytes;
    return OkStatus();
  }

  Session* const session_;
  Client* const client_;
  SecondWriterOptions writer_options_;
  WriterSeals seals_;
  HostSampler sampler_;
  std::unique_ptr<SecondWriter> writer_;
  std::optional<Instant> last_;
  std::optional<Epoch> sealed_;
  bool is_away_ = false;  // the cluster, at the last attempt
  HostCounts counts_;
};

void PrintStatus(Epoch epoch, const HostCounts& counts) {
  std::fprintf(stderr, "\r\033[K%s  %s seconds  %s events  %s%s", FormatTime(epoch).c_str(),
               FormatCount(counts.seconds).c_str(), FormatCount(counts.events).c_str(),
               FormatBytes(counts.bytes).c_str(),
               counts.lost > 0 ? fmt::format("  {} lost", counts.lost).c_str() : "");
}

void PrintSummary(Session* session, const HostCounts& counts) {
  if (session->json()) {
    JsonWriter json;
    json.BeginObject().Field("seconds", counts.seconds).Field("events", counts.events);
    json.Field("bytes", counts.bytes).Field("lost_seconds", counts.lost).EndObject();
    std::fprintf(stderr, "%s\n", json.Take().c_str());
    return;
  }
  std::fprintf(stderr, "carillon: stored %s, %s, %s; %s lost\n",
               Counted(counts.seconds, "second").c_str(), Counted(counts.events, "event").c_str(),
               FormatBytes(counts.bytes).c_str(), Counted(counts.lost, "second").c_str());
}

// Samples just after each second has begun, and files it under that second.
Outcome LogUntilStopped(Session* session, HostLogger* logger, Instant end) {
  const bool terminal = MayDrawProgress();
  const Clock& clock = SystemClock();
  StopSignal stop;
  Instant trimmed_at = clock.Now();
  while (true) {
    if (clock.Now() - trimmed_at >= std::chrono::minutes(1)) {
      trimmed_at = clock.Now();
      ReleaseFreeMemory();  // the training of a dictionary frees megabytes
    }
    const Epoch epoch = Now();
    const Status logged = logger->LogSecond(epoch, clock.Now());
    if (!logged.ok()) {
      if (logger->counts().seconds == 0) return logged;
      PrintError(fmt::format("the machine statistics of second {} could not be stored: {}", epoch,
                             Explain(logged)));
    } else if (terminal) {
      PrintStatus(epoch, logger->counts());
    }
    const auto into_second = clock.WallNow().time_since_epoch() % std::chrono::seconds(1);
    const Instant next = clock.Now() + (std::chrono::seconds(1) - into_second);
    if (next > end || stop.WaitUntil(next)) break;
  }
  if (terminal) std::fputs("\n", stderr);
  PrintSummary(session, logger->counts());
  return logger->counts().lost == 0 ? ExitCode::kDone : ExitCode::kPartial;
}

Outcome RunHost(Session* session, const HostOptions& options) {
  Instant end = Instant::max();
  if (!options.run_for.empty()) {
    ASSIGN_OR_USAGE(const double seconds, ParseSecondsArgument("--for", options.run_for));
    // The first second only primes the rates: one more is needed.
    end = SystemClock().Now() +
          std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds)) +
          std::chrono::milliseconds(50);
  }
  if (const Status dc = CheckName("--dc", options.dc); !dc.ok()) return UsageError(dc);
  if (const Status cell = CheckName("--cell", options.cell); !cell.ok()) return UsageError(cell);
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const NamedBucket bucket, session->FindBucket());
  SecondWriterOptions writer_options;
  writer_options.bucket = bucket.name;
  writer_options.dc = options.dc;
  writer_options.cell = options.cell;
  writer_options.max_chunk_bytes = bucket.properties.max_chunk_bytes;
  const std::string host = options.host.empty() ? MachineName() : options.host;
  writer_options.name = DefaultWriterName("host", host, {options.cell});
  HostLogger logger(session, client, writer_options, HostSampler(options.proc, host, ProbeSpace));
  Outcome outcome = LogUntilStopped(session, &logger, end);
  logger.Leave();
  return outcome;
}

}  // namespace

void AddHost(CommandParser* parser, Session* session) {
  auto options = std::make_shared<HostOptions>();
  Command verb = parser->root().AddVerb(kHostText);
  verb.Value("--dc", &options->dc, "data centre of this machine");
  verb.Value("--cell", &options->cell, "its cell");
  verb.Value("--host", &options->host,
             "this machine's name in the events (default: the host name)");
  verb.Value("--for", &options->run_for, "stop after this many seconds");
  verb.Value("--proc", &options->proc, "where /proc is");
  verb.OnRun([=] { return RunHost(session, *options); });
}

}  // namespace carillon
