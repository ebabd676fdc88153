#include "core/foundation/model/edit_distance.h"

#include <algorithm>
#include <array>

namespace ottla {

size_t edit_distance(std::string_view a, std::string_view b, size_t bound) {
  if (a.size() > kComparedNameSizeMax || b.size() > kComparedNameSizeMax) return bound;
  if (a.size() + bound <= b.size() || b.size() + bound <= a.size()) return bound;
  std::array<std::array<size_t, kComparedNameSizeMax + 1>, 3> rows{};  // the current row and the two before it
  for (size_t j = 0; j <= b.size(); ++j) rows[0][j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    auto& row = rows[i % 3];
    const auto& above = rows[(i + 2) % 3];
    const auto& two_above = rows[(i + 1) % 3];
    row[0] = i;
    size_t least = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        row[j] = std::min(row[j], two_above[j - 2] + 1);
      }
      least = std::min(least, row[j]);
    }
    if (least > bound) return bound;  // later rows cannot end lower, not even by a swap
  }
  return std::min(rows[a.size() % 3][b.size()], bound);
}

}  // namespace ottla
