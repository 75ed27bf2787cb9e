#pragma once

#include <string>
#include <string_view>

#include "base/model/chunk_key.h"

// Types and subtypes as chunk keys hold them (docs/FORMATS.md, "Names of types"). Pure.
namespace carillon {

// Appends `text` as a type or subtype: without spaces around it, and what ASCII has outside
// [A-Za-z0-9_.-] becomes '_'. A text with other characters becomes "xn--" and its Punycode. What
// is too long is cut, so that the name has at most kMaxNameBytes.
void AppendName(std::string_view text, std::string* out);

// The same for each of several texts that commas separate.
std::string NamesOf(std::string_view texts);

// What a name stands for: the other characters are there again.
std::string TextOfName(std::string_view name);

// The same of the type and subtype of a key.
ChunkKey WithTexts(ChunkKey key);

// The name that version 0.1 gave the same text: '_' for each byte of another character.
std::string FormerName(std::string_view name);

// Whether `name` may have been made of characters outside ASCII.
bool IsEncodedName(std::string_view name);

}  // namespace carillon
