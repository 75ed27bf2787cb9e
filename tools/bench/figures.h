#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/text/json_writer.h"

// How the benchmarks print their results and their progress.
namespace carillon {

struct BenchFigure {
  std::string key;    // in JSON
  std::string title;  // in a table
  std::variant<double, std::uint64_t, std::string> value;
  int decimals = 0;  // of a double in a table
};
using BenchFigures = std::vector<BenchFigure>;

// Formats the figures as one JSON object on one line.
std::string FiguresInJson(const BenchFigures& figures);
// Writes a JSON array with an object for each row of figures.
void WriteFigureRows(std::span<const BenchFigures> rows, JsonWriter* json);

// A table with a line for each figure.
std::string FiguresInTable(const BenchFigures& figures);
// A table with a column for each figure. Requires: at least one row, and the same titles in all.
std::string FigureRowsInTable(std::span<const BenchFigures> rows);

// Replaces the progress line, if standard error is a terminal. An empty `text` clears the line.
void ShowBenchProgress(std::string_view text);

}  // namespace carillon
