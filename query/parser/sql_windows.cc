// Window functions of SQL, and their OVER clauses.
#include <algorithm>

#include "query/functions/functions.h"
#include "query/parser/sql_reader.h"

namespace carillon::sql {
namespace {

struct NamedWindowFunction {
  std::string_view name;
  Window::Function function;
  std::size_t least = 0;  // arguments
  std::size_t most = 0;
  Kind kind = Kind::kNull;  // kNull: that of the first argument
};
constexpr NamedWindowFunction kWindowFunctions[] = {
    {"row_number", Window::Function::kRowNumber, 0, 0, Kind::kInteger},
    {"rank", Window::Function::kRank, 0, 0, Kind::kInteger},
    {"dense_rank", Window::Function::kDenseRank, 0, 0, Kind::kInteger},
    {"percent_rank", Window::Function::kPercentRank, 0, 0, Kind::kDouble},
    {"cume_dist", Window::Function::kCumeDist, 0, 0, Kind::kDouble},
    {"ntile", Window::Function::kNtile, 1, 1, Kind::kInteger},
    {"lag", Window::Function::kLag, 1, 3},
    {"lead", Window::Function::kLead, 1, 3},
    {"first_value", Window::Function::kFirstValue, 1, 1},
    {"last_value", Window::Function::kLastValue, 1, 1},
    {"nth_value", Window::Function::kNthValue, 2, 2},
};

// The bits of frameOptions in PostgreSQL's parse tree. Those of a frame's end are the next higher
// ones after those of its start.
constexpr std::int64_t kFrameOfRows = 0x4;
constexpr std::int64_t kFrameOfGroups = 0x8;
constexpr std::int64_t kStartPrecedes = 0x20 | 0x800;
constexpr std::int64_t kStartFollows = 0x80 | 0x2000;
constexpr std::int64_t kFrameExcludes = 0x8000 | 0x10000 | 0x20000;

}  // namespace

bool IsWindowFunction(std::string_view name) {
  return std::ranges::find(kWindowFunctions, name, &NamedWindowFunction::name) !=
         std::end(kWindowFunctions);
}

Expression SortedValueOf(Expression key) {
  if (!key.is_extreme || key.kind != Kind::kNull) return key;
  Expression call = Expression::Of(Op::kCall, Kind::kNull, {key});
  call.TakeTypeOf(key);
  call.is_extreme = false;
  call.function = FindFunction(kQuotedAsNumberFunction);
  call.text = key.text;
  call.location = key.location;
  return call;
}

StatusOr<SortKey> ExpressionReader::SortKeyOf(const Node& sort, Expression value) {
  if (sort.Has("useOp")) {
    return Refuse(sort.FirstLocation(), "ORDER BY USING is not supported: use ASC or DESC");
  }
  WarnOfArrayOrder(value);
  const bool descending = sort.Text("sortby_dir") == "SORTBY_DESC";
  const std::string_view nulls = sort.Text("sortby_nulls");
  return SortKey{
      .value = std::move(value),
      .descending = descending,
      .nulls_first = nulls == "SORTBY_NULLS_FIRST" || (nulls != "SORTBY_NULLS_LAST" && descending)};
}

StatusOr<std::vector<SortKey>> ExpressionReader::ReadSortKeys(const std::vector<Node>& sorts) {
  std::vector<SortKey> keys;
  for (const Node& sort : sorts) {
    ASSIGN_OR_RETURN(Expression value, Read(sort.Get("node")));
    WarnOfDivision(value);
    ASSIGN_OR_RETURN(keys.emplace_back(), SortKeyOf(sort, SortedValueOf(std::move(value))));
  }
  return keys;
}

Status ExpressionReader::ReadFrame(const Node& definition, Window* window) {
  const std::int64_t options = definition.Number("frameOptions", 0);
  const int location = definition.location();
  if ((options & kFrameExcludes) != 0) return ReferToPsql(location, "EXCLUDE is not supported");
  Frame& frame = window->frame;
  frame.unit = (options & kFrameOfRows) != 0     ? Frame::Unit::kRows
               : (options & kFrameOfGroups) != 0 ? Frame::Unit::kGroups
                                                 : Frame::Unit::kRange;
  const bool is_range = frame.unit == Frame::Unit::kRange;
  for (const bool is_end : {false, true}) {
    Frame::Bound& bound = is_end ? frame.end : frame.start;
    const std::int64_t bits = is_end ? options >> 1 : options;
    bound.direction = (bits & kStartPrecedes) != 0 ? -1 : (bits & kStartFollows) != 0 ? 1 : 0;
    const char* const member = is_end ? "endOffset" : "startOffset";
    if (!definition.Has(member)) continue;
    ASSIGN_OR_RETURN(Expression offset, Read(definition.Get(member)));
    if (is_range && window->order.size() != 1) {
      return Refuse(location, "RANGE with an offset requires exactly one value in ORDER BY");
    }
    RETURN_IF_ERROR(Coerce(
        &offset, is_range && !NumberOf(offset.constant.text) ? Kind::kInterval : Kind::kDouble));
    const Value& size = offset.constant;
    const Value zero =
        is_range && size.kind == Kind::kInterval ? Value::Interval(0, 0) : Value::Integer(0);
    if (!offset.is_constant() || Compare(size, zero).value_or(-1) < 0 ||
        (!is_range && size.kind != Kind::kInteger)) {
      return Refuse(offset.location,
                    "the offset of a frame must be a constant that is not negative, "
                    "and an integer for ROWS and GROUPS");
    }
    bound.offset = std::move(offset);
  }
  return OkStatus();
}

// `known`: so many windows of the WINDOW clause may be named.
Status ExpressionReader::ReadWindow(const Node& definition, std::string_view base,
                                    std::size_t known, Window* window) {
  if (!base.empty()) {
    std::size_t at = 0;
    while (at < known && named_windows_[at].Text("name") != base) ++at;
    if (at == known || at >= kMaxExpressionDepth) {
      return Refuse(definition.location(), fmt::format("there is no window {}", base));
    }
    RETURN_IF_ERROR(ReadWindow(named_windows_[at], named_windows_[at].Text("refname"), at, window));
    if (definition.Text("name") == base && !definition.Has("refname")) return OkStatus();  // OVER w
  }
  if (definition.Has("partitionClause")) {
    ASSIGN_OR_RETURN(window->partition, ReadAll(definition.List("partitionClause")));
  }
  if (definition.Has("orderClause")) {
    ASSIGN_OR_RETURN(window->order, ReadSortKeys(definition.List("orderClause")));
  }
  window->frame = {};
  return ReadFrame(definition, window);
}

StatusOr<Expression> ExpressionReader::AddWindow(const Node& call, Window window,
                                                 Expression value) {
  const Node over = call.Part("over");
  in_window_ = true;
  const Status status = ReadWindow(over, over.Text(over.Has("name") ? "name" : "refname"),
                                   named_windows_.size(), &window);
  in_window_ = false;
  RETURN_IF_ERROR(status);
  for (const Expression& key : window.partition) WarnOfDivision(key);
  value.op = Op::kWindow;
  // Only the type of the argument tells any_value from min.
  const auto is_same = [&window](const Window& other) {
    const std::optional<Expression>& argument = window.aggregate.argument;
    return other == window && (!argument || argument->kind == other.aggregate.argument->kind);
  };
  value.slot =
      static_cast<std::uint32_t>(std::ranges::find_if(windows_, is_same) - windows_.begin());
  if (value.slot == windows_.size()) windows_.push_back(std::move(window));
  return value;
}

StatusOr<Expression> ExpressionReader::ReadWindowFunction(const std::string& name,
                                                          const Node& node) {
  const int location = node.location();
  if (!IsWindowFunction(name) || node.Flag("agg_within_group")) {
    return ReferToPsql(location, fmt::format("{} is not supported as a window function", name));
  }
  if (!node.Has("over")) return Refuse(location, fmt::format("{} requires OVER", name));
  if (in_window_ || in_aggregate_) return Refuse(location, kNestedWindow);
  const NamedWindowFunction& function =
      *std::ranges::find(kWindowFunctions, name, &NamedWindowFunction::name);
  in_window_ = true;
  StatusOr<std::vector<Expression>> arguments = ReadAll(node.List("args"));
  in_window_ = false;
  RETURN_IF_ERROR(arguments.status());
  Window window;
  window.function = function.function;
  window.arguments = *std::move(arguments);
  const std::size_t count = window.arguments.size();
  if (count < function.least || count > function.most || node.Has("agg_filter")) {
    return Refuse(location, fmt::format("{} does not take these arguments", name));
  }
  Expression value = Expression::Slot(0, function.kind);
  if (function.kind == Kind::kNull) {
    std::vector<Expression*> values = {window.arguments.data()};
    if (count == 3) values.push_back(&window.arguments[2]);  // the default of lag and lead
    Unify(values, &value);
  }
  value.text = std::make_shared<const std::string>(name + "(...)");
  return AddWindow(node, std::move(window), std::move(value));
}

}  // namespace carillon::sql
