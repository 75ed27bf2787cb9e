#pragma once

#include <string>
#include <string_view>

#include "base/model/chunk_key.h"

// Types and subtypes as chunk keys hold them (docs/FORMATS.md, "Names of types"). Pure.
namespace carillon {

// Appends `text` as a type or subtype. Trims spaces, and replaces each ASCII character outside
// [A-Za-z0-9_.-] with '_'. A text with non-ASCII characters becomes "xn--" and its Punycode. The
// name is truncated to kMaxNameBytes.
void AppendName(std::string_view text, std::string* out);

// Converts each item of a comma-separated list into a valid type or subtype, as AppendName does.
std::string NamesOf(std::string_view texts);

// Decodes a type or subtype of a chunk key: restores the non-ASCII characters from its Punycode.
std::string TextOfName(std::string_view name);

// Applies TextOfName to the type and subtype of `key`.
ChunkKey WithTexts(ChunkKey key);

// Returns how version 0.1 spelled the type or subtype `name` in chunk keys: instead of Punycode, it
// wrote '_' for each byte of a non-ASCII character.
std::string FormerName(std::string_view name);

// Whether a type or subtype starts with "xn--", and so may be the Punycode of a non-ASCII text.
bool IsEncodedName(std::string_view name);

}  // namespace carillon
