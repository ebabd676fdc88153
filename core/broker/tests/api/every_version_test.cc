// Thousands of random requests for every administrative API in every version. Each is answered in its version, at once
// or after the controller has answered, and none is forgotten.
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/tests/random_testing.h"

namespace ottla::every_version_test {
namespace {

// The APIs whose handlers need no data directories.
constexpr int16_t kKeys[] = {3,  8,  9,  10, 11, 12, 13, 14, 15, 16, 42, 47, 28, 17, 18, 19,   20,   29,   30,  31,
                             32, 33, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 48, 49, 50, 55,   57,   60,   68,  69,
                             71, 72, 74, 75, 76, 77, 80, 81, 88, 89, 90, 91, 92, 93, 94, 1005, 1006, 1007, 1008};

void prepare(Handlers& broker) {
  broker.add_broker({.id = 2, .fenced = true, .rack = "r"});
  broker.add_topic("", 1);  // random names are often empty
  broker.add_topic("t", 3, {1, 2});
  broker.set_config(ConfigResource::Type::broker, "", "message.max.bytes", "4000");
}

void send_random_request(Handlers& broker, const wire::ApiInfo& api, wire::Version version, Prng& prng) {
  wire::Arena arena;
  const wire::Message& message = api.request();
  void* request = arena.allocate(message.schema->size);
  message.schema->set_defaults(request);
  wire::random_message(message, version, prng, arena, request);
  BytesBuffer body;
  ASSERT_TRUE(wire::encode(message, request, version, body).ok());
  broker.send(api.key, version, body.view());
}

TEST(EveryVersion, of_every_api_responds_to_random_requests) {
  Prng prng(20261121);
  Handlers broker;
  prepare(broker);
  for (const int16_t key : kKeys) {
    const wire::ApiInfo& api = find_supported_api(key)->api();
    for (wire::Version version = api.versions().first; version <= api.versions().last; ++version) {
      for (int round = 0; round < 100; ++round) {
        const std::string where = std::string(api.name) + " v" + std::to_string(version) + " #" + std::to_string(round);
        send_random_request(broker, api, version, prng);
        if (!broker.has_response() && !broker.closed()) {
          ASSERT_EQ(broker.controller.requests.size(), 1U) << where;
          if (round % 2 == 0) {
            ControllerResponse refusal;
            refusal.error = ErrorCode::not_controller;
            refusal.message = "not here";
            broker.controller_responds(refusal);
          } else {
            broker.pass(Duration::from_s(3'000'000));  // more than any timeout
            broker.controller.requests.pop_front();
          }
        }
        ASSERT_TRUE(broker.has_response()) << where;
        ASSERT_TRUE(broker.response_is_readable()) << where;
        ASSERT_EQ(broker.services.purgatory->count(), 0U) << where;
      }
    }
  }
}

TEST(EveryVersion, closes_the_connection_on_a_request_cut_at_any_byte) {
  Prng prng(7);
  Handlers broker;
  prepare(broker);
  for (const int16_t key : kKeys) {
    const wire::ApiInfo& api = find_supported_api(key)->api();
    for (wire::Version version = api.versions().first; version <= api.versions().last; ++version) {
      wire::Arena arena;
      const wire::Message& message = api.request();
      void* request = arena.allocate(message.schema->size);
      message.schema->set_defaults(request);
      wire::random_message(message, version, prng, arena, request);
      BytesBuffer body;
      ASSERT_TRUE(wire::encode(message, request, version, body).ok());
      for (size_t size = 0; size < body.size(); ++size) {
        broker.send(key, version, body.view().first(size));
        ASSERT_TRUE(broker.closed()) << api.name << " v" << version << " cut to " << size << " of " << body.size();
      }
    }
  }
}

}  // namespace
}  // namespace ottla::every_version_test
