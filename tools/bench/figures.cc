#include "tools/bench/figures.h"

#include "base/text/units.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/session.h"

namespace carillon {
namespace {

void WriteFigures(const BenchFigures& figures, JsonWriter* json) {
  json->BeginObject();
  for (const BenchFigure& figure : figures) {
    json->Key(figure.key);
    if (const auto* text = std::get_if<std::string>(&figure.value)) json->Text(*text);
    if (const auto* count = std::get_if<std::uint64_t>(&figure.value)) json->Number(*count);
    if (const auto* number = std::get_if<double>(&figure.value)) json->Decimal(*number);
  }
  json->EndObject();
}

std::string FigureInCell(const BenchFigure& figure) {
  if (const auto* text = std::get_if<std::string>(&figure.value)) return *text;
  if (const auto* count = std::get_if<std::uint64_t>(&figure.value)) return FormatCount(*count);
  return fmt::format("{:.{}f}", std::get<double>(figure.value), figure.decimals);
}

}  // namespace

std::string FiguresInJson(const BenchFigures& figures) {
  JsonWriter json;
  WriteFigures(figures, &json);
  return json.Take() + "\n";
}

void WriteFigureRows(std::span<const BenchFigures> rows, JsonWriter* json) {
  json->BeginArray();
  for (const BenchFigures& row : rows) WriteFigures(row, json);
  json->EndArray();
}

std::string FiguresInTable(const BenchFigures& figures) {
  Table table({{"figure"}, {"value", kRight}});
  for (const BenchFigure& figure : figures) table.Add({figure.title, FigureInCell(figure)});
  return table.Render();
}

std::string FigureRowsInTable(std::span<const BenchFigures> rows) {
  std::vector<Table::Column> columns;
  for (const BenchFigure& figure : rows.front()) {
    const bool is_text = std::holds_alternative<std::string>(figure.value);
    columns.push_back({figure.title, is_text ? Table::Align::kLeft : kRight});
  }
  Table table(columns);
  for (const BenchFigures& row : rows) {
    std::vector<std::string> cells;
    for (const BenchFigure& figure : row) cells.push_back(FigureInCell(figure));
    table.Add(cells);
  }
  return table.Render();
}

void ShowBenchProgress(std::string_view text) {
  if (IsTerminal(2)) fmt::print(stderr, "\r\033[K{}", text);
}

}  // namespace carillon
