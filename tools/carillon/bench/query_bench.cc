#include "tools/carillon/bench/query_bench.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <map>
#include <thread>

#include "base/random.h"
#include "client/second_writer.h"
#include "tools/carillon/bench/child_node.h"
#include "tools/carillon/bench/local_cluster.h"
#include "tools/carillon/bench/measurement.h"
#include "tools/carillon/bench/node_meter.h"
#include "tools/carillon/bench/other_program.h"

namespace carillon {
namespace {

constexpr std::uint64_t kSeconds = 600;

// The first two columns of every answer are a text and a count.
struct Question {
  const char* name;
  const char* carillon;
  const char* duckdb;      // FROM is put behind it
  const char* clickhouse;  // likewise
};
constexpr Question kQuestions[] = {
    {"count, average, p99 of a type",
     "SELECT subtype, count(*), avg(tuning.ms), percentile_cont(0.99) WITHIN GROUP (ORDER BY "
     "tuning.ms) FROM events WHERE time > '-1h' AND type = 'WEB' GROUP BY subtype",
     "SELECT subtype, count(*), avg(tuning.ms), quantile_cont(tuning.ms, 0.99) FROM {} "
     "WHERE type = 'WEB' GROUP BY subtype",
     "SELECT visitParamExtractString(line, 'subtype') AS s, count(), "
     "avg(visitParamExtractFloat(line, 'ms')), quantile(0.99)(visitParamExtractFloat(line, 'ms')) "
     "FROM {} WHERE visitParamExtractString(line, 'type') = 'WEB' GROUP BY s"},
    {"errors by page",
     "SELECT page, count(*) FROM events WHERE time > '-1h' AND status >= 500 GROUP BY page",
     "SELECT page, count(*) FROM {} WHERE status >= 500 GROUP BY page",
     "SELECT visitParamExtractString(line, 'page') AS p, count() FROM {} "
     "WHERE visitParamExtractUInt(line, 'status') >= 500 GROUP BY p"},
    {"one user's events",
     "SELECT page, count(*) FROM events WHERE time > '-1h' AND \"user\" = 'u12345' GROUP BY page",
     "SELECT page, count(*) FROM {} WHERE \"user\" = 'u12345' GROUP BY page",
     "SELECT visitParamExtractString(line, 'page') AS p, count() FROM {} "
     "WHERE visitParamExtractString(line, 'user') = 'u12345' GROUP BY p"},
};

std::string MakeEvent(std::uint64_t epoch, Random* random) {
  static constexpr std::array kSubtypes = {"view", "click", "buy"};
  static constexpr std::array kPages = {"home", "search", "hotel", "checkout"};
  static constexpr std::array kStatuses = {200, 200, 200, 404, 500};
  return fmt::format(
      R"({{"timestamp":{},"type":"{}","subtype":"{}","user":"u{}","page":"{}","status":{},)"
      R"("request":"{:016x}","tuning":{{"ms":{:.3f},"db":{}}},"geo":{{"country":"nl",)"
      R"("city":"Amsterdam"}},"browser":"Mozilla/5.0 (X11; Linux x86_64) Firefox/{}.0"}})",
      epoch, random->OneIn(2) ? "WEB" : "API", kSubtypes[random->Below(3)], random->Below(100'000),
      kPages[random->Below(4)], kStatuses[random->Below(5)], random->Next(),
      static_cast<double>(random->Below(1000) * random->Below(1000)) / 1000, random->Below(50),
      100 + random->Below(40));
}

using Counts = std::map<std::string, std::int64_t>;

// Of lines such as `"view",123,4.5`.
Counts CountsOf(std::string_view csv) {
  Counts counts;
  while (!csv.empty()) {
    const std::string_view line = csv.substr(0, csv.find('\n'));
    csv.remove_prefix(std::min(line.size() + 1, csv.size()));
    const std::size_t comma = std::min(line.find(','), line.size());
    std::string name(line.substr(0, comma));
    std::erase(name, '"');
    const std::string rest(line.substr(std::min(comma + 1, line.size())));
    counts[name] = std::strtoll(rest.c_str(), nullptr, 10);
  }
  return counts;
}

// Whoever answers questions about the events.
class Answerer {
 public:
  struct Answer {
    Counts counts;
    double cpu_seconds = 0;
  };
  virtual ~Answerer() = default;
  virtual const char* name() const = 0;
  virtual StatusOr<Answer> Ask(const Question& question) = 0;
};

class Nodes final : public Answerer {
 public:
  static StatusOr<std::unique_ptr<Nodes>> Start(const QueryBenchOptions& options,
                                                const std::string& lines) {
    auto nodes = std::make_unique<Nodes>();
    ASSIGN_OR_RETURN(nodes->cluster_, LocalCluster::Start(options.nodes, options.directory));
    const ClientOptions connection{.endpoints = nodes->cluster_->endpoints(),
                                   .timeout = std::chrono::minutes(10)};
    ASSIGN_OR_RETURN(nodes->client_, Client::Connect(connection));
    ASSIGN_OR_RETURN(nodes->admin_, ClusterAdmin::Connect(connection));
    ASSIGN_OR_RETURN(nodes->meter_, NodeMeter::Make(nodes->admin_.get(), connection));
    RETURN_IF_ERROR(nodes->Load(lines));
    std::this_thread::sleep_for(std::chrono::seconds(3));  // until they are at rest
    return nodes;
  }
  const char* name() const override { return "carillon"; }
  StatusOr<Answer> Ask(const Question& question) override {
    ASSIGN_OR_RETURN(const double before, CpuSeconds());
    ASSIGN_OR_RETURN(const SqlAnswer answer, client_->Query({.sql = question.carillon}, {}));
    ASSIGN_OR_RETURN(const double after, CpuSeconds());
    Answer result{.counts = {}, .cpu_seconds = after - before};
    for (const auto& row : answer.rows) result.counts[row[0].text] = row[1].integer;
    return result;
  }

 private:
  Status Load(const std::string& lines) {
    const auto writer = SecondWriter::Create(client_.get(), {});
    std::ifstream file(lines);
    for (std::string line; std::getline(file, line);) {
      const auto member = [&line](std::string_view name) {
        const std::size_t begin = line.find(name) + name.size();
        return line.substr(begin, line.find_first_of("\",", begin) - begin);
      };
      const Epoch epoch(std::strtoull(member("\"timestamp\":").c_str(), nullptr, 10));
      RETURN_IF_ERROR(writer->Add(epoch, member("\"type\":\""), member("\"subtype\":\""), line));
    }
    return writer->Finish();
  }
  StatusOr<double> CpuSeconds() {
    ASSIGN_OR_RETURN(const std::vector<NodeUsage> all, meter_->Read());
    double sum = 0;
    for (const NodeUsage& one : all) sum += one.cpu_seconds;
    return sum;
  }

  std::unique_ptr<LocalCluster> cluster_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<ClusterAdmin> admin_;
  std::unique_ptr<NodeMeter> meter_;
};

class DuckDb final : public Answerer {
 public:
  DuckDb(std::string directory, std::string lines)
      : directory_(std::move(directory)), lines_(std::move(lines)) {}
  const char* name() const override { return "duckdb"; }
  StatusOr<Answer> Ask(const Question& question) override {
    const std::string sql =
        fmt::format(fmt::runtime(question.duckdb), fmt::format("read_ndjson('{}')", lines_));
    ASSIGN_OR_RETURN(
        const ProgramResult result,
        RunProgram({"duckdb", "-csv", "-noheader", "-c", sql}, "", directory_ + "/duckdb.log"));
    return Answer{.counts = CountsOf(result.output), .cpu_seconds = result.cpu_seconds};
  }

 private:
  const std::string directory_;
  const std::string lines_;
};

// A server of its own, on loopback, with the lines in a table of one column.
class ClickHouse final : public Answerer {
 public:
  static StatusOr<std::unique_ptr<ClickHouse>> Start(const std::string& directory,
                                                     const std::string& lines) {
    auto server = std::make_unique<ClickHouse>();
    server->log_ = directory + "/clickhouse.log";
    // It takes no port of the system's choice.
    server->port_ = fmt::format("{}", 20'000 + ::getpid() % 10'000);
    const std::string config = directory + "/clickhouse.xml";
    std::ofstream(config) << fmt::format(
        "<yandex><logger><level>error</level><console>1</console></logger>"
        "<tcp_port>{0}</tcp_port><listen_host>127.0.0.1</listen_host><path>{1}/clickhouse/</path>"
        "<tmp_path>{1}/clickhouse-tmp/</tmp_path><mark_cache_size>100000000</mark_cache_size>"
        "<users_config>{2}</users_config><default_profile>default</default_profile>"
        "<default_database>default</default_database><profiles><default/></profiles>"
        "<quotas><default/></quotas><users><default><password></password><networks>"
        "<ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota></default>"
        "</users></yandex>",
        server->port_, directory, config);
    ASSIGN_OR_RETURN(server->pid_, StartProgram({"clickhouse-server", "--config-file=" + config},
                                                "", STDERR_FILENO, server->log_));
    Status status;
    for (int i = 0; i < 100; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      status = server->Run("CREATE TABLE events (line String) ENGINE = Log", "").status();
      if (status.ok()) break;
    }
    RETURN_IF_ERROR(status);
    RETURN_IF_ERROR(server->Run("INSERT INTO events FORMAT TSV", lines).status());
    return server;
  }
  ~ClickHouse() override {
    if (pid_ <= 0) return;
    (void)::kill(pid_, SIGKILL);  // its data is temporary
    (void)::waitpid(pid_, nullptr, 0);
  }
  const char* name() const override { return "clickhouse"; }
  StatusOr<Answer> Ask(const Question& question) override {
    const double before = CpuSecondsOf(pid_);
    ASSIGN_OR_RETURN(
        const ProgramResult result,
        Run(fmt::format(fmt::runtime(question.clickhouse), "events") + " FORMAT CSV", ""));
    return Answer{.counts = CountsOf(result.output), .cpu_seconds = CpuSecondsOf(pid_) - before};
  }

 private:
  StatusOr<ProgramResult> Run(const std::string& sql, const std::string& input) {
    return RunProgram({"clickhouse-client", "--host", "127.0.0.1", "--port", port_, "--query", sql},
                      input, log_);
  }

  int pid_ = 0;
  std::string port_;
  std::string log_;
};

StatusOr<QueryFigure> Measure(const Question& question, Answerer* answerer, Counts* right) {
  QueryFigure figure{.question = question.name, .program = answerer->name()};
  const auto ask = [&](double* cpu_seconds, double* seconds) -> Status {
    const Instant began = SystemClock().Now();
    ASSIGN_OR_RETURN(const Answerer::Answer answer, answerer->Ask(question));
    *seconds = std::chrono::duration<double>(SystemClock().Now() - began).count();
    *cpu_seconds = answer.cpu_seconds;
    if (right->empty()) *right = answer.counts;
    return answer.counts == *right
               ? OkStatus()
               : DataLoss("{}: {} returned a different count", question.name, answerer->name());
  };
  RETURN_IF_ERROR(ask(&figure.cpu_seconds, &figure.seconds));
  RETURN_IF_ERROR(ask(&figure.again_cpu_seconds, &figure.again_seconds));
  return figure;
}

}  // namespace

StatusOr<std::vector<QueryFigure>> RunQueryBench(
    const QueryBenchOptions& options, const std::function<void(std::string_view)>& progress) {
  ASSIGN_OR_RETURN(const auto directory, TemporaryDirectory::Make(options.directory));
  const std::string lines = directory->path() + "/events.ndjson";
  progress("generating events");
  {
    Random random(1);
    std::ofstream file(lines);
    const std::uint64_t first = WallSeconds(SystemClock().WallNow()) - kSeconds - 60;
    for (std::uint64_t i = 0; i < options.events; ++i) {
      file << MakeEvent(first + i * kSeconds / options.events, &random) << '\n';
    }
    if (!file.flush()) return Unavailable("cannot write {}", lines);
  }
  progress("storing events");
  std::vector<std::unique_ptr<Answerer>> all;
  ASSIGN_OR_RETURN(all.emplace_back(), Nodes::Start(options, lines));
  if (IsOnPath("duckdb")) all.push_back(std::make_unique<DuckDb>(directory->path(), lines));
  if (IsOnPath("clickhouse-server") && IsOnPath("clickhouse-client")) {
    ASSIGN_OR_RETURN(all.emplace_back(), ClickHouse::Start(directory->path(), lines));
  }
  std::vector<QueryFigure> figures;
  for (const Question& question : kQuestions) {
    Counts right;
    for (const std::unique_ptr<Answerer>& one : all) {
      progress(fmt::format("{}: {}", question.name, one->name()));
      ASSIGN_OR_RETURN(figures.emplace_back(), Measure(question, one.get(), &right));
    }
  }
  return figures;
}

}  // namespace carillon
