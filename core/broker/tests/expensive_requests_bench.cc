// Prints the generated requests that cost most, with as many elements as a request may have. Arguments name the APIs;
// by default it takes all.
#include <algorithm>
#include <cstdio>

#include "core/broker/api/served.h"
#include "core/broker/tests/expensive_requests_testing.h"
#include "core/foundation/model/limits/requests.h"

int main(int argc, char** argv) {
  using namespace ottla;
  constexpr Duration kPrintedTurnMin = Duration::from_ms(25);
  size_t count = 0;
  for (const SupportedApi& served : supported_apis()) {
    if (argc > 1 && std::count(argv + 1, argv + argc, std::string_view(served.api().name)) == 0) continue;
    for (const expensive::Shape& shape : expensive::shapes_of(served.api(), limits::kRequestElementsBase - 100)) {
      expensive::Cost cost = expensive::measure({shape});
      if (cost.longest_turn >= kPrintedTurnMin) cost = expensive::measure({shape});  // the first has touched the pages
      if (cost.longest_turn >= kPrintedTurnMin || cost.peak_size > cost.peak_size_max())
        std::printf("%s: %s\n", shape.text().c_str(), cost.text().c_str());
      std::fflush(stdout);
      ++count;
    }
  }
  std::printf("%zu requests\n", count);
}
