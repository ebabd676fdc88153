#include "core/broker/tests/api/handler_testing.h"

#include "core/broker/control/control_module.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/metadata/tests/image_testing.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/records/metadata_settings.h"

namespace ottla {

// Takes the response of one request.
class Handlers::Owner final : public RequestOwner {
 public:
  explicit Owner(Handlers& handlers, ListenerId listener) : handlers_(handlers), listener_(listener) {}

  [[nodiscard]] ConnectionId id() const override { return ConnectionId(1); }
  [[nodiscard]] ListenerId listener() const override { return listener_; }
  [[nodiscard]] const Principal& principal() const override { return principal_; }
  [[nodiscard]] bool open() const override { return open_; }

  void respond(RequestContext& context, const OutgoingResponse& response) override {
    BytesBuffer frame;
    std::vector<ResponseGap> gaps;
    ResponseEncoder encoder;
    OTTLA_ASSERT(encoder.encode(context, response, frame, gaps), context.header().api_key, context.version());
    BytesBuffer whole;
    size_t position = 0;
    for (const ResponseGap& gap : gaps) {
      whole.append(frame.view().slice(position, gap.position - position));
      whole.append(gap.bytes);
      position = gap.position;
    }
    whole.append(frame.view().from(position));
    const auto size = wire::frame_size(whole.view(), SIZE_MAX);
    OTTLA_ASSERT(size.ok() && *size && **size + wire::kFramePrefixSize == whole.size());
    int32_t correlation_id = 0;
    const auto body = wire::decode_response_header(context.header().api_key, context.response_version(),
                                                   whole.view().from(wire::kFramePrefixSize), correlation_id);
    OTTLA_ASSERT(body.ok() && correlation_id == context.header().correlation_id);
    handlers_.response_ = Bytes::copy_of(*body);
    handlers_.response_version_ = context.response_version();
  }
  void close(std::string_view reason) override {
    handlers_.closed_because_ = reason;
    open_ = false;
  }
  void mute(RequestContext&) override {}
  void unmute(RequestContext&) override {}

 private:
  Handlers& handlers_;
  ListenerId listener_;
  Principal principal_ = Principal::anonymous();
  bool open_ = true;
};

static BrokerOptions options_of(Handlers& handlers) {
  BrokerOptions options;
  options.settings = &handlers.settings;
  options.disks = {&handlers.disk};
  options.sink = &handlers.log;
  options.entropy = &handlers.entropy;
  return options;
}

Handlers::Handlers(BrokerId self) : services(options_of(*this), self, Instant(), Timestamp()) {
  OTTLA_ASSERT(services.open().ok());
  // There are no turns here, so nothing would renew the budget during a request.
  services.budget = TurnBudget(INT64_MAX);
  services.cluster_id = "a-cluster";
  services.listeners = &listeners;
  services.purgatory->set_controller(controller);
  RecordList records;
  records.add(wire::FeatureLevelRecord{.name = kMetadataVersion, .feature_level = kMetadataVersionLevel});
  apply(records);
  add_broker({.id = self.value()});
}

Handlers::~Handlers() { services.purgatory->stop(); }

void Handlers::add_broker(const BrokerSpec& broker) {
  std::vector<wire::RegisterBrokerRecord::Endpoint> endpoints;
  for (const ListenerImage& listed : broker.listeners) {
    endpoints.push_back({std::string_view(listed.name), std::string_view(listed.host), listed.port, 0});
  }
  wire::RegisterBrokerRecord record;
  record.broker_id = broker.id;
  record.incarnation_id = Uuid::random(entropy);
  record.broker_epoch = services.image->end().value();
  record.end_points = endpoints;
  record.rack = wire::null;
  if (broker.rack) record.rack = std::string_view(*broker.rack);
  record.fenced = broker.fenced;
  record.log_dirs = broker.directories;
  RecordList records;
  records.add(record);
  apply(records);
}

TopicId Handlers::add_topic(std::string_view name, int32_t partitions, const std::vector<int32_t>& replicas) {
  const TopicId id = Uuid::random(entropy);
  const std::vector<Uuid> directories(replicas.size(), kUnassignedDirectory);
  RecordList records;
  records.add(wire::TopicRecord{.name = name, .topic_id = id});
  for (int32_t i = 0; i < partitions; ++i) {
    wire::PartitionRecord record;
    record.partition_id = i;
    record.topic_id = id;
    record.replicas = replicas;
    record.isr = replicas;
    record.leader = replicas.front();
    record.leader_epoch = 0;
    record.partition_epoch = 0;
    record.directories = directories;
    records.add(record);
  }
  apply(records);
  return id;
}

void Handlers::set_config(ConfigResource::Type type, std::string_view resource, std::string_view name,
                          std::string_view value) {
  RecordList records;
  records.add(wire::ConfigRecord{static_cast<int8_t>(type), resource, name, value});
  apply(records);
}

void Handlers::apply(const RecordList& records) {
  const ImagePtr before = std::exchange(services.image, metadata_testing::applied(services.image, records));
  services.control->node_liveness.apply(*MetadataDelta::between(before, services.image), services.now);
  services.topics->invalidate_all();
  services.purgatory->on_log_advanced(kMetadataChangeKey);
}

void Handlers::send(int16_t key, wire::Version version, BytesView body) {
  services.budget.renew();
  response_.reset();
  closed_because_.clear();
  services.control->metadata_cache.budget.renew();
  arena_.reset();
  api_ = wire::find_api(key);
  BytesBuffer frame;
  wire::RequestHeader header{key, version, 77, "tester"};
  OTTLA_ASSERT(wire::encode_request_header(header, frame).ok());
  frame.append(body);
  const bool is_librdkafka = owner_ != nullptr && owner_->is_librdkafka;
  owner_ = std::make_shared<Owner>(*this, listener);
  owner_->is_librdkafka = is_librdkafka;
  RequestContextPtr context = pool_.take(owner_, frame.freeze(), services.now);
  OTTLA_ASSERT(context != nullptr && find_supported_api(key) != nullptr, key);
  find_supported_api(key)->handle(services, std::move(context));
}

bool Handlers::response_is_readable() {
  if (!has_response()) return false;
  const wire::Message& message = api_->response();
  void* response = arena_.allocate(message.schema->size);
  message.schema->set_defaults(response);
  return wire::decode(message, response_->view(), response_version_, arena_, response).ok();
}

void Handlers::controller_responds(ControllerResponse response) {
  OTTLA_ASSERT(!controller.requests.empty());
  const ControllerRequestId id(controller.last_id - controller.requests.size() + 1);
  controller.requests.pop_front();
  services.purgatory->on_response({id, std::move(response)}, services.image->end());
}

void Handlers::pass(Duration time) {
  services.now = services.now + time;
  services.control->metadata_cache.budget.renew();
  services.purgatory->tick(services.now);
}

}  // namespace ottla
