#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "query/parser/sql_reader.h"
#include "query/stages/join_plan.h"

// The part of ParseSql and AnswerInStages that reads a SELECT.
namespace carillon::sql {

// Reads one SELECT, and runs the stages that it needs. One caller at a time.
class SelectReader {
 public:
  // What the rows are for.
  enum class Use : std::uint8_t {
    kRows,
    kSet,     // IN: repeats do not matter
    kExists,  // this and kValue may be correlated with the outer query
    kValue,
  };

  explicit SelectReader(SelectContext context);
  SelectReader(const SelectReader&) = delete;
  SelectReader& operator=(const SelectReader&) = delete;

  // Reads the SELECT, and returns the relation that yields its rows. Call it once.
  StatusOr<Relation> Read(const Node& select, Use use = Use::kRows);

  // ExpressionReader calls these three functions.
  StatusOr<Expression> ReadSubquery(const Node& node);
  static bool ReturnsRows(std::string_view function);
  // Reads a set-returning function in the SELECT list, and joins its rows to FROM.
  StatusOr<Expression> ReadRowsInList(const Node& call);

 private:
  using GroupingSets = std::vector<std::vector<std::uint32_t>>;  // numbers of keys
  static constexpr int kInnerSide = 1;                           // bits of SideOf
  static constexpr int kOuterSide = 2;
  // A condition that correlates a subquery with the outer query: `inner sign outer`.
  struct Link {
    Expression inner;
    std::string sign;
    Node outer;
  };

  // The clauses (sql_select.cc).
  Status Refuse(const Node& node, std::string_view why) const;
  Status ReferToPsql(const Node& node, std::string_view why) const;
  // Returns an error that names the feature `what` if the statement may not have several stages, as
  // in a view or a filter.
  Status NeedStages(const Node& node, std::string_view what) const;
  SelectContext Nested() const;
  Status CheckForm(const Node& select) const;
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

  // WITH, FROM, VALUES, and UNION (sql_from.cc), and functions there (sql_row_functions.cc).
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
  // EXISTS (SELECT FROM unnest(tags) tag WHERE ...) is a condition on one row, and needs no stage.
  static bool IsExistsOverArray(const Node& subquery);
  StatusOr<Expression> ReadExistsOverArray(const Node& subquery);
  Status AddTable(const Node& item, JoinKind kind);
  Status AddRelation(std::shared_ptr<Relation> relation, bool is_nullable);
  Status PullUp(const Query& inner);
  Status AddRows(std::vector<Output> outputs, StatusOr<Result> rows);
  Expression AddColumn(std::uint32_t number, const Output& like);
  Status ReadValues(const Node& select);
  Status ReadSetOperation(const Node& select);

  // Subqueries in expressions (sql_subquery.cc).
  StatusOr<int> SideOf(const Node& node) const;
  Status ReadLinkedWhere(const Node& condition);
  StatusOr<bool> AddLink(Node left, std::string sign, Node right);
  Status Adapt(const Node& select, Use use);
  Status AdaptLinked(const Node& select, Use use);
  bool AdaptToRange(std::size_t keys, bool exists);
  StatusOr<Expression> LookUpRange(Expression values, const SelectReader& inner,
                                   std::vector<Expression> bounds, int location);
  StatusOr<std::shared_ptr<const LookupTable>> TableOf(const Node& node, const Result& rows,
                                                       std::size_t keys);
  StatusOr<Expression> LookUpLinked(const Node& node, const SelectReader& inner,
                                    const Relation& relation);
  StatusOr<Expression> LookUpInSet(const Node& node, const Relation& relation, bool is_negated);

  // From the clauses to stages (sql_plan.cc).
  StatusOr<Relation> Plan(const Node& select);
  std::vector<Expression*> ReadersOfGroups();
  Status Regroup(Expression* expression);
  Status Regroup();
  Status PlanDistinct(const std::vector<SortKey>& input_order);
  Status PlanGroupingSets();
  Status ResolveGrouping();
  Status PlanWindows(std::vector<SortKey> input_order);
  StatusOr<Relation> Close(Query query);
  StatusOr<std::shared_ptr<Result>> RowsOf(Query query);
  void ContinueOver(std::shared_ptr<Result> rows);

  SelectContext context_;
  Query query_;
  Scope scope_;
  ExpressionReader reader_;
  std::vector<JoinInput> inputs_;  // one for each table of the scope, until ContinueOver
  int depth_ = 0;                  // as Relation::depth
  std::vector<bool> has_name_;     // of the outputs: given by AS
  GroupingSets sets_;              // empty: an ordinary GROUP BY
  bool is_distinct_ = false;
  std::vector<Expression> distinct_on_;
  bool is_in_list_ = false;                     // a function that returns rows may stand here
  std::optional<Expression> rows_in_list_;      // the column of such a function
  std::vector<Link> links_;                     // equalities first
  std::optional<Expression> value_of_nothing_;  // a correlated aggregate's value if no row matches
  // Set only for a subquery that is tied to the outer row by an inequality: the expression of its
  // value. Each Op::kAggregate in it holds an AggregateKind in `slot`, instead of an index.
  std::optional<Expression> value_of_range_;
};

}  // namespace carillon::sql
