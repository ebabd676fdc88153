#include "core/broker/runtime/prometheus_page.h"

#include "core/broker/runtime/metrics.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/utf8.h"

namespace ottla {

// Prometheus drops the whole page if one label is not valid UTF-8, and any client can put such bytes into a group name.
std::string PrometheusPage::label(std::string_view name, std::string_view value) {
  std::string text = std::string(name).append("=\"");
  while (!value.empty()) {
    const Utf8Step step = utf8_step(value);
    const std::string_view character = value.substr(0, step.valid ? step.size : 1);
    value.remove_prefix(character.size());
    if (!step.valid) {
      text.append("\\\\x").append(hex_encode(BytesView::of(character)));
    } else if (character == "\n") {
      text += "\\n";
    } else {
      text.append(character == "\"" || character == "\\" ? "\\" : "").append(character);
    }
  }
  return text += '"';
}

void PrometheusPage::histogram(std::string_view name, std::string_view labels, const Histogram& histogram) {
  const std::string_view comma = labels.empty() ? "" : ",";
  for (size_t at = 0; at <= Histogram::kBoundsUs.size(); ++at) {
    add({name, "_bucket{", labels, comma, "le=\""});
    at < Histogram::kBoundsUs.size() ? add_number(Duration::from_us(Histogram::kBoundsUs[at])) : add({"+Inf"});
    add({"\"} "});
    add_number(histogram.at_most(at));
    text_ += '\n';
  }
  value(std::string(name).append("_sum"), labels, Duration::from_ns(histogram.sum_ns()));
  value(std::string(name).append("_count"), labels, histogram.count());
}

void PrometheusPage::add_number(Duration time) {
  char digits[32];
  text_.append(digits, std::to_chars(digits, digits + sizeof(digits), static_cast<double>(time.ns()) / 1e9).ptr);
}

}  // namespace ottla
