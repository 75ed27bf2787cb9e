#include "tools/bench/query_engines.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>

#include <absl/strings/str_split.h>

#include "client/admin/catalog.h"
#include "tools/bench/local_cluster.h"
#include "tools/bench/measurement.h"
#include "tools/bench/other_program.h"

namespace carillon {
namespace {

class CarillonEngine final : public QueryEngine {
 public:
  Status Start(const std::string& directory, std::uint64_t nodes) {
    log_ = directory + "/load.log";
    ASSIGN_OR_RETURN(cluster_, LocalCluster::Start(nodes, directory));
    ASSIGN_OR_RETURN(client_, Client::Connect({.endpoints = {cluster_->endpoints().front()},
                                               .timeout = std::chrono::minutes(10)}));
    return OkStatus();
  }

  const char* name() const override { return "carillon"; }
  SqlDialect dialect() const override { return SqlDialect::kCarillon; }
  std::vector<int> pids() const override { return cluster_->pids(); }
  double CpuSeconds() const override { return loader_cpu_seconds_ + CpuSecondsOf(pids()); }

  Status Load(const std::string& table, const std::string& path) override {
    if (buckets_.insert(table).second) {
      RETURN_IF_ERROR(RunCommand({"bucket", "create", table, "--ttl", "30d"}));
    }
    return RunCommand({"--bucket", table, "load", path});
  }
  Status Optimize(const std::string& /*table*/) override { return OkStatus(); }
  bool IsWriting() const override {
    return std::ranges::any_of(ColumnFiles(),
                               [](const auto& file) { return file.extension() == ".tmp"; });
  }
  StatusOr<double> StoredBytes() override {
    ASSIGN_OR_RETURN(const auto catalog, Catalog::Connect({.endpoints = cluster_->endpoints()}));
    ASSIGN_OR_RETURN(const auto sizes, catalog->Call(v1::ListBucketSizesRequest()));
    std::uint64_t bytes = 0;
    for (const v1::BucketSize& bucket : sizes.sizes()) bytes += bucket.value_bytes();
    for (const std::filesystem::path& file : ColumnFiles()) {
      std::error_code error;
      const std::uintmax_t size = std::filesystem::file_size(file, error);
      if (!error) bytes += size;
    }
    return static_cast<double>(bytes);
  }

  StatusOr<TextRows> Ask(const std::string& sql) override {
    ASSIGN_OR_RETURN(const SqlAnswer answer, client_->Query({.sql = sql}, {}));
    TextRows rows;
    for (const std::vector<SqlValue>& row : answer.rows) {
      std::vector<std::string>& cells = rows.emplace_back();
      for (const SqlValue& value : row) cells.push_back(CellOf(value));
    }
    return rows;
  }

 private:
  std::vector<std::filesystem::path> ColumnFiles() const {
    std::vector<std::filesystem::path> files;
    for (std::size_t i = 0; i < cluster_->endpoints().size(); ++i) {
      std::error_code error;
      std::filesystem::directory_iterator file(cluster_->DataOf(i) + "/columns", error);
      for (; !error && file != std::filesystem::directory_iterator(); file.increment(error)) {
        files.push_back(file->path());
      }
    }
    return files;
  }

  static std::string CellOf(const SqlValue& value) {
    if (value.kind == SqlValue::Kind::kInteger) return fmt::to_string(value.integer);
    if (value.kind == SqlValue::Kind::kTime) return fmt::to_string(value.integer / 1000);
    return value.kind == SqlValue::Kind::kDouble ? fmt::to_string(value.number) : value.text;
  }

  Status RunCommand(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {ProgramDirectory() + "/carillon", "--endpoint",
                                         cluster_->endpoints().front()});
    ASSIGN_OR_RETURN(const ProgramResult result, RunProgram(arguments, log_));
    loader_cpu_seconds_ += result.cpu_seconds;
    return OkStatus();
  }

  std::unique_ptr<LocalCluster> cluster_;
  std::unique_ptr<Client> client_;
  std::string log_;
  std::set<std::string> buckets_;
  double loader_cpu_seconds_ = 0;
};

// A program that reads a statement from each line of its input, and prints rows with tabs. Like
// DuckDB's shell, it repeats the text of a line `.print TEXT`, and ends at an error.
class ShellEngine : public QueryEngine {
 public:
  Status Start(const std::vector<std::string>& arguments, const std::string& log) {
    ASSIGN_OR_RETURN(shell_, OtherProgram::Start(arguments, log));
    return Ask("SELECT 1").status();
  }

  std::vector<int> pids() const override { return {shell_->pid()}; }
  double CpuSeconds() const override { return CpuSecondsOf(pids()); }
  bool IsWriting() const override { return false; }

  StatusOr<TextRows> Ask(const std::string& sql) override {
    constexpr std::string_view kEnd = "end-of-answer\n";
    ASSIGN_OR_RETURN(const std::string text,
                     shell_->Ask(fmt::format("{};\n.print {}", sql, kEnd), kEnd));
    TextRows rows;
    for (const auto line : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
      rows.push_back(absl::StrSplit(line, '\t'));
    }
    return rows;
  }

 protected:
  StatusOr<double> AskNumber(const std::string& sql) {
    ASSIGN_OR_RETURN(const TextRows rows, Ask(sql));
    if (rows.empty()) return DataLoss("no answer to {}", sql);
    return std::strtod(rows[0][0].c_str(), nullptr);
  }

 private:
  std::unique_ptr<OtherProgram> shell_;
};

// chDB is the ClickHouse engine as a library. This makes a shell of it.
constexpr char kChdbShell[] = R"(
const session = new (require('chdb').Session)(process.argv[1]);
require('readline').createInterface({input: process.stdin}).on('line', (line) => {
  try {
    const isPrint = line.startsWith('.print ');
    process.stdout.write(isPrint ? line.slice(7) + '\n' : session.query(line, 'TSV'));
  } catch (error) {
    console.error(error.message);
    process.exit(1);
  }
});
)";

// One column of type JSON holds the events: like Carillon, it needs no schema.
class ClickHouseEngine final : public ShellEngine {
 public:
  const char* name() const override { return "clickhouse"; }
  SqlDialect dialect() const override { return SqlDialect::kClickHouse; }
  Status Load(const std::string& table, const std::string& path) override {
    RETURN_IF_ERROR(
        Ask("SET use_query_condition_cache = 0, format_tsv_null_representation = ''").status());
    RETURN_IF_ERROR(Ask(fmt::format("CREATE TABLE IF NOT EXISTS {} (time DateTime64(3, 'UTC'), "
                                    "event JSON CODEC(ZSTD(1))) ENGINE = MergeTree ORDER BY time",
                                    table))
                        .status());
    return Ask(fmt::format("INSERT INTO {} SELECT fromUnixTimestamp64Milli(assumeNotNull("
                           "json.timestamp.:Int64), 'UTC'), json FROM file('{}', JSONAsObject)",
                           table, path))
        .status();
  }
  Status Optimize(const std::string& table) override {
    return Ask(fmt::format("OPTIMIZE TABLE {} FINAL", table)).status();
  }
  StatusOr<double> StoredBytes() override {
    return AskNumber("SELECT sum(bytes_on_disk) FROM system.parts WHERE active");
  }
};

// A table with a typed column for each field.
class DuckDbEngine final : public ShellEngine {
 public:
  const char* name() const override { return "duckdb"; }
  SqlDialect dialect() const override { return SqlDialect::kDuckDb; }
  Status Load(const std::string& table, const std::string& path) override {
    const std::string events =
        fmt::format("SELECT epoch_ms(\"timestamp\") AS time, * FROM read_ndjson('{}')", path);
    return Ask(tables_.insert(table).second
                   ? fmt::format("CREATE TABLE {} AS {}", table, events)
                   : fmt::format("INSERT INTO {} BY NAME {}", table, events))
        .status();
  }
  Status Optimize(const std::string& /*table*/) override { return Ask("CHECKPOINT").status(); }
  StatusOr<double> StoredBytes() override {
    return AskNumber("SELECT sum(used_blocks * block_size) FROM pragma_database_size()");
  }

 private:
  std::set<std::string> tables_;
};

}  // namespace

StatusOr<std::vector<std::unique_ptr<QueryEngine>>> StartQueryEngines(const std::string& directory,
                                                                      std::uint64_t nodes) {
  std::vector<std::unique_ptr<QueryEngine>> engines;
  auto carillon = std::make_unique<CarillonEngine>();
  RETURN_IF_ERROR(carillon->Start(directory, nodes));
  engines.push_back(std::move(carillon));
  if (RunProgram({"node", "-e", "require.resolve('chdb')"}, directory + "/node.log").ok()) {
    auto clickhouse = std::make_unique<ClickHouseEngine>();
    RETURN_IF_ERROR(clickhouse->Start({"node", "-e", kChdbShell, directory + "/clickhouse"},
                                      directory + "/clickhouse.log"));
    engines.push_back(std::move(clickhouse));
  }
  if (IsOnPath("duckdb")) {
    auto duckdb = std::make_unique<DuckDbEngine>();
    RETURN_IF_ERROR(duckdb->Start({"duckdb", "-batch", "-bail", "-list", "-noheader", "-separator",
                                   "\t", "-nullvalue", "", directory + "/events.duckdb"},
                                  directory + "/duckdb.log"));
    engines.push_back(std::move(duckdb));
  }
  return engines;
}

}  // namespace carillon
