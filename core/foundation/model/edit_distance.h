// Measures typos, so that an error can suggest the name that was meant.
#pragma once

#include <cstddef>
#include <string_view>

namespace ottla {

inline constexpr size_t kComparedNameSizeMax = 96;  // above the sizes of all our names

// The insertions, deletions, replacements and swaps of neighbours that turn one name into the other, or `bound` if there
// are more. Longer names have the distance `bound`.
size_t edit_distance(std::string_view a, std::string_view b, size_t bound);

}  // namespace ottla
