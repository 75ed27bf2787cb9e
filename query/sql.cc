#include "query/sql.h"

#include <pg_query.h>

#include <algorithm>

#include "base/event_time.h"
#include "query/functions.h"
#include "query/sql_reader.h"

namespace carillon::sql {
namespace {

constexpr std::size_t kMaxSqlBytes = 256 << 10;
constexpr int kMaxInner = 8;

using Flat = std::vector<Expression>;

// The parts of `a AND b AND c`.
void Flatten(Expression condition, Flat* out) {
  if (condition.op != Op::kAnd) return out->push_back(std::move(condition));
  for (Expression& part : condition.arguments) Flatten(std::move(part), out);
}

// Takes the bounds of `time` and `epoch` out of the conditions.
class TimeBounds {
 public:
  explicit TimeBounds(Query* query) : query_(query) {}

  void Take() {
    std::erase_if(query_->conditions, [this](const Expression& condition) {
      if (condition.arguments.size() != 2) return false;
      const Expression& left = condition.arguments[0];
      const Expression& right = condition.arguments[1];
      if (condition.op == Op::kEqual) return AtLeast(left, right, 0) && AtMost(left, right, 1);
      if (condition.op == Op::kLess) return AtMost(left, right, 0) || AtLeast(right, left, 1);
      if (condition.op != Op::kLessOrEqual) return false;
      return AtMost(left, right, 1) || AtLeast(right, left, 0);
    });
  }

 private:
  // The microseconds of a constant that `column` is compared with, `steps` of the column later.
  std::optional<std::int64_t> Bound(const Expression& column, const Expression& constant,
                                    std::int64_t steps) const {
    if (column.op != Op::kSlot || !constant.is_constant()) return std::nullopt;
    const Column::Source source = query_->columns[column.slot].source;
    if (source == Column::Source::kTime && constant.constant.kind == Kind::kTime) {
      return constant.constant.integer + steps;
    }
    constexpr std::int64_t kMost = std::numeric_limits<std::int64_t>::max() / kSecondUs - 1;
    if (source == Column::Source::kEpoch && constant.constant.kind == Kind::kInteger &&
        std::abs(constant.constant.integer) < kMost) {
      return (constant.constant.integer + steps) * kSecondUs;
    }
    return std::nullopt;
  }
  bool AtLeast(const Expression& column, const Expression& constant, std::int64_t steps) {
    const auto bound = Bound(column, constant, steps);
    if (bound) query_->times.first = std::max(query_->times.first, *bound);
    return bound.has_value();
  }
  bool AtMost(const Expression& column, const Expression& constant, std::int64_t steps) {
    const auto bound = Bound(column, constant, steps);
    if (bound) query_->times.limit = std::min(query_->times.limit, *bound);
    return bound.has_value();
  }

  Query* const query_;
};

// Drops columns that nothing reads.
void DropUnused(Query* query) {
  std::vector<bool> is_read(query->columns.size());
  std::vector<std::uint32_t> numbers(query->columns.size());
  std::vector<Expression*> roots;
  const auto add = [&](std::vector<Expression>* some) {
    for (Expression& one : *some) roots.push_back(&one);
  };
  add(&query->conditions);
  add(&query->keys);
  for (Aggregate& aggregate : query->aggregates) {
    if (aggregate.argument) roots.push_back(&*aggregate.argument);
    if (aggregate.filter) roots.push_back(&*aggregate.filter);
  }
  if (!query->groups) {
    for (Output& output : query->outputs) roots.push_back(&output.value);
    for (SortKey& key : query->order) roots.push_back(&key.value);
  }
  for (const Expression* root : roots) {
    ForEachSlot(*root, [&](std::uint32_t slot) { is_read[slot] = true; });
  }
  std::vector<Column> columns;
  for (std::size_t i = 0; i < is_read.size(); ++i) {
    numbers[i] = static_cast<std::uint32_t>(columns.size());
    if (is_read[i]) columns.push_back(std::move(query->columns[i]));
  }
  query->columns = std::move(columns);
  const auto renumber = [&](const auto& self, Expression* expression) -> void {
    if (expression->op == Op::kSlot) expression->slot = numbers[expression->slot];
    for (Expression& argument : expression->arguments) self(self, &argument);
  };
  for (Expression* root : roots) renumber(renumber, root);
}

constexpr std::string_view kNoListOfNames =
    "a list of column names is not supported: name the columns with AS in the SELECT";

using Queries = std::vector<std::pair<std::string, Node>>;  // of WITH

class SelectReader {
 public:
  SelectReader(std::string_view sql, const SqlOptions& options, const Queries& named, int depth)
      : sql_(sql), options_(options), named_(named), depth_(depth) {}

  StatusOr<std::shared_ptr<const Query>> Read(const Node& select) {
    query_->explain = options_.explain;
    RETURN_IF_ERROR(CheckForm(select));
    RETURN_IF_ERROR(ReadWith(select));
    RETURN_IF_ERROR(ReadFrom(select));
    reader_.emplace(sql_, options_, query_.get(), table_, given_);
    if (reads_types_) query_->conditions.push_back(reader_->HasType(options_.type_table->types));
    if (select.Has("whereClause")) {
      ASSIGN_OR_RETURN(Expression where, reader_->ReadCondition(select.Get("whereClause")));
      if (!query_->aggregates.empty()) {
        return Refuse(select.Get("whereClause"), "aggregates are not allowed in WHERE: use HAVING");
      }
      Flatten(std::move(where), &query_->conditions);
    }
    NarrowInner();
    RETURN_IF_ERROR(ReadTargets(select));
    if (!select.Has("fromClause") && !query_->columns.empty()) {
      return Refuse(select, "FROM is missing: SELECT ... FROM events");
    }
    RETURN_IF_ERROR(ReadGroups(select));
    RETURN_IF_ERROR(ReadOrder(select));
    if (select.Has("havingClause")) {
      ASSIGN_OR_RETURN(Expression having, reader_->ReadCondition(select.Get("havingClause")));
      Flatten(std::move(having), &query_->having);
      query_->groups = true;
    }
    ASSIGN_OR_RETURN(query_->limit, ReadCount(select, "limitCount", Query::kNoLimit));
    ASSIGN_OR_RETURN(query_->offset, ReadCount(select, "limitOffset", 0));
    query_->groups = query_->groups || !query_->aggregates.empty();
    if (query_->groups) RETURN_IF_ERROR(Regroup());
    if (query_->inner == nullptr) {
      TimeBounds(query_.get()).Take();
      query_->times = TimesOf(*query_);
    }
    DropUnused(query_.get());
    SortConditions();
    return std::shared_ptr<const Query>(std::move(query_));
  }

 private:
  // What a chunk's key tells comes last.
  void SortConditions() {
    if (query_->bucket.empty()) return;  // its rows are of no chunk
    const auto first = std::stable_partition(
        query_->conditions.begin(), query_->conditions.end(), [this](const Expression& condition) {
          bool is_known = true;
          ForEachSlot(condition, [&](std::uint32_t slot) {
            is_known = is_known && IsOfChunk(query_->columns[slot].source);
          });
          return !is_known;
        });
    query_->chunk_conditions = static_cast<std::size_t>(query_->conditions.end() - first);
  }

  Status Refuse(const Node& node, std::string_view why) const {
    return RefuseAt(sql_, std::max(node.FirstLocation(), 0), why);
  }
  Status ReferToPsql(const Node& node, std::string_view why) const {
    return Refuse(node, WithPsqlHint(why));
  }

  Status CheckForm(const Node& select) const {
    if (select.type != "SelectStmt") return Refuse({}, "only SELECT is supported");
    if (select.Text("op") != "SETOP_NONE") {
      return ReferToPsql(select.Part("rarg"), "UNION, INTERSECT, and EXCEPT are not supported");
    }
    if (select.Has("valuesLists")) return ReferToPsql(select, "VALUES is not supported");
    if (select.Has("intoClause")) {
      return Refuse(select.Part("intoClause"), "SELECT INTO is not supported");
    }
    if (select.Text("limitOption") == "LIMIT_OPTION_WITH_TIES") {
      return ReferToPsql(select.Part("limitCount"), "WITH TIES is not supported");
    }
    if (depth_ > kMaxInner) return ReferToPsql(select, "SELECTs are nested too deeply");
    return OkStatus();
  }

  Status ReadWith(const Node& select) {
    if (!select.Has("withClause")) return OkStatus();
    const Node with = select.Part("withClause");
    if (with.Flag("recursive")) return ReferToPsql(with, "WITH RECURSIVE is not supported");
    for (const Node& one : with.List("ctes")) {
      if (one.Has("aliascolnames")) return Refuse(one, kNoListOfNames);
      named_.emplace_back(one.Text("ctename"), one.Get("ctequery"));
    }
    return OkStatus();
  }

  Status ReadInner(const Node& select, std::size_t known) {
    const Queries named(named_.begin(), named_.begin() + static_cast<std::ptrdiff_t>(known));
    ASSIGN_OR_RETURN(query_->inner, SelectReader(sql_, options_, named, depth_ + 1).Read(select));
    PullUp();
    return OkStatus();
  }

  // A SELECT that only chooses events and names their fields becomes a part of this one.
  void PullUp() {
    const std::shared_ptr<const Query> inner = query_->inner;
    const bool is_plain = !inner->groups && inner->inner == nullptr && !inner->bucket.empty() &&
                          inner->limit == Query::kNoLimit && inner->offset == 0;
    if (!is_plain) return;
    query_ = std::make_shared<Query>(*inner);
    query_->chunk_conditions = 0;
    query_->order.clear();
    given_ = std::move(query_->outputs);
    query_->outputs.clear();
  }

  Status ReadView(const std::string& name, const View& view) {
    SqlOptions options = options_;
    options.views = nullptr;
    ASSIGN_OR_RETURN(const auto query, ParseSql(view.sql, options));
    const auto inner = std::make_shared<Query>(*query);
    inner->view = name;
    inner->times.first = static_cast<std::int64_t>(view.since) * kSecondUs;
    query_->inner = inner;
    return OkStatus();
  }

  // What is asked about a time of the inner rows says which events they are made of.
  void NarrowInner() {
    if (query_->inner == nullptr || query_->inner->inner != nullptr) return;
    if (query_->inner->limit != Query::kNoLimit || query_->inner->offset != 0) return;
    const auto inner = std::make_shared<Query>(*query_->inner);
    inner->times = TimesAskedOf(*query_, *inner);
    query_->inner = inner;
  }

  Status ReadFrom(const Node& select) {
    const std::vector<Node> from = select.List("fromClause");
    if (from.empty()) return OkStatus();  // SELECT 1
    if (from.size() != 1 || from[0].type == "JoinExpr") {
      const Node second = from.size() > 1 ? from[1] : from[0].Get("rarg");
      return ReferToPsql(second, second.type == "RangeFunction"
                                     ? "functions in FROM are not supported"
                                     : "joins are not supported");
    }
    const Node alias = from[0].Part("alias");
    if (alias.Has("colnames")) return Refuse(from[0], kNoListOfNames);
    if (from[0].Has("alias")) table_.emplace_back(alias.Text("aliasname"));
    if (from[0].type == "RangeSubselect") return ReadInner(from[0].Get("subquery"), named_.size());
    if (from[0].type != "RangeVar")
      return ReferToPsql(from[0], "FROM takes a bucket, a view, or a SELECT");
    const std::string name(from[0].Text("relname"));
    if (table_.empty()) table_.push_back(name);
    for (std::size_t i = named_.size(); i-- > 0;) {
      if (named_[i].first == name) return ReadInner(named_[i].second, i);
    }
    const auto view =
        options_.views == nullptr ? Views::const_iterator() : options_.views->find(name);
    if (options_.views != nullptr && view != options_.views->end()) {
      return ReadView(name, view->second);
    }
    reads_types_ = options_.type_table != nullptr && options_.type_table->name == name;
    query_->bucket = reads_types_ ? options_.type_table->bucket : name;
    return OkStatus();
  }

  Status ReadTargets(const Node& select) {
    for (const Node& target : select.List("targetList")) {
      const Node value = target.Get("val");
      const std::vector<Node> fields =
          value.type == "ColumnRef" ? value.List("fields") : std::vector<Node>();
      if (!fields.empty() && fields.back().type == "A_Star") {
        for (Output& output : reader_->AllColumns()) {
          RETURN_IF_ERROR(reader_->CountCopy(output.value));
          Add(std::move(output), false);
        }
        continue;
      }
      ASSIGN_OR_RETURN(Expression expression, reader_->Read(value));
      const bool has_name = target.Has("name");
      Add({has_name ? std::string(target.Text("name")) : NameOf(value), std::move(expression)},
          has_name);
    }
    return OkStatus();
  }
  void Add(Output output, bool has_name) {
    query_->outputs.push_back(std::move(output));
    has_name_.push_back(has_name);
  }

  StatusOr<std::optional<Expression>> CopyOfOutput(std::size_t number) {
    RETURN_IF_ERROR(reader_->CountCopy(query_->outputs[number].value));
    return std::optional(query_->outputs[number].value);
  }

  // What GROUP BY or ORDER BY names: an output by its number or name; nullopt: something else.
  StatusOr<std::optional<Expression>> FindOutput(const Node& node, bool only_given_names) {
    if (node.type == "A_Const" && node.Has("ival")) {
      const Node inside = node.Part("ival");
      const auto number = static_cast<std::size_t>(inside.Number("ival", 0));
      if (number < 1 || number > query_->outputs.size()) {
        return reader_->Refuse(node.location(), fmt::format("there is no column {}", number));
      }
      return CopyOfOutput(number - 1);
    }
    if (node.type != "ColumnRef") return std::optional<Expression>();
    const std::vector<std::string> names = NamesOf(node, "fields");
    for (std::size_t i = 0; i < query_->outputs.size() && names.size() == 1; ++i) {
      if (query_->outputs[i].name == names[0] && (has_name_[i] || !only_given_names)) {
        return CopyOfOutput(i);
      }
    }
    return std::optional<Expression>();
  }

  // Of a view or a SELECT: in GROUP BY it counts before an output of its name. What fields events
  // have is not known.
  bool IsColumnOfFrom(const Node& node) const {
    if (node.type != "ColumnRef") return false;
    const std::vector<std::string> names = NamesOf(node, "fields");
    const std::vector<Output>& columns = query_->inner == nullptr ? given_ : query_->inner->outputs;
    return names.size() == 1 && std::any_of(columns.begin(), columns.end(), [&](const Output& one) {
             return one.name == names[0];
           });
  }

  static bool HasAggregate(const Expression& expression) {
    return expression.op == Op::kAggregate ||
           std::any_of(expression.arguments.begin(), expression.arguments.end(), HasAggregate);
  }

  Status ReadGroups(const Node& select) {
    for (const Node& node : select.List("groupClause")) {
      if (node.type == "GroupingSet") return ReferToPsql(node, "grouping sets are not supported");
      std::optional<Expression> key;
      if (!IsColumnOfFrom(node)) {
        ASSIGN_OR_RETURN(key, FindOutput(node, true));
      }
      if (!key) {
        ASSIGN_OR_RETURN(key, reader_->Read(node));
      }
      if (HasAggregate(*key)) {
        return reader_->Refuse(node.location(), "aggregates are not allowed in GROUP BY");
      }
      query_->keys.push_back(*std::move(key));
      query_->groups = true;
    }
    if (!select.Has("distinctClause")) return OkStatus();
    if (query_->groups || !query_->aggregates.empty()) {
      return ReferToPsql(
          select.Part("targetList"),
          "DISTINCT with GROUP BY is not supported: group by the columns that must be distinct");
    }
    if (!select.List("distinctClause")[0].type.empty()) {
      return ReferToPsql(select.Part("distinctClause"), "DISTINCT ON is not supported");
    }
    for (const Output& output : query_->outputs) query_->keys.push_back(output.value);
    query_->groups = true;
    return OkStatus();
  }

  Status ReadOrder(const Node& select) {
    for (const Node& sort : select.List("sortClause")) {
      if (sort.Has("useOp"))
        return Refuse(sort, "ORDER BY USING is not supported: use ASC or DESC");
      const Node node = sort.Get("node");
      SortKey key;
      ASSIGN_OR_RETURN(std::optional<Expression> output, FindOutput(node, false));
      if (output) {
        key.value = *std::move(output);
      } else {
        ASSIGN_OR_RETURN(key.value, reader_->Read(node));
      }
      key.descending = sort.Text("sortby_dir") == "SORTBY_DESC";
      const std::string_view nulls = sort.Text("sortby_nulls");
      key.nulls_first =
          nulls == "SORTBY_NULLS_FIRST" || (nulls != "SORTBY_NULLS_LAST" && key.descending);
      query_->order.push_back(std::move(key));
    }
    return OkStatus();
  }

  StatusOr<std::uint64_t> ReadCount(const Node& select, const char* member,
                                    std::uint64_t otherwise) {
    if (!select.Has(member)) return otherwise;
    ASSIGN_OR_RETURN(const Expression count, reader_->Read(select.Get(member)));
    if (count.is_constant() && count.constant.is_null()) return otherwise;
    const auto number = count.is_constant() ? ToInteger(count.constant) : std::nullopt;
    if (!number || *number < 0)
      return reader_->Refuse(count.location,
                             "LIMIT and OFFSET must be non-negative integer constants");
    return static_cast<std::uint64_t>(*number);
  }

  // What follows the grouping sees keys and aggregates, not the columns.
  Status Regroup(Expression* expression) {
    if (expression->is_constant()) return OkStatus();
    const auto key = std::find(query_->keys.begin(), query_->keys.end(), *expression);
    if (key != query_->keys.end()) {
      Expression slot = Expression::Slot(static_cast<std::uint32_t>(key - query_->keys.begin()),
                                         expression->kind);
      slot.time_type = expression->time_type;
      if (expression->op == Op::kSlot) slot.text = expression->text;
      *expression = std::move(slot);
      return OkStatus();
    }
    if (expression->op == Op::kAggregate) {
      expression->op = Op::kSlot;
      expression->slot += static_cast<std::uint32_t>(query_->keys.size());
      return OkStatus();
    }
    if (expression->op == Op::kSlot) {
      return reader_->Refuse(expression->location,
                             "a column must appear in GROUP BY or in an aggregate (HAVING cannot "
                             "use an alias: repeat its expression)");
    }
    for (Expression& argument : expression->arguments) RETURN_IF_ERROR(Regroup(&argument));
    return OkStatus();
  }
  Status Regroup() {
    for (Output& output : query_->outputs) RETURN_IF_ERROR(Regroup(&output.value));
    for (Expression& having : query_->having) RETURN_IF_ERROR(Regroup(&having));
    for (SortKey& key : query_->order) RETURN_IF_ERROR(Regroup(&key.value));
    return OkStatus();
  }

  const std::string_view sql_;
  const SqlOptions& options_;
  Queries named_;
  const int depth_;
  std::shared_ptr<Query> query_ = std::make_shared<Query>();
  std::vector<std::string> table_;
  std::vector<Output> given_;   // of a SELECT in FROM that was pulled up
  std::vector<bool> has_name_;  // of the outputs: given by AS
  bool reads_types_ = false;    // FROM names SqlOptions::type_table
  std::optional<ExpressionReader> reader_;
};

// EXPLAIN, EXPLAIN ANALYZE, EXPLAIN (ANALYZE, VERBOSE).
Explain ExplainOf(const Node& statement) {
  for (const Node& option : statement.List("options")) {
    if (option.Text("defname") == "analyze") return Explain::kAnalyze;
  }
  return Explain::kPlan;
}

// The parser counts characters in its errors, from 1, and bytes in its tree.
int ByteOfCharacter(std::string_view sql, int character) {
  int byte = 0;
  for (const char c : sql) {
    if ((static_cast<unsigned char>(c) & 0xc0) != 0x80 && --character <= 0) break;
    ++byte;
  }
  return byte;
}

struct ParseTree {
  explicit ParseTree(const std::string& sql) : result(pg_query_parse(sql.c_str())) {}
  ~ParseTree() { pg_query_free_parse_result(result); }
  ParseTree(const ParseTree&) = delete;
  ParseTree& operator=(const ParseTree&) = delete;
  PgQueryParseResult result;
};

}  // namespace

StatusOr<std::shared_ptr<const Query>> ParseSql(std::string_view sql, const SqlOptions& options) {
  if (sql.size() > kMaxSqlBytes)
    return InvalidArgument("the SQL has more than {} bytes", kMaxSqlBytes);
  if (sql.find('\0') != std::string_view::npos)
    return InvalidArgument("the SQL contains a zero byte");
  const ParseTree tree{std::string(sql)};
  if (tree.result.error != nullptr) {
    return RefuseAt(sql, ByteOfCharacter(sql, tree.result.error->cursorpos),
                    tree.result.error->message);
  }
  simdjson::dom::parser parser;
  simdjson::dom::array statements;
  if (parser.parse(std::string_view(tree.result.parse_tree))["stmts"].get(statements) !=
      simdjson::SUCCESS) {
    return InvalidArgument("the SQL is nested too deeply, or is not valid UTF-8");
  }
  if (statements.size() != 1)
    return InvalidArgument("expected one SELECT, got {} statements", statements.size());
  const Node statement = Node::Of(statements.at(0)["stmt"]);
  if (statement.type != "ExplainStmt") return SelectReader(sql, options, {}, 0).Read(statement);
  SqlOptions explained = options;
  explained.explain = ExplainOf(statement);
  return SelectReader(sql, explained, {}, 0).Read(statement.Get("query"));
}

}  // namespace carillon::sql
