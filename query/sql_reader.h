#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <simdjson.h>

#include "query/sql.h"
#include "query/warnings.h"

// The parts of ParseSql: from PostgreSQL's parse tree, as JSON, to expressions.
namespace carillon::sql {

// A node of the parse tree: an object with one member, whose name is its type.
struct Node {
  using Element = simdjson::simdjson_result<simdjson::dom::element>;
  std::string_view type;  // "ColumnRef"; empty: there is none
  Element body{simdjson::NO_SUCH_FIELD};

  static Node Of(const Element& element);
  Node Get(const char* member) const { return Of(body[member]); }
  // A member that says no type of its own.
  Node Part(const char* member) const { return {.type = {}, .body = body[member]}; }
  std::vector<Node> List(const char* member) const;
  std::string_view Text(const char* member) const;
  std::int64_t Number(const char* member, std::int64_t otherwise) const;
  bool Flag(const char* member) const;
  bool Has(const char* member) const { return body[member].error() == simdjson::SUCCESS; }
  int location() const { return static_cast<int>(Number("location", -1)); }
  // The least location within it; -1: there is none.
  int FirstLocation() const;
};

// INVALID_ARGUMENT with the position of `location` in `sql`.
Status RefuseAt(std::string_view sql, int location, std::string_view why);
// `why`, and that `carillon psql` can answer.
std::string WithPsqlHint(std::string_view why);

// The names of a node's list of strings: `a.b` is {"a", "b"}.
std::vector<std::string> NamesOf(const Node& node, const char* member);

// Reads the expressions of one SELECT; columns and aggregates that they need are added to `query`.
// One caller at a time.
class ExpressionReader {
 public:
  // All outlive it. `table`: names under which columns may be asked for. `given`: what the table's
  // columns are, if it is a SELECT over the same events.
  ExpressionReader(std::string_view sql, const SqlOptions& options, Query* query,
                   std::vector<std::string> table, std::vector<Output> given);

  StatusOr<Expression> Read(const Node& node);
  // An expression that must be a boolean.
  StatusOr<Expression> ReadCondition(const Node& node);
  // The condition that events have one of these types.
  Expression HasType(const std::vector<std::string>& types);
  // Every column of the table, for `*`.
  std::vector<Output> AllColumns();

  // Counts a further copy of `expression` towards the size of the query. INVALID_ARGUMENT: the
  // query has grown too large.
  Status CountCopy(const Expression& expression);

  // INVALID_ARGUMENT with the position of `location`.
  Status Refuse(int location, std::string_view why) const { return RefuseAt(sql_, location, why); }
  // The same for what PostgreSQL can do.
  Status ReferToPsql(int location, std::string_view why) const {
    return Refuse(location, WithPsqlHint(why));
  }

 private:
  static constexpr std::size_t kMaxConstantBytes = 1 << 20;  // that a function makes of constants

  StatusOr<std::vector<Expression>> ReadAll(const std::vector<Node>& nodes);
  Status CountBytes(std::size_t bytes, int location);
  StatusOr<Expression> ReadKind(const Node& node);
  StatusOr<Expression> ReadConstant(const Node& node);
  StatusOr<Expression> ReadInteger(const Node& node);
  StatusOr<Expression> ReadColumn(const Node& node);
  StatusOr<Expression> ReadResultColumn(const std::string& name, int location);
  StatusOr<Expression> ReadGivenColumn(const std::vector<std::string>& parts, bool folds,
                                       int location);
  StatusOr<Expression> Inside(Expression column, const std::vector<std::string>& parts,
                              int location);
  StatusOr<Expression> ReadBool(const Node& node);
  StatusOr<Expression> ReadBoolTest(const Node& node);
  StatusOr<Expression> ReadOperator(const Node& node);
  StatusOr<Expression> ReadComparison(std::string_view sign, Expression left, Expression right);
  StatusOr<Expression> ReadBetween(const Node& node, bool negated);
  StatusOr<Expression> ReadIn(const Node& node);
  StatusOr<Expression> ReadPattern(const Node& node, std::string_view sign);
  StatusOr<Expression> ReadArrow(std::string_view sign, const Expression& left,
                                 const Expression& right, int location);
  StatusOr<Expression> ReadSubscript(const Node& node);
  StatusOr<Expression> ReadCase(const Node& node);
  StatusOr<Expression> ReadCast(const Node& node);
  StatusOr<Expression> ReadFunction(const Node& node);
  StatusOr<Expression> ReadAggregate(std::string name, const Node& node);
  StatusOr<Expression> ReadMoment(const Node& node);

  StatusOr<Expression> Call(std::string_view name, std::vector<Expression> arguments, int location);
  StatusOr<Expression> FoldOrCheck(Expression call);
  StatusOr<Expression> AsPrinted(Expression value);
  Expression Field(FieldPath path);
  Expression ColumnOf(Column column);
  bool IsEvent(const Expression& expression) const;
  Expression FieldNamedEvent();

  // The types of constants (sql_types.cc).
  // A string of the query becomes what it stands beside.
  Status Coerce(Expression* text, Kind kind, TimeType time_type = TimeType::kInstant) const;
  StatusOr<Value> TimeOfConstant(const Value& constant) const;
  // Prepares a comparison of `side` with `other`, if that is a constant.
  Status Align(Expression* side, Expression* other, bool for_equality);
  Status CoerceArguments(const Function& function, std::vector<Expression>* arguments) const;
  Status CoerceOperand(std::string_view sign, Expression* text, Kind other) const;
  // Sets the type of `choice`, whose value is one of `values`.
  void Unify(const std::vector<Expression*>& values, Expression* choice) const;
  // Evaluates an expression without columns, and keeps its warnings about the query.
  Warnings Try(const Expression& expression, Expression* result);

  const std::string_view sql_;
  const SqlOptions& options_;
  Query* const query_;
  const std::vector<std::string> table_;
  const std::vector<Output> given_;
  std::size_t bytes_ = 0;  // of all expressions
  int depth_ = 0;
  int open_cases_ = 0;  // within CASE, a constant that fails may never be computed
  bool in_aggregate_ = false;
};

// What a column is called when nobody has named it.
std::string NameOf(const Node& node);

// Sets the type of a call from its function and arguments.
void InferType(Expression* call);

// The kind of a column.
Kind KindOf(const Column& column, const Query* inner);

}  // namespace carillon::sql
