#include "core/sim/world/workloads/hostile_tenant.h"

#include <algorithm>
#include <vector>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/foundation/model/resource_pattern.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/registry.h"

namespace ottla::sim {
namespace {

constexpr const char* kTenant = "tenant";  // the user, its topic, and the prefix of its other names

// Null if the bytes are malformed.
void* decode_overheard(const wire::Message& message, BytesView bytes, wire::Version version, wire::Arena& arena) {
  void* structure = arena.allocate(message.schema->size);
  message.schema->set_defaults(structure);
  return wire::decode(message, bytes, version, arena, structure).ok() ? structure : nullptr;
}

// Whether the request names a producer or a session that only its sender may use. InitProducerId may name any producer
// for a new transactional id, because that id gets a producer of its own.
bool is_tied_to_its_sender(const wire::Message& message, const void* request) {
  if (message.key == wire::FetchRequest::kApi.key)
    return static_cast<const wire::FetchRequest*>(request)->session_epoch > 0;
  return message.key != wire::InitProducerIdRequest::kApi.key &&
         (message.schema->find("producerId") != nullptr || message.schema->find("v3AndBelowProducerId") != nullptr);
}

}  // namespace

void HostileTenant::enforce_acls(NodeSettings& settings) {
  settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
  settings["super.users"] = Principal::anonymous().text();
}

HostileTenant::HostileTenant(World& world, const ClusterMonitor& monitor, Invariants& invariants)
    : world_(world),
      monitor_(monitor),
      invariants_(invariants),
      prng_(world.prng().fork()),
      admin_(world.add_client("tenant-admin")),
      client_(world.add_client(kTenant)) {
  client_.principal = {"User", kTenant};
  create_topic();
}

void HostileTenant::create_topic() {
  const NewTopic topic{.name = kTenant, .partition_count = 3, .settings = {{"ottla.durability", "persisted"}}};
  admin_.client().admin().create_topic(topic, Duration::from_s(60), [this](const TopicOutcome& outcome) {
    const bool exists = outcome.error == ErrorCode::none || outcome.error == ErrorCode::topic_already_exists;
    exists ? create_acls() : create_topic();
  });
  admin_.wakeup();
}

void HostileTenant::create_acls() {
  using Request = wire::CreateAclsRequest;
  admin_.call<Request, wire::CreateAclsResponse>(
      Duration::from_s(60),
      [this](Request& request, wire::Arena& arena) {
        std::vector<Request::Creation> acls;
        for (const ResourceType type : {ResourceType::topic, ResourceType::group, ResourceType::transactional_id}) {
          for (const AclOperation operation : {AclOperation::read, AclOperation::write}) {
            acls.push_back({static_cast<int8_t>(type), arena.copy(kTenant), static_cast<int8_t>(PatternType::prefixed),
                            arena.copy(client_.principal.text()), "*", static_cast<int8_t>(operation),
                            static_cast<int8_t>(AclPermission::allow)});
          }
        }
        request.creations = arena.copy_array(acls);
      },
      [this](ErrorCode error, const wire::CreateAclsResponse& response) {
        const auto has_failed = [](const auto& result) { return result.error_code != 0; };
        if (error != ErrorCode::none || std::ranges::any_of(response.results, has_failed)) return create_acls();
        is_ready_ = true;
        world_.on_request = std::bind_front(&HostileTenant::send_copy, this);
      });
}

// The tenant overhears its own requests, too, but each of them is in flight then.
void HostileTenant::send_copy(BrokerId node, const wire::Message& message, const void* request, wire::Version version) {
  if (node < BrokerId(0) || !in_flight_.insert(message.key).second) return;
  BytesBuffer encoded;
  OTTLA_ASSERT(wire::encode(message, request, version, encoded).ok(), message.key);
  const auto build = [this, &message, bytes = encoded.freeze(), version](wire::Version, wire::Arena& arena) {
    void* copy = decode_overheard(message, bytes.view(), version, arena);
    if (copy != nullptr) forge(*message.schema, copy, arena);
    return copy;
  };
  const auto done = [this, key = message.key, must_fail = is_tied_to_its_sender(message, request)](
                        ErrorCode error, const ClientResponse& response) {
    in_flight_.erase(key);
    if (error != ErrorCode::none) return;
    ++response_count_;
    if (must_fail) check_refused(response);
  };
  client_.client().admin().call(message, Duration::from_s(1), build, done, version, node);
  client_.wakeup();
}

void HostileTenant::forge(const wire::Schema& schema, void* structure, wire::Arena& arena) {
  for (const wire::Field& field : schema.all()) {
    if (field.null_in(structure) || field.is_pointer()) continue;
    if (!field.array) {
      forge_value(field, field.in(structure), arena);
      continue;
    }
    // The decoder has put the elements into the arena, so they may be changed.
    const wire::View elements = wire::view_at(field.in(structure));
    for (size_t at = 0; at < elements.count; ++at)
      forge_value(field, const_cast<void*>(wire::element_at(elements, wire::element_size(field), at)), arena);
  }
}

void HostileTenant::forge_value(const wire::Field& field, void* value, wire::Arena& arena) {
  const std::string_view name = field.name;
  const MetadataImage& image = *monitor_.newest_image();
  if (field.kind == wire::Kind::structure) return forge(*field.nested, value, arena);
  // A request that waits would hold up the later ones, and one without a response would never end.
  if (name == "maxWaitMs") return wire::set_value(value, int32_t{0});
  if (name == "acks") return wire::set_value(value, int16_t{1});
  if (name.ends_with("roducerEpoch") && prng_.chance(1, 2)) {
    const auto epoch = wire::value_at<int16_t>(value);
    if (epoch >= 0) wire::set_value(value, static_cast<int16_t>(prng_.between(epoch, INT16_MAX)));
  }
  if (prng_.chance(1, 10)) return;
  const TopicImage* own_topic = image.find_topic(kTenant);
  if (name == "topicId" && own_topic != nullptr) return wire::set_value(value, own_topic->id);
  if (field.kind != wire::Kind::string) return;
  const std::string_view text = wire::value_at<wire::String>(value).view();
  if (name == "groupId") return wire::set_value(value, arena.copy(own_name_beside(text, kOffsetsTopic)));
  if (name.ends_with("ransactionalId"))
    return wire::set_value(value, arena.copy(own_name_beside(text, kTransactionStateTopic)));
  if (image.find_topic(text) != nullptr) wire::set_value(value, arena.copy(kTenant));
}

// Returns a name of the tenant that has the same coordinator, and so shares a partition with the other one.
std::string HostileTenant::own_name_beside(std::string_view name, std::string_view coordinators_topic) const {
  const TopicImage* topic = monitor_.newest_image()->find_topic(coordinators_topic);
  const size_t count = topic == nullptr ? 1 : topic->partitions.size();
  for (int number = 0;; ++number) {
    std::string own = kTenant + std::to_string(number);
    if (coordinating_partition(own, count) == coordinating_partition(name, count)) return own;
  }
}

void HostileTenant::check_refused(const ClientResponse& response) {
  const wire::ApiInfo& api = *wire::find_api(response.api_key);
  wire::Arena arena;
  const void* decoded = decode_overheard(api.response(), response.body, response.version, arena);
  BytesBuffer encoded;
  std::vector<int16_t> errors;
  OTTLA_ASSERT(decoded && wire::encode(api.response(), decoded, response.version, encoded, nullptr, &errors).ok());
  if (errors.empty())
    invariants_.report_violation("the tenant sent " + std::string(api.name) +
                                 " with the id of another client, and it was done");
}

}  // namespace ottla::sim
