// Tests handlers without a broker: the test writes the image, responds in the controller's place, and makes up the
// requests.
//
//   Handlers broker;                              // broker 1, listener PLAINTEXT at here:9092
//   broker.add_topic("t", 3);
//   broker.send(wire::MetadataRequest(), 12);
//   EXPECT_EQ(broker.response<wire::MetadataResponse>().topics.size(), 1);
//
// Requests and responses are encoded and decoded, so a test sees exactly what the version can express.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/broker/api/served.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/control/node_liveness.h"
#include "core/broker/groups/group_coordinators.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/broker/transactions/producer_ids.h"
#include "core/broker/transactions/transaction_coordinators.h"
#include "core/metadata/records.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/sim_disk.h"
#include "core/sim/sim_log.h"

namespace ottla {

// The authorized operations without an authorizer, as Kafka numbers the operations.
inline constexpr int32_t kTopicOperations = 1 << 3 | 1 << 4 | 1 << 5 | 1 << 6 | 1 << 7 | 1 << 8 | 1 << 10 | 1 << 11;
inline constexpr int32_t kClusterOperations = 1 << 5 | 1 << 7 | 1 << 8 | 1 << 9 | 1 << 10 | 1 << 11 | 1 << 12;

// Keeps requests until the test answers them.
class ScriptedController final : public ControllerChannel {
 public:
  ControllerRequestId send(ControllerRequest request) override {
    requests.push_back(std::move(request));
    return ControllerRequestId(++last_id);
  }
  std::deque<ControllerRequest> requests;
  uint64_t last_id = 0;
};

class Handlers {
 public:
  explicit Handlers(BrokerId self = BrokerId(1));
  ~Handlers();

  // --- The cluster. By default a broker is up and has a directory of its own.
  struct BrokerSpec {
    int32_t id = 0;
    bool fenced = false;
    std::optional<std::string> rack = {};
    std::vector<ListenerImage> listeners = {{"PLAINTEXT", "here", 9092}};
    std::vector<Uuid> directories = {Uuid{{1}}};
  };
  void add_broker(const BrokerSpec& broker);
  // Every partition has these replicas, and the first one leads.
  TopicId add_topic(std::string_view name, int32_t partitions, const std::vector<int32_t>& replicas = {1});
  void set_config(ConfigResource::Type type, std::string_view resource, std::string_view name, std::string_view value);
  void apply(const RecordList& records);

  // --- Requests
  void send(int16_t key, wire::Version version, BytesView body);
  template <wire::WireMessage M>
  void send(const M& request, wire::Version version) {
    BytesBuffer body;
    OTTLA_ASSERT(wire::encode(request, version, body).ok());
    send(M::kApi.key, version, body.view());
  }
  [[nodiscard]] bool has_response() const { return response_.has_value(); }
  [[nodiscard]] bool closed() const { return !closed_because_.empty(); }
  // The last response, decoded in its version; valid until the next request.
  template <wire::WireMessage M>
  M response() {
    OTTLA_ASSERT(has_response(), "no response");
    M decoded;
    const auto read = wire::decode(response_->view(), response_version_, arena_, decoded);
    OTTLA_ASSERT(read.ok(), read.error().text());
    return decoded;
  }
  // The same for any message.
  [[nodiscard]] bool response_is_readable();

  // --- The controller
  [[nodiscard]] const ForwardedRequest& forwarded() const {
    return std::get<ForwardedRequest>(controller.requests.front().what);
  }
  // Responds to the oldest request.
  void controller_responds(ControllerResponse response);
  template <wire::WireMessage M>
  void controller_responds(const M& response, wire::Version version) {
    BytesBuffer body;
    OTTLA_ASSERT(wire::encode(response, version, body).ok());
    ControllerResponse reply;
    reply.body = body.freeze();
    reply.applied_end = services.image->end();
    controller_responds(std::move(reply));
  }
  void pass(Duration time);

  SettingValues settings{SettingScope::node, SettingProfile::node};
  std::vector<BrokerListener> listeners = {{"PLAINTEXT", "here", 9092}};
  ScriptedController controller;
  sim::SimLog log;
  sim::SeededEntropy entropy{1};
  sim::SimDisk disk{1};
  // The modules get no turns and no images, so there are no replicas, groups or transactions.
  Services services;
  ListenerId listener{0};  // of the next request

 private:
  class Owner;

  RequestPool pool_;
  std::shared_ptr<Owner> owner_;
  const wire::ApiInfo* api_ = nullptr;
  std::optional<Bytes> response_;  // the body
  wire::Version response_version_ = 0;
  std::string closed_because_;
  wire::Arena arena_;
};

// For comparisons.
inline std::vector<int32_t> list_of(const wire::Array<int32_t>& numbers) { return {numbers.begin(), numbers.end()}; }

}  // namespace ottla
