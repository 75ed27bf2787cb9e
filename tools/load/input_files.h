#pragma once

#include <functional>
#include <memory>
#include <string>

#include "tools/load/input_reader.h"

namespace carillon {

// Called for each file of an input. `name` is the file's name inside a tar or zip archive, or empty
// if the input is not an archive. `reader` reads the file, or says why it cannot be read. Returns
// whether to continue with the next file.
using FileVisitor = std::function<bool(const std::string& name, StatusOr<InputReader*> reader)>;

// Unpacks `source` (see ReadText), and calls `visit` for each file in it. The format and the fields
// are detected separately for each file.
void ForEachFile(ByteSource* source, InputFormat format, const FieldChoices& choices,
                 const FileAge& age, const FileVisitor& visit);

}  // namespace carillon
