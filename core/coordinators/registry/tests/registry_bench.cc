// How long a state takes to load, and how many calls one core answers from it. There is no HTTP and no real format.
#include <cstdio>
#include <ctime>

#include "core/coordinators/registry/tests/registry_testing.h"

namespace {

template <class Body>
void measure(const char* what, int count, Body body) {
  const std::clock_t start = std::clock();
  for (int number = 0; number < count; ++number) body(number);
  const double seconds = static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
  std::printf("%-24s %7d in %6.1f ms, %8.0f a second\n", what, count, seconds * 1e3, count / seconds);
}

}  // namespace

int main() {
  using ottla::registry::TestRegistry;
  constexpr int kSchemas = 10'000;
  std::string fields;
  while (fields.size() < 500) fields += ",a_field_with_a_name_" + std::to_string(fields.size());
  TestRegistry registry;
  const auto register_schema = [&](int number) {
    const std::string name = "s" + std::to_string(number % kSchemas);
    const std::string body = R"({"schema":")" + name + fields + "\"}";
    OTTLA_ASSERT(registry.send("POST", "/subjects/" + name + "/versions", body).status == 200);
  };
  measure("new schemas", kSchemas, register_schema);
  measure("repeated registrations", 5 * kSchemas, register_schema);
  measure("reads by id", 20 * kSchemas, [&](int number) {
    OTTLA_ASSERT(registry.send("GET", "/schemas/ids/" + std::to_string(number % kSchemas + 1)).status == 200);
  });
  TestRegistry loaded;
  loaded.timeline.commit(ottla::Offset(kSchemas));
  measure("loaded schemas", kSchemas, [&](int number) { loaded.replay(registry.log[number]); });
}
