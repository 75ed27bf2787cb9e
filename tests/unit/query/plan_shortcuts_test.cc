// Generated queries have the same answer with the planner's shortcuts and without them.
#include "query/stages/plan_shortcuts.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "query/compute.h"
#include "tests/effort.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

constexpr auto kPlanSwitches = std::to_array<std::pair<const char*, bool PlanShortcuts::*>>({
    {"pull_up", &PlanShortcuts::pull_up},
    {"inner_times", &PlanShortcuts::inner_times},
    {"narrow_windows", &PlanShortcuts::narrow_windows},
    {"top_rows", &PlanShortcuts::top_rows},
    {"roll_up", &PlanShortcuts::roll_up},
    {"linked_lookups", &PlanShortcuts::linked_lookups},
    {"extremes", &PlanShortcuts::extremes},
    {"early_conditions", &PlanShortcuts::early_conditions},
    {"differences", &PlanShortcuts::differences},
    {"time_bounds", &PlanShortcuts::time_bounds},
    {"key_bounds", &PlanShortcuts::key_bounds},
    {"join_lookups", &PlanShortcuts::join_lookups},
    {"node_groups", &PlanShortcuts::node_groups},
    {"coarse_values", &PlanShortcuts::coarse_values},
    {"index", &PlanShortcuts::index},
});
static_assert(sizeof(PlanShortcuts) == kPlanSwitches.size(), "each shortcut needs a line above");

// Makes a few events, and a query over them whose rows do not depend on the order of ties.
class ShortcutCase {
 public:
  explicit ShortcutCase(std::uint64_t seed) : random_(seed), has_mixed_types_(seed % 2 == 0) {
    for (int second = 0, id = 0; second < 3; ++second) {
      for (const char* type : {"few", "many"}) {
        TestChunk& chunk = chunks_.emplace_back();
        chunk.key = fmt::format("{}:1:0:{}:none:chunk0", kTestSecond + second, type);
        for (int i = type[0] == 'f' ? 1 : 6; i > 0; --i) chunk.events += Event(second, ++id);
      }
    }
    sql_ = random_.OneIn(6) ? OverOneTable() : OverTwoTables();
  }

  struct Outcome {
    std::string rows;  // sorted
    std::vector<std::string> warnings;
  };
  Outcome Run(const PlanShortcuts& shortcuts) const {
    Sources sources = SourcesOfChunks(&chunks_);
    sources.shortcuts = shortcuts;
    sources.sizes = PartSizes::Of({});
    if (sql_.size() % 3 != 0) sources.sizes->few_events = 5;
    const std::string& sql = shortcuts.linked_lookups || plain_sql_.empty() ? sql_ : plain_sql_;
    const StatusOr<Result> result = AnswerInStages(sql, {.now_us = kTestNowUs}, sources, {});
    std::vector<std::string> lines = absl::StrSplit(RowsOf(result), '\n');
    std::ranges::sort(lines);
    return {.rows = fmt::format("{}", fmt::join(lines, " ")),
            .warnings = result.ok() ? WarningsOf(*result) : std::vector<std::string>()};
  }

  const std::string& sql() const { return sql_; }
  // A warning counts the pairs of values that the plan has compared. So plans may differ if types
  // are mixed, and an equality, a second condition, or a LIMIT spares some of them a pair.
  bool must_warn_alike() const { return !has_mixed_types_ || compares_all_pairs_; }

 private:
  // IN is always a lookup, so its plain way is another query.
  static constexpr char kIn[] = "SELECT e.id FROM {0} WHERE {5} IN (SELECT {4} FROM {1})";

  std::string Any(std::initializer_list<std::string> choices) {
    return choices.begin()[random_.Below(choices.size())];
  }

  // `n` has numbers, `at` times in several spellings, `digits` numbers in strings, and `m` all.
  std::string Event(int second, int id) {
    const auto number = [&] {
      return fmt::format("{}", static_cast<double>(random_.Below(8)) / 2);
    };
    const auto time = [&] {
      const std::uint64_t of_minute = 20 + random_.Below(3);
      const std::string form = Any({"-11-14T22:13:{}Z", "-11-14T22:13:{}.5Z", "-11-14 22:13:{}",
                                    "-11-15T00:13:{}+02:00", "-11-14T17:13:{}.500-05:00"});
      return fmt::format(R"("2023{}")", fmt::format(fmt::runtime(form), of_minute));
    };
    const auto digits = [&] { return fmt::format(R"("{}")", Any({"1", "2", "2.0", "10"})); };
    std::string event = fmt::format(R"({{"timestamp":{}.{},"id":{})", kTestSecond + second,
                                    5 * random_.Below(2), id);
    const auto add = [&](const char* name, const std::string& value) {
      if (random_.OneIn(10)) return;
      event += fmt::format(R"(,"{}":{})", name, random_.OneIn(10) ? "null" : value);
    };
    add("k", Any({"1", "2", "3"}));
    add("n", number());
    add("at", time());
    add("digits", digits());
    add("m", Any({number(), time(), digits(), R"("x")", R"("infinity")", "true", "[1]"}));
    return event + "}\n";
  }

  std::string Table() {
    constexpr char kRanked[] =
        "(SELECT {0} FROM (SELECT {0}, rank() OVER (PARTITION BY k ORDER BY n DESC) AS place "
        "FROM events WHERE {1}) r WHERE place <= 2)";
    const std::string where = Any({"type = 'few'", "type = 'many'", "n < 2", "id = 4", "true"});
    const std::string form =
        Any({"events", "(SELECT {0} FROM events WHERE {1})", "(SELECT {0} FROM events WHERE {1})",
             "(SELECT DISTINCT ON (k) {0} FROM events WHERE {1} ORDER BY k, id)", kRanked});
    return fmt::format(fmt::runtime(form), "id, time, k, n, at, digits, m", where);
  }

  // Returns a value of `x`, and one of `e`.
  std::pair<std::string, std::string> Operands() {
    const bool are_times = !random_.OneIn(3);
    const auto value_of = [&](const char* table) {
      std::string form = are_times ? Any({"{}.at", "{}.at", "{}.at", "{}.time",
                                          "{}.at::timestamptz", "date_trunc('second', {}.time)"})
                                   : Any({"{}.n", "{}.k", "{}.n + 1", "coalesce({}.n, 1)"});
      if (has_mixed_types_ && !random_.OneIn(3)) {
        form = Any({"{}.m", "{}.m", "{}.digits", "{}.at::text", "{}.m::text"});
      }
      return fmt::format(fmt::runtime(form), table);
    };
    return {value_of("x"), value_of("e")};
  }

  std::string Condition() {
    const auto [inner, outer] = Operands();
    const std::string sign = Any({"=", "=", "=", "<", "<=", ">", ">=", "<>"});
    const std::string more =
        Any({"", "", "", "", " AND x.k = e.k", " AND x.k = e.k", " AND x.n > 1", " AND x.id < e.id",
             " AND x.time - e.time < interval '1 s'"});
    compares_all_pairs_ = more.empty() && sign != "=" && sign != "<>";
    return fmt::format("{} {} {}{}", inner, sign, outer, more);
  }

  std::string OverTwoTables() {
    const std::string form = Any({
        "SELECT e.id FROM {0} WHERE EXISTS (SELECT FROM {1} WHERE {2})",
        "SELECT e.id FROM {0} WHERE NOT EXISTS (SELECT FROM {1} WHERE {2})",
        "SELECT e.id, (SELECT count(*) FROM {1} WHERE {2}) FROM {0}",
        "SELECT e.id, (SELECT sum(x.n) FROM {1} WHERE {2}) FROM {0}",
        "SELECT e.id, (SELECT x.id FROM {1} WHERE {2} ORDER BY x.n, x.id LIMIT 1) FROM {0}",
        kIn,
        "SELECT e.id, x.id FROM {0} {3} JOIN {1} ON {2}",
        "SELECT e.id, x.id FROM {0} {3} JOIN {1} ON {2} WHERE x.n IS NULL OR x.n > 1",
        "SELECT e.k, count(*), sum(x.n), max(e.id) FROM {0} {3} JOIN {1} ON {2} GROUP BY 1",
        "SELECT count(x.id), count(DISTINCT e.k) FROM {0} {3} JOIN {1} ON {2} WHERE e.n < 3",
        "SELECT e.id, x.id FROM {0}, {1} WHERE {2}",
        "SELECT e.id FROM {0}, (SELECT max({4}) AS top FROM {1}) t WHERE {5} >= t.top",
        "SELECT e.id, l.* FROM {0}, LATERAL (SELECT count(*), min(x.n) FROM {1} WHERE {2}) l",
        "SELECT e.id, l.* FROM {0}, LATERAL (SELECT id FROM {1} WHERE {2} ORDER BY 1 LIMIT 2) l",
    });
    const std::string outer = Table() + " e";
    const std::string inner = Table() + " x";
    const std::string condition = Condition();
    compares_all_pairs_ =
        compares_all_pairs_ && (form.ends_with("{2}") || form.ends_with("{2}) FROM {0}"));
    const std::string kind = Any({"", "", "LEFT", "LEFT", "RIGHT", "FULL"});
    const auto [of_inner, of_outer] = Operands();
    if (form == kIn) {
      plain_sql_ = fmt::format("SELECT e.id FROM {} WHERE EXISTS (SELECT FROM {} WHERE {} = {})",
                               outer, inner, of_inner, of_outer);
    }
    return fmt::format(fmt::runtime(form), outer, inner, condition, kind, of_inner, of_outer);
  }

  std::string OverOneTable() {
    const std::string form = Any({
        "SELECT k, n, count({1}), min({1}), sum(x.n) FROM {0} x GROUP BY ROLLUP (1, 2)",
        "SELECT id FROM (SELECT *, rank() OVER (PARTITION BY k ORDER BY {1}) r FROM {0} x) t "
        "WHERE r <= 2",
        "SELECT * FROM (SELECT date_trunc('second', time) AS bin, count({1}) FROM events x "
        "GROUP BY 1) t WHERE bin {2} '2023-11-14T23:13:21+01:00'",
        "SELECT * FROM (SELECT date_bin('2 s', time, '2000-01-01') AS bin, count({1}) FROM {0} x "
        "GROUP BY 1) t WHERE bin {2} '2023-11-14 22:13:20.5'",
    });
    const std::string table = Table();
    const std::string value = Operands().first;
    return fmt::format(fmt::runtime(form), table, value, Any({"=", "<", "<=", ">", ">="}));
  }

  Random random_;
  const bool has_mixed_types_;  // otherwise the query compares only values that fit each other
  bool compares_all_pairs_ = false;
  std::vector<TestChunk> chunks_;
  std::string sql_;
  std::string plain_sql_;  // empty: the same
};

TEST(PlanShortcutsTest, NoneChangesAnAnswer) {
  PlanShortcuts none;
  for (const auto& [name, member] : kPlanSwitches) none.*member = false;
  for (std::uint64_t seed = 1; seed <= Scaled(1000); ++seed) {
    const ShortcutCase one(seed);
    const ShortcutCase::Outcome plain = one.Run(none);
    ASSERT_FALSE(plain.rows.starts_with("error")) << plain.rows << ": " << one.sql();
    const auto& [name, member] = kPlanSwitches.at(seed / 2 % kPlanSwitches.size());
    PlanShortcuts others;
    others.*member = false;
    for (const PlanShortcuts& shortcuts : {PlanShortcuts(), others}) {
      const ShortcutCase::Outcome quick = one.Run(shortcuts);
      const std::string about = fmt::format("seed {}, without {}: {}", seed,
                                            shortcuts.*member ? "none" : name, one.sql());
      EXPECT_EQ(quick.rows, plain.rows) << about;
      if (!one.must_warn_alike()) continue;
      EXPECT_EQ(quick.warnings.empty(), plain.warnings.empty())
          << about << fmt::format(": {} against {}", quick.warnings, plain.warnings);
    }
  }
}

}  // namespace
}  // namespace carillon::sql
