// Sequences of generated requests, so that one meets the state that others have made. Five bytes choose each.
#include "core/broker/api/served.h"
#include "core/broker/tests/expensive_requests_testing.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ottla;
  std::vector<expensive::Shape> sequence;
  for (; size >= 5 && sequence.size() < 6; data += 5, size -= 5) {
    const wire::ApiInfo& api = supported_apis()[data[0] % supported_apis().size()].api();
    const std::vector<expensive::Shape> shapes = expensive::shapes_of(api, size_t{data[1]} * 16);
    expensive::Shape& shape = sequence.emplace_back(shapes[data[2] % shapes.size()]);
    shape.version =
        std::max<wire::Version>(api.versions().first, static_cast<wire::Version>(shape.version - data[3] % 8));
    shape.group = expensive::kGroups[data[4] % std::size(expensive::kGroups)];
  }
  const expensive::Cost cost = expensive::measure(sequence);
  OTTLA_ASSERT(cost.peak_size <= cost.peak_size_max(), cost.peak_size, cost.received_size);
  return 0;
}
