#pragma once

#include <string>
#include <string_view>

namespace carillon::sql {

// A chunk can hold any bytes, and column files store arrays without validating them. An array is
// *regular* if it has only punctuation, strings, true, false, null, and numbers that a double
// holds; if punctuation separates these values; and if each colon follows a string. Valid JSON is
// regular, unless a number overflows or underflows.
//
// Returns whether `json` is regular. Appends each number that SQL prints in another way to
// `reprinted`, as it is printed and followed by a comma, unless `reprinted` is null. Pure.
bool IsRegularArray(std::string_view json, std::string* reprinted = nullptr);

}  // namespace carillon::sql
