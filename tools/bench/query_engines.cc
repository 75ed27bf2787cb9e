#include "tools/bench/query_engines.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>

#include <absl/strings/str_split.h>

#include "client/admin/catalog.h"
#include "tools/bench/local_cluster.h"
#include "tools/bench/measurement.h"
#include "tools/bench/other_program.h"
#include "tools/bench/query_file.h"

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
  Status LoadAny(const std::string& table, const std::string& path,
                 const std::string& time_field) override {
    RETURN_IF_ERROR(RunCommand({"bucket", "create", table, "--ttl", "forever"}));
    std::vector<std::string> load = {"--bucket", table, "load", path};
    if (!time_field.empty()) load.insert(load.end(), {"--time-field", time_field});
    const Status status = RunCommand(load);
    if (status.ok()) return status;
    // `load` stores nothing of a file whose events have no type. Any other failure recurs.
    load.insert(load.end(), {"--type", "event"});
    return RunCommand(std::move(load));
  }
  StatusOr<std::string> Adapt(const std::string& sql, const std::string& table,
                              std::uint64_t variation) const override {
    return VaryQuery(sql, table, variation);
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
    ASSIGN_OR_RETURN(const SqlAnswer answer, client_->Query({.sql = sql, .all = true}, {}));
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
    if (rows.empty()) return DataLoss("the query engine returned no answer to {}", sql);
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

// The same of DuckDB's library.
constexpr char kDuckDbShell[] = R"(
(async () => {
  const database = await require('@duckdb/node-api').DuckDBInstance.create(process.argv[1]);
  const session = await database.connect();
  for await (const line of require('readline').createInterface({input: process.stdin})) {
    const isPrint = line.startsWith('.print ');
    const rows = isPrint ? [[line.slice(7)]] : (await session.runAndReadAll(line)).getRows();
    process.stdout.write(rows.map((row) => row.join('\t') + '\n').join(''));
  }
})().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
)";

// One column of type JSON holds the events: like Carillon, it needs no schema. If `is_typed`, each
// field has a column of the type that ClickHouse infers.
class ClickHouseEngine final : public ShellEngine {
 public:
  explicit ClickHouseEngine(bool is_typed) : is_typed_(is_typed) {}

  const char* name() const override { return is_typed_ ? "clickhouse-typed" : "clickhouse"; }
  SqlDialect dialect() const override { return SqlDialect::kClickHouse; }
  Status Load(const std::string& table, const std::string& path) override {
    RETURN_IF_ERROR(Configure());
    RETURN_IF_ERROR(Ask(fmt::format("CREATE TABLE IF NOT EXISTS {} (time DateTime64(3, 'UTC'), "
                                    "event JSON CODEC(ZSTD(1))) ENGINE = MergeTree ORDER BY time",
                                    table))
                        .status());
    return Ask(fmt::format("INSERT INTO {} SELECT fromUnixTimestamp64Milli(assumeNotNull("
                           "json.timestamp.:Int64), 'UTC'), json FROM file('{}', JSONAsObject)",
                           table, path))
        .status();
  }
  Status LoadAny(const std::string& table, const std::string& path,
                 const std::string& /*time_field*/) override {
    RETURN_IF_ERROR(Configure());
    RETURN_IF_ERROR(
        Ask(fmt::format("CREATE TABLE {} {} ENGINE = MergeTree ORDER BY tuple() AS SELECT * FROM "
                        "file('{}', {})",
                        table, is_typed_ ? "" : "(event JSON CODEC(ZSTD(1)))", path,
                        is_typed_ ? "JSONEachRow" : "JSONAsObject, 'event JSON'"))
            .status());
    if (is_typed_) return OkStatus();
    ASSIGN_OR_RETURN(const TextRows paths,
                     Ask(fmt::format("SELECT path.1, path.2[1] FROM (SELECT arrayJoin("
                                     "distinctJSONPathsAndTypes(event)) AS path FROM {})",
                                     table)));
    for (const std::vector<std::string>& row : paths) types_[row.front()] = row.back();
    return OkStatus();
  }
  StatusOr<std::string> Adapt(const std::string& sql, const std::string& /*table*/,
                              std::uint64_t /*variation*/) const override {
    return WithTypedPaths(sql, types_);
  }
  Status Optimize(const std::string& table) override {
    return Ask(fmt::format("OPTIMIZE TABLE {} FINAL", table)).status();
  }
  StatusOr<double> StoredBytes() override {
    return AskNumber("SELECT sum(bytes_on_disk) FROM system.parts WHERE active");
  }

 private:
  Status Configure() {
    return Ask("SET use_query_condition_cache = 0, format_tsv_null_representation = '', "
               "schema_inference_make_columns_nullable = 'auto', "
               "input_format_json_use_string_type_for_ambiguous_paths_in_named_tuples_inference_"
               "from_objects = 1")
        .status();
  }

  const bool is_typed_;
  std::map<std::string, std::string> types_;  // of the paths in the JSON column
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
  Status LoadAny(const std::string& table, const std::string& path,
                 const std::string& /*time_field*/) override {
    return Ask(fmt::format("CREATE TABLE {} AS SELECT * FROM read_ndjson('{}')", table, path))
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
                                                                      std::uint64_t nodes,
                                                                      bool with_typed) {
  std::vector<std::unique_ptr<QueryEngine>> engines;
  auto carillon = std::make_unique<CarillonEngine>();
  RETURN_IF_ERROR(carillon->Start(directory, nodes));
  engines.push_back(std::move(carillon));
  const auto has_package = [&](const char* name) {
    const std::string script = fmt::format("require.resolve('{}')", name);
    return RunProgram({"node", "-e", script}, directory + "/node.log").ok();
  };
  for (const bool is_typed : {false, true}) {
    if ((is_typed && !with_typed) || !has_package("chdb")) break;
    auto clickhouse = std::make_unique<ClickHouseEngine>(is_typed);
    const std::string path = fmt::format("{}/{}", directory, clickhouse->name());
    RETURN_IF_ERROR(clickhouse->Start({"node", "-e", kChdbShell, path}, path + ".log"));
    engines.push_back(std::move(clickhouse));
  }
  std::vector<std::string> shell = {"node", "-e", kDuckDbShell};
  if (IsOnPath("duckdb")) {
    shell = {"duckdb",     "-batch", "-bail",      "-list", "-noheader",
             "-separator", "\t",     "-nullvalue", ""};
  } else if (!has_package("@duckdb/node-api")) {
    return engines;
  }
  shell.push_back(directory + "/events.duckdb");
  auto duckdb = std::make_unique<DuckDbEngine>();
  RETURN_IF_ERROR(duckdb->Start(shell, directory + "/duckdb.log"));
  engines.push_back(std::move(duckdb));
  return engines;
}

}  // namespace carillon
