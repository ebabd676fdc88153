#include "cluster/clients/admin/text.h"

#include <ctime>

namespace ottla::admin {

std::string count_text(size_t count, std::string_view thing) {
  return std::to_string(count) + " " + std::string(thing) + (count == 1 ? "" : "s");
}

std::string nodes_text(const std::set<int32_t>& ids) {
  constexpr size_t kNamedMax = 12;
  std::string text = ids.size() == 1 ? "node " : "nodes ";
  size_t at = 0;
  for (const int32_t id : ids) {
    if (at == kNamedMax) return text + " and " + std::to_string(ids.size() - at) + " more";
    if (at > 0) text += at + 1 == ids.size() ? " and " : ", ";
    text += std::to_string(id);
    ++at;
  }
  return text;
}

std::string time_of_day_text(int64_t ms) {
  const time_t seconds = ms / 1000;
  tm local{};
  char text[16] = "";
  if (::localtime_r(&seconds, &local) != nullptr) (void)std::strftime(text, sizeof(text), "%H:%M:%S.", &local);
  return text + std::to_string(1000 + ms % 1000).substr(1);
}

}  // namespace ottla::admin
