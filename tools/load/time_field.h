#pragma once

#include <span>
#include <string>

#include "tools/load/event_parser.h"

// Which field holds the time, if it has none of the usual names. Pure.
namespace carillon {

struct TimeFieldGuess {
  std::string pointer;  // as FieldRules::time_pointer; empty: no name is clear enough
  std::string type;     // of the events, if the name shows what wrote them
  std::string advice;   // without a pointer: the options that may help
};

// From the fields of one event. The advice is --time now only if no field resembles a time.
TimeFieldGuess GuessTimeField(std::span<const FieldText> fields, const TimeReader& times);

// The pointer of the time of day that goes with a date that has none; empty: there is none.
std::string FindClockField(std::span<const FieldText> fields, const FieldText& date);

// Whether `text` is a date of these decades as a spreadsheet counts them, in days since 1900.
bool IsSpreadsheetDay(std::string_view text);

}  // namespace carillon
