#include "base/text/text_mark.h"

namespace carillon {

StatusOr<std::string_view> WithoutMark(std::string_view text) {
  constexpr std::string_view kUtf8 = "\xef\xbb\xbf", kLittle = "\xff\xfe", kBig = "\xfe\xff";
  if (text.starts_with(kLittle) || text.starts_with(kBig)) {
    return InvalidArgument("the text is encoded in UTF-16: save it as UTF-8");
  }
  if (text.starts_with(kUtf8)) text.remove_prefix(kUtf8.size());
  return text;
}

}  // namespace carillon
