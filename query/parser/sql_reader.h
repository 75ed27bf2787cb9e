#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <simdjson.h>

#include "query/functions/warnings.h"
#include "query/parser/list_index.h"
#include "query/parser/sql.h"
#include "query/parser/sql_scope.h"
#include "query/stages/window.h"

// Translates PostgreSQL's parse tree, in JSON, to expressions. ParseSql uses these functions.
namespace carillon::sql {

// A node of the parse tree: an object with one member, whose name is its type.
struct Node {
  using Element = simdjson::simdjson_result<simdjson::dom::element>;
  std::string_view type;  // "ColumnRef"; empty: there is none
  Element body{simdjson::NO_SUCH_FIELD};

  static Node Of(const Element& element);
  Node Get(const char* member) const { return Of(body[member]); }
  // Returns the child `member` of this parse tree node, if the JSON holds the child's fields
  // directly. Use Get if they are wrapped in an object that names the child's type.
  Node Part(const char* member) const { return {.type = {}, .body = body[member]}; }
  std::vector<Node> List(const char* member) const;
  std::string_view Text(const char* member) const;
  std::int64_t Number(const char* member, std::int64_t otherwise) const;
  bool Flag(const char* member) const;
  bool Has(const char* member) const { return body[member].error() == simdjson::SUCCESS; }
  int location() const { return static_cast<int>(Number("location", -1)); }
  // The smallest byte offset in the SQL text of this parse tree node and its descendants; -1: none
  // of them has an offset.
  int FirstLocation() const;
  // A hash of the subtree that ignores locations.
  std::uint32_t Hash() const;
};

// Returns INVALID_ARGUMENT with the message `why`, followed by the position and an excerpt of `sql`
// at the byte offset `location`. A negative `location` gives `why` alone.
Status RefuseAt(std::string_view sql, int location, std::string_view why);

// Returns the strings in the list `member` of a parse tree node. For the column name `a.b`, they
// are {"a", "b"}.
std::vector<std::string> NamesOf(const Node& node, const char* member);

// Returns the outermost parse tree nodes of the type `type`, such as "ColumnRef", in the expression
// `node`. Looks into its subqueries only `with_subqueries`.
std::vector<Node> NodesWithin(const Node& node, std::string_view type,
                              bool with_subqueries = false);

// Whether an expression has the type jsonb in PostgreSQL, whatever the types of the fields are.
bool IsWrittenAsJson(const Node& node);

// INVALID_ARGUMENT: there is no such zone. Requires: `text` has a ZoneNameOf.
StatusOr<Value> TimeInNamedZone(std::string_view text);

inline constexpr int kMaxExpressionDepth = 200;
// A reserved value for Expression::slot of an Op::kWindow, which otherwise is the index of a window
// function. Such an expression yields the row's position in the window's sort order.
inline constexpr std::uint32_t kPositionInWindow = UINT32_MAX;
inline constexpr std::string_view kNestedWindow =
    "a window function cannot stand within an aggregate or another window function";

struct AggregateCall;  // sql_aggregates.cc
struct NamedQuery;     // sql_from.cc
class SelectReader;    // sql_select.h

// How a statement computes subqueries that count a range, or take its least or greatest value.
struct RangePlan {
  bool may_join = true;     // else they are lookups, which can stand anywhere but are slow
  bool has_joined = false;  // some such subquery has become a join
  // EXISTS with one inequality over a field can compare with its least or greatest value. That is
  // exact only if the values have one type, and warns otherwise. So it is the last resort.
  bool takes_extreme_of_field = false;
  bool has_extreme_of_field = false;  // the statement has such a subquery
  bool has_split_keys = false;  // a lookup has several groups for one key, which only a join merges
};

// What a SELECT gets from the statement around it. All pointers must outlive the SelectReader that
// translates the SELECT.
struct SelectContext {
  std::string_view sql;
  const SqlOptions* options = nullptr;
  Stages* stages = nullptr;                             // null: SQL that needs stages is refused
  std::size_t* bytes = nullptr;                         // of all expressions of the statement
  RangePlan* ranges = nullptr;                          // set with `stages`
  std::vector<std::shared_ptr<NamedQuery>> named = {};  // by WITH
  const Scope* outer = nullptr;                         // of the query around a subquery
  int depth = 0;                                        // of the expressions and SELECTs around it
};

// The current element of an array that a subquery iterates over, with the table and column names by
// which the subquery refers to it.
struct NamedElement {
  std::string table;
  std::string column;
  Expression value;
};

// Reads the expressions of one SELECT; columns and aggregates that they need are added to `query`.
// One caller at a time. After an error it cannot be used.
class ExpressionReader {
 public:
  // All arguments outlive the reader.
  ExpressionReader(const SelectContext& context, Query* query, Scope* scope, SelectReader* select);

  StatusOr<Expression> Read(const Node& node);
  StatusOr<std::vector<Expression>> ReadAll(const std::vector<Node>& nodes);
  // Translates the parse tree `node` to an expression, which must be a boolean.
  StatusOr<Expression> ReadCondition(const Node& node);
  // Translates a condition for which null has the same effect as false, as in WHERE.
  StatusOr<Expression> ReadFilter(const Node& node);
  StatusOr<Expression> ReadComparison(std::string_view sign, Expression left, Expression right);
  StatusOr<Expression> Call(std::string_view name, std::vector<Expression> arguments, int location);
  Expression Coalesce(std::vector<Expression> arguments);
  // Adds a warning if `expression` divides values that may be integers, because PostgreSQL would
  // truncate the quotient. Called where the fraction matters, as in a key of PARTITION BY.
  void WarnOfDivision(const Expression& expression);

  // Columns (sql_names.cc).
  FieldPath PathOf(const Node& column) const;
  StatusOr<Expression> ReadName(FieldPath name, int location);
  StatusOr<Expression> ReadNameIn(std::uint32_t number, FieldPath name, int location);  // a table
  // The columns of `*` or `table.*`.
  StatusOr<std::vector<Output>> ReadStar(const Node& node);
  bool IsEvent(const Expression& expression) const;
  // If `value` takes a field out of the whole event, returns the column of that field, which the
  // nodes read much faster. Returns any other expression as it is.
  Expression AsFieldIfOfEvent(Expression value);
  // Builds the condition that selects `types` among the events of the FROM table number `table`.
  Expression HasType(std::uint32_t table, const TypeTable& types);
  // Returns sort keys for the order of the input rows, which the first table of FROM decides: the
  // order of a subquery's rows, or else `time` for events. Empty: the rows have no order.
  std::vector<SortKey> InputOrder();

  // Arrays (sql_arrays.cc).
  // Builds `value OP ANY (array)`, or ALL if `is_all`. `sign` is the operator OP, such as "=".
  StatusOr<Expression> Quantify(std::string_view sign, bool is_all, Expression value,
                                Expression array, int location);
  // Turns a string constant such as '{a,b}' into an array with elements of the type `element`. If
  // that is kNull (unknown), elements that spell numbers become numbers.
  Status CoerceToArray(Expression* text, Kind element);
  // `value` is an expression that yields an element of `array`. Returns it with the array's element
  // type, and adds a cast if that type is a time or an interval.
  StatusOr<Expression> AsElementOf(const Expression& array, Expression value);
  // Returns an expression that stands for the current array element in an EXISTS over an array.
  // Pass it to the next call of ReadOverElements.
  Expression NextElement(const std::string& name) const;
  // Builds an expression that is true if `condition` holds for some element of `array`, and is
  // never null. `condition` refers to the element by the names in `element`. An absent condition is
  // true.
  StatusOr<Expression> ReadOverElements(Expression array, NamedElement element,
                                        const Node& condition);
  // The same for `value`, an expression of aggregates over the elements for which `condition`
  // holds.
  StatusOr<Expression> ReadAggregatesOfElements(Expression array, NamedElement element,
                                                const Node& condition, const Node& value);

  // Windows (sql_windows.cc).
  void SetNamedWindows(std::vector<Node> definitions) { named_windows_ = std::move(definitions); }
  std::vector<Window>& windows() { return windows_; }  // by the `slot` of Op::kWindow
  // Builds a sort key on `value`, with the ASC, DESC, and NULLS options of `sort`, an item of ORDER
  // BY in the parse tree.
  StatusOr<SortKey> SortKeyOf(const Node& sort, Expression value);

  // The types of constants (sql_types.cc).
  // Converts a string literal, or a number that is used as a time, to the type `kind`.
  Status Coerce(Expression* text, Kind kind, TimeType time_type = TimeType::kInstant) const;
  // Sets the type of `choice`, which yields one of `values`, as CASE does. Converts literals among
  // `values` to the type of the others where possible.
  void Unify(const std::vector<Expression*>& values, Expression* choice);

  // Both functions add to the memory that the statement's expressions take. INVALID_ARGUMENT: that
  // exceeds its limit.
  Status CountCopy(const Expression& expression);
  Status CountBytes(std::size_t bytes, int location);

  int depth() const { return depth_; }
  bool is_over_elements() const { return !elements_.empty(); }
  // Whether the subquery that is being read may yield false instead of null. It may if it is part
  // of a filter such as WHERE, and is nested only in AND and OR there.
  bool null_is_false() const { return null_is_false_; }

  // Returns INVALID_ARGUMENT with the message `why`, followed by the position and an excerpt of the
  // SQL at the byte offset `location`.
  Status Refuse(int location, std::string_view why) const { return RefuseAt(sql_, location, why); }
  // Returns INVALID_ARGUMENT with the message `why`, a hint that `carillon psql` can run the query,
  // and the position `location` in the SQL.
  Status ReferToPsql(int location, std::string_view why) const {
    return Refuse(location, WithPsqlHint(why));
  }

 private:
  static constexpr std::size_t kMaxConstantBytes = 1 << 20;  // of a result of constant folding

  struct FoldedArray {
    Expression array;
    std::uint32_t element = 0;  // the slot of NextElement
    Expression condition;
  };

  StatusOr<Expression> ReadKind(const Node& node);
  StatusOr<Expression> ReadConstant(const Node& node);
  StatusOr<Expression> ReadInteger(const Node& node);
  StatusOr<Expression> ReadBool(const Node& node);
  StatusOr<Expression> ReadBoolTest(const Node& node);
  StatusOr<Expression> ReadOperator(const Node& node);
  StatusOr<Expression> ReadNetworkTest(const Node& node, std::string_view sign);
  StatusOr<Expression> MakeOperator(const std::string& sign, Expression left, Expression right,
                                    int location);
  StatusOr<Expression> MakeArithmetic(const std::string& sign, Expression left, Expression right,
                                      int location);
  StatusOr<Expression> CompareRows(std::string_view sign, const Node& left, const Node& right);
  StatusOr<Expression> ReadRowOperator(const Node& node, std::string_view sign);
  StatusOr<Expression> ReadBetween(const Node& node, bool negated);
  StatusOr<Expression> MakeIn(Expression value, std::vector<Expression> items, bool negated);
  StatusOr<Expression> MakeMatch(std::string_view sign, Expression value,
                                 const Expression& pattern);
  StatusOr<Expression> ReadCase(const Node& node);

  // sql_functions.cc
  StatusOr<Expression> ReadCast(const Node& node);
  StatusOr<Expression> Cast(const Node& node, const std::string& type, Expression value);
  StatusOr<Expression> CastToJson(const Node& argument, Expression value, int location);
  StatusOr<Expression> ReadFunction(const Node& node);
  StatusOr<Expression> ReadCoalesce(const Node& node);
  StatusOr<Expression> ReadRowFunction(const std::string& name, const Node& node);
  StatusOr<Expression> CallByType(const std::string& name, std::vector<Expression> arguments,
                                  int location);
  StatusOr<Expression> ReadMoment(const Node& node);
  StatusOr<Expression> FoldOrCheck(Expression call);
  StatusOr<Expression> AsPrinted(Expression value);

  // sql_names.cc
  StatusOr<Expression> ReadColumn(const Node& node);
  StatusOr<Expression> Inside(Expression column, const std::vector<std::string>& parts,
                              int location);
  StatusOr<Expression> ReadArrow(std::string_view sign, Expression left, Expression right,
                                 int location);
  StatusOr<Expression> FieldOfValue(Expression object, const FieldPath& path, int location);
  // The log column `name` of the table `number`, by its bucket's definition. nullopt: there is
  // none.
  StatusOr<std::optional<Expression>> ReadDefined(std::uint32_t number, const FieldPath& name,
                                                  int location);
  StatusOr<Expression> ColumnOfTable(std::uint32_t number, Column column, int location);
  Expression ColumnOf(Column column);
  Expression Field(std::uint32_t table, FieldPath path);
  Expression SecondOf(const Expression& time);
  Expression FieldNamedEvent(const Expression& event);

  // sql_arrays.cc
  StatusOr<Expression> MakeArray(std::vector<Expression> elements, int location);
  // Returns the elements of a constant array or of ARRAY[...]. INVALID_ARGUMENT: `array` is another
  // expression, whose elements are not known before the query runs, or is a malformed literal.
  StatusOr<std::vector<Expression>> ElementsOf(const Expression& array);
  StatusOr<Expression> OrSameContents(Expression equality);
  StatusOr<Expression> MakeConcatenation(Expression left, Expression right, int location);
  // Builds a call of a JSON function. `name` lacks the prefix json_ or jsonb_: "build_object".
  StatusOr<Expression> MakeJsonCall(std::string_view name, std::vector<Expression> arguments,
                                    int location);
  // Returns `value`, which has the type of `aggregate`, as that aggregate over `folded_`.
  StatusOr<Expression> FoldElements(const Aggregate& aggregate, Expression value, int location);
  // Builds the array [key, value], as json_object_agg collects it.
  StatusOr<Expression> MakeEntry(Expression key, Expression value, int location);
  StatusOr<Expression> ReadRowAsJson(const Node& call);
  StatusOr<Expression> ReadAnyElement(const Node& call);
  StatusOr<Expression> ReadSubscript(const Node& node);
  StatusOr<Expression> ReadIndex(const Node& part, Expression value, int location);
  StatusOr<Expression> ReadPath(std::string_view sign, Expression value, const Expression& path,
                                int location);
  StatusOr<Expression> ReadContainment(std::string_view sign, Expression left, Expression right,
                                       int location);

  // sql_aggregates.cc
  StatusOr<Expression> ReadAggregate(std::string name, const Node& node);
  Status ReadParts(AggregateCall* call);
  StatusOr<Expression> MakeAggregate(AggregateCall call);
  StatusOr<Expression> MakeOrdered(AggregateCall call);
  StatusOr<Expression> RegisterPercentile(const AggregateCall& call, double fraction);
  StatusOr<Expression> MakeOrderedSet(AggregateCall call);
  StatusOr<Expression> Register(const AggregateCall& call, Aggregate aggregate);

  // sql_windows.cc
  StatusOr<Expression> ReadWindowFunction(const std::string& name, const Node& node);
  // Reads the OVER clause of `call` into `window`, and adds that to windows(). Returns `value`,
  // which must have the function's result type, turned into a reference to it (Op::kWindow).
  StatusOr<Expression> AddWindow(const Node& call, Window window, Expression value);
  Status ReadWindow(const Node& definition, std::string_view base, std::size_t known,
                    Window* window);
  Status ReadFrame(const Node& definition, Window* window);
  StatusOr<std::vector<SortKey>> ReadSortKeys(const std::vector<Node>& sorts);

  // sql_types.cc
  StatusOr<Value> TimeOfConstant(const Value& constant) const;
  // Warns if `value` is `_level`, and `matches` holds for no level. `written` is the string or the
  // pattern that the query tests it with.
  void WarnOfUnknownLevel(const Expression& value, std::string_view written,
                          const std::function<bool(std::string_view)>& matches);
  // If `other` is a constant, converts the operands so that they can be compared, usually `other`
  // to the type of `side`. For example, a string that is compared with a time becomes a time.
  // `list` has the items of IN: beside 'error', a synonym such as 'fatal' gets no warning.
  Status Align(Expression* side, Expression* other, bool for_equality,
               std::span<const Expression> list = {});
  Status CoerceArguments(const Function& function, std::vector<Expression>* arguments);
  Status CoerceOperand(std::string_view sign, Expression* text, Kind other) const;
  void WarnOfArrayOrder(const Expression& ordered);
  // Warns if the string `literal` has a time zone, and `time` is computed from fields and may have
  // none. With `is_difference`, it also warns if `time` is a timestamp without a zone. PostgreSQL
  // then ignores the literal's zone, whereas Carillon applies it.
  void WarnOfZone(const Expression& time, const Expression& literal, bool is_difference);
  // Evaluates `expression`, which reads no column, stores its value as a constant in `*result`, and
  // returns the warnings that this raised. If no warning counts an unusable value (Warnings::values
  // is 0), also adds them to the query's warnings.
  Warnings Try(const Expression& expression, Expression* result);

  const std::string_view sql_;
  const SqlOptions& options_;
  std::size_t* const bytes_;  // of all expressions
  Query* const query_;
  Scope* const scope_;
  SelectReader* const select_;
  ListIndex<Column> column_index_;        // of `query_`
  ListIndex<Aggregate> aggregate_index_;  // of `query_`
  std::vector<Node> named_windows_;
  std::vector<Window> windows_;
  std::vector<NamedElement> elements_;  // of the subqueries around the expression, outermost first
  std::optional<FoldedArray> folded_;   // if set, aggregates are over its elements
  int depth_ = 0;
  int open_cases_ = 0;  // within CASE, a failing constant is no error: it may never be evaluated
  int open_coalesces_ = 0;
  bool null_is_false_ = false;
  bool in_log_column_ = false;  // within a call of kLogColumnFunction
  bool in_aggregate_ = false;
  bool in_window_ = false;
};

// The default name of an output column without AS.
std::string NameOf(const Node& node);

// The error message for a set-returning function, such as unnest, in an expression that cannot have
// one. It suggests a workaround.
std::string WhyNoRowsHere(std::string_view function);

bool IsAggregate(std::string_view name);
bool IsWindowFunction(std::string_view name);
// Returns the outcomes for which the comparison operator `sign` is true, as Ordering bits: "<="
// gives kIfLess | kIfEqual. 0: `sign` is no comparison.
std::uint32_t OrderingsOf(std::string_view sign);
// Whether `sign` is an operator of LIKE or of regular expressions, such as ~~ or !~*.
bool IsPatternSign(std::string_view sign);

// Whether the elements of an array are known before the query runs.
bool HasKnownElements(const Expression& array);

// PackedRowOf builds an expression that encodes sort keys and `parts` in one string, a packed row
// (query/values/compound.h). PartOf extracts one part, and gives it the type of `like`.
Expression PackedRowOf(const std::vector<SortKey>& order, std::vector<Expression> parts);
Expression PartOf(Expression row, std::size_t part, const Expression& like);

// Sets the type of a call from its function and arguments.
void InferType(Expression* call);
// `choice` is an expression that yields one of `values`, as CASE does. Sets its type to the type
// that they share. Mixed numbers give kDouble, and other mixed types give kNull (unknown).
void SetCommonType(std::span<const Expression* const> values, Expression* choice);
// Returns a placeholder expression that only carries a type: the type of the values that
// generate_series yields for `arguments`.
Expression TypeOfSeries(const std::vector<Expression>& arguments);

// The value by which ORDER BY sorts `key`. A min or a max such as "0.250" sorts as its number, as
// it did among the values of its group.
Expression SortedValueOf(Expression key);

}  // namespace carillon::sql
