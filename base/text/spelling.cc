#include "base/text/spelling.h"

#include <algorithm>
#include <numeric>

namespace carillon {
namespace {

std::string LowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

// How many letters are to be put in, taken out, replaced, or swapped with the next.
std::size_t Distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> before(b.size() + 1);
  std::vector<std::size_t> last(b.size() + 1);
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(last.begin(), last.end(), std::size_t{0});
  for (std::size_t i = 1; i <= a.size(); ++i) {
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replaced = last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, replaced});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) row[j] = std::min(row[j], before[j - 2] + 1);
    }
    before.swap(last);
    last.swap(row);
  }
  return last.back();
}

}  // namespace

std::optional<std::string> NearestSpelling(std::string_view typed,
                                           const std::vector<std::string>& known,
                                           std::size_t max_letters) {
  const std::string lower = LowerCase(typed);
  const std::size_t dashes = std::min(typed.find_first_not_of('-'), typed.size());
  // More letters off is another word.
  std::size_t most = std::min((typed.size() - dashes + 2) / 3, max_letters);
  std::optional<std::string> nearest;
  for (const std::string& word : known) {
    const std::size_t distance = Distance(lower, LowerCase(word));
    if (distance > most || distance + dashes >= word.size()) continue;
    if (nearest && distance == most) continue;
    most = distance;
    nearest = word;
  }
  return nearest;
}

}  // namespace carillon
