#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "query/parser/sql_reader.h"
#include "query/stages/join_plan.h"

// The part of ParseSql and AnswerInStages that reads a SELECT.
namespace carillon::sql {

// Translates the syntax tree of one SELECT into a query. While doing so, it runs the parts whose
// results it needs first, such as subqueries (the stages of stages.h). One caller at a time.
class SelectReader {
 public:
  // How the statement uses the SELECT's result: as rows, in IN, in EXISTS, or as a single value.
  enum class Use : std::uint8_t {
    kRows,
    kSet,     // IN: repeats do not matter
    kExists,  // this and the following may be correlated with the outer query
    kValue,
    kLateral,  // as rows
  };

  explicit SelectReader(SelectContext context);
  SelectReader(const SelectReader&) = delete;
  SelectReader& operator=(const SelectReader&) = delete;

  // Translates the parse tree `select`. Returns its query, with the stream of its rows if it needs
  // the last stage. Call it once.
  StatusOr<Relation> Read(const Node& select, Use use = Use::kRows);
  // As Read, for a SELECT in FROM that has one reader. If it would carry single rows to the last
  // stage, it waits for that reader (Relation::plan_for).
  static StatusOr<Relation> ReadForOneReader(SelectContext context, const Node& select);

  // ExpressionReader calls the next three functions when an expression contains a subquery or a
  // function call that may return a set of rows.
  StatusOr<Expression> ReadSubquery(const Node& node);
  static bool ReturnsRows(std::string_view function);
  // Whether `subquery` has the form EXISTS (SELECT FROM unnest(tags) tag WHERE ...), or selects
  // aggregates from such a FROM. That is an expression on one row, so it needs no separate query.
  static bool IsOverArray(const Node& subquery);
  // Whether an outer join may give nulls instead of a row of the table.
  bool MayLackRow(std::size_t table) const { return IsNullable(inputs_, table); }
  // Reads a set-returning function in the SELECT list, and joins its rows to FROM.
  StatusOr<Expression> ReadRowsInList(const Node& call);
  // Returns a slot that stands for a column of the outer query. nullopt: this SELECT, or its
  // current clause, cannot use the column.
  StatusOr<std::optional<Expression>> ReadOuterName(const FieldPath& name, int location);

 private:
  static constexpr std::uint32_t kOuterTable = UINT32_MAX;       // Column::table of `outer_values_`
  using GroupingSets = std::vector<std::vector<std::uint32_t>>;  // numbers of keys
  static constexpr int kInnerSide = 1;                           // bits of SideOf
  static constexpr int kOuterSide = 2;
  static constexpr int kLikelyOuterSide = 4;  // a name that the events of the subquery lack
  // A comparison that correlates a subquery with the outer query: `inner` is the subquery's
  // operand, `sign` the operator, such as "=", and `outer` the outer query's operand.
  struct Link {
    Expression inner;
    std::string sign;
    Node outer;
  };
  // The part of a subquery that the outer query's join computes. The slots of its expressions are
  // `outer_values_`, and then the outputs of the subquery's rows.
  struct JoinedPart {
    JoinStep rows = {};   // its links lack `links_`
    JoinStep group = {};  // the aggregates of a subquery without GROUP BY; HAVING is its `on`
    std::vector<Output> outputs = {};
    Expression witness = {};  // null only if the subquery has no row
  };
  // A condition of WHERE or ON that names only built-in columns.
  struct RangeCondition {
    Node condition;
    std::optional<std::uint32_t> table;  // the only one whose rows it removes; nullopt: any
  };
  // The row of a subquery whose first columns equal some values of the outer row.
  struct FoundRow {
    Expression is_found;  // requires such values
    Expression value;     // its next column, if it has one
    bool is_unique = true;
  };

  // The functions of this section report errors and read the SELECT's clauses (sql_select.cc).
  Status Refuse(const Node& node, std::string_view why) const;
  Status ReferToPsql(const Node& node, std::string_view why) const;
  // Some SQL, such as a view or a filter, must run as a single query, without separately computed
  // stages (stages.h). For such SQL, returns an error that names the feature `what`.
  Status NeedStages(const Node& node, std::string_view what) const;
  PlanShortcuts shortcuts() const {
    return context_.stages == nullptr ? PlanShortcuts() : context_.stages->shortcuts();
  }
  SelectContext Nested() const;
  SelectContext Correlated() const;  // as Nested, for a SELECT that may use the tables of this one
  Status CheckForm(const Node& select) const;
  Status ReadUnplanned(const Node& select, Use use);
  Status ReadClauses(const Node& select, Use use);
  Status ReadCondition(const Node& node, std::string_view clause, std::vector<Expression>* out);
  Status ReadTargets(const Node& select);
  StatusOr<Expression> ReadOutputOr(const Node& node, bool only_given_names);
  StatusOr<std::uint32_t> ReadKey(const Node& node, bool may_repeat);
  StatusOr<GroupingSets> ReadGroupingSets(const Node& node, bool may_repeat);
  Status ReadGroups(const Node& select);
  Status ReadOrder(const Node& select);
  Status ReadDistinct(const Node& select);
  StatusOr<std::uint64_t> ReadCount(const Node& select, const char* member,
                                    std::uint64_t otherwise);

  // These read WITH, FROM, VALUES, and UNION (sql_from.cc), and functions in FROM that return rows,
  // such as unnest (sql_row_functions.cc).
  Status ReadWith(const Node& select);
  Status ReadFromItem(const Node& item, JoinKind kind, bool is_nullable);
  Status ReadJoin(const Node& join, bool is_nullable);
  Status ReadUsing(const Node& join, std::size_t first, const std::vector<Output>& left);
  Status ReadNamedTable(const Node& item, bool is_nullable);
  Status ReadFunctionTable(const Node& item);
  StatusOr<std::vector<Expression>> ReadSeriesArguments(const Node& call);
  StatusOr<Expression> MembersOf(const Node& call, std::vector<Expression> arguments);
  StatusOr<Expression> AsMemberOf(const Node& call, const Expression& members, Expression value);
  Status AddMembers(const Node& call, std::vector<Expression> arguments);
  StatusOr<Expression> ReadOverArray(const Node& subquery);
  Status AddTable(const Node& item, JoinKind kind);
  Status AddRelation(std::shared_ptr<Relation> relation, bool is_nullable);
  Status PullUp(const Query& inner);
  Status AddRows(std::vector<Output> outputs, StatusOr<RowStream> rows);
  Expression AddColumn(std::uint32_t number, const Output& like);
  Status ReadValues(const Node& select);
  Status ReadSetOperation(const Node& select);

  // These implement Scope::RangeOfTable (sql_table_range.cc).
  void NoteRangeConditions(const Node& condition, std::optional<std::uint32_t> table);
  Query RangeOf(std::uint32_t table) const;

  // Subqueries in expressions (sql_subquery.cc).
  StatusOr<int> SideOf(const Node& node) const;
  Status ReadLinkedWhere(const Node& condition);
  StatusOr<bool> AddLink(Node left, std::string sign, Node right);
  Status Adapt(const Node& select, Use use);
  bool MayTakeExtreme();
  Status AdaptLinked(const Node& select, Use use);
  std::optional<Expression> ValueOfRange(std::size_t keys, bool exists) const;
  void SelectArrayOfRange();
  StatusOr<Expression> LookUpRange(Expression values, const SelectReader& inner,
                                   std::vector<Expression> bounds, int location);
  // `is_unique`: no two rows have the same keys, or any of them will do.
  StatusOr<FoundRow> FindRow(const Node& node, const Relation& relation,
                             const std::shared_ptr<Spool>& rows, std::vector<Expression> keys,
                             bool is_unique);
  StatusOr<Expression> LookUpLinked(const Node& node, const SelectReader& inner,
                                    Relation* relation);
  StatusOr<Expression> LookUpInSet(const Node& node, Relation* relation, bool is_negated);

  // Subqueries that are joined to each outer row (sql_lateral.cc).
  int SidesReadBy(const Expression& expression) const;
  void SelectInnerParts(Expression* expression, const std::string& name = {});
  Status MoveAggregatesToJoin(const Node& select, JoinedPart* joined);
  Status AdaptToJoin(const Node& select, Use use);
  Status ReadLateral(const Node& item, bool is_nullable);
  StatusOr<std::vector<Expression>> ReadOuterSides(const Node& node, const SelectReader& inner);
  // Returns the condition that the subquery has a row.
  StatusOr<Expression> AddLinkedRows(const Node& node, const SelectReader& inner, Relation relation,
                                     bool is_nullable);
  StatusOr<FoundRow> JoinSubquery(const Node& node, const SelectReader& inner, Relation relation);
  StatusOr<FoundRow> JoinRowWithKeys(const Node& node, const Relation& relation, RowStream rows,
                                     std::vector<Expression> keys);
  void GroupByJoinedSubqueries();

  // These leave out the columns and rows of a subquery that nothing reads (sql_narrowing.cc).
  bool CanWaitForReader();
  void KeepOnly(WantedRows wanted);
  std::map<std::uint32_t, std::int64_t> GreatestValuesOf(std::uint32_t table) const;
  std::vector<Expression*> ReadersOfInputs();
  Status PlanWaitingInput(std::uint32_t table);

  // The functions of this section turn the parsed clauses into the queries to run (sql_plan.cc).
  StatusOr<Relation> Plan(const Node& select);
  std::vector<Expression*> ReadersOfGroups();
  Status Regroup(Expression* expression);
  Status Regroup();
  Status PlanDistinct(const std::vector<SortKey>& input_order);
  Status PlanGroupingSets();
  Status ResolveGrouping();
  Status PlanWindows(std::vector<SortKey> input_order);
  StatusOr<Relation> Close(Query query);
  void ContinueOver(RowStream rows);

  SelectContext context_;
  Query query_;
  Scope scope_;
  ExpressionReader reader_;
  std::vector<JoinInput> inputs_;  // one for each table of the scope, until ContinueOver
  int depth_ = 0;                  // as Relation::depth
  std::vector<bool> has_name_;     // of the outputs: given by AS
  GroupingSets sets_;              // empty: an ordinary GROUP BY
  std::vector<RangeCondition> range_conditions_;
  bool is_distinct_ = false;
  bool is_compared_ = false;  // by IN, ANY, or ALL
  std::vector<Expression> distinct_on_;
  bool is_in_list_ = false;                     // a function that returns rows may stand here
  std::optional<Expression> rows_in_list_;      // the column of such a function
  std::vector<Link> links_;                     // equalities first
  std::optional<Expression> value_of_nothing_;  // a correlated aggregate's value if no row matches
  // Set only for a lookup of a range (RangePlan): the expression that computes the subquery's
  // value. In each Op::kAggregate node of it, Expression::slot holds an AggregateKind, instead of
  // the index of an aggregate.
  std::optional<Expression> value_of_range_;
  SelectReader* outer_ = nullptr;         // set if this SELECT may depend on the row of that one
  std::vector<Expression> outer_values_;  // over the columns of `outer_`; see ReadOuterName
  std::optional<JoinedPart> joined_as_;   // set if the outer query joins this subquery
  bool takes_first_row_ = false;          // a correlated subquery for a value, with LIMIT 1
  bool is_in_from_ = false;
  std::vector<std::uint32_t> subquery_tables_;  // that stand for subqueries in expressions
  std::size_t lookup_bytes_ = 0;                // of the other such subqueries
  // The reader needs only the rows in which the window `first` is at most `second`.
  std::optional<std::pair<std::size_t, std::uint64_t>> bounded_window_;
};

}  // namespace carillon::sql
