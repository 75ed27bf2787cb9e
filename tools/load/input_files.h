#pragma once

#include <functional>
#include <memory>
#include <string>

#include "tools/load/input_reader.h"

namespace carillon {

// Gets the name of a file in its archive, which is empty for an input that is no archive, and the
// file's reader or the reason why it cannot be read. Returns whether to go on.
using FileVisitor = std::function<bool(const std::string& name, StatusOr<InputReader*> reader)>;

// Visits each file in `source` (ReadText). Each has a plan of its own.
void ForEachFile(ByteSource* source, InputFormat format, const FieldChoices& choices,
                 const FileAge& age, const FileVisitor& visit);

}  // namespace carillon
