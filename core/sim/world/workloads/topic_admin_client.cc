#include "core/sim/world/workloads/topic_admin_client.h"

#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/19_create_topics.h"

namespace ottla::sim {
namespace {

constexpr Duration kTopicAdminTimeout = Duration::from_s(20);
constexpr size_t kTopicsMax = 8;

}  // namespace

TopicAdminClient::TopicAdminClient(World& world, Invariants& invariants, uint32_t number)
    : invariants_(invariants),
      may_be_fenced_(world.machine_count() > 1),
      name_("topics-" + std::to_string(number)),
      prng_(world.prng().fork()),
      client_(world.add_client(name_, {world.addresses()[number % world.broker_count()]})),
      task_(world, prng_.fork(), Duration::from_ms(1), Duration::from_ms(60), [this] { act(); }) {}

void TopicAdminClient::act() {
  if (in_flight_) return;
  if (operation_ == Operation::none) {
    if (quiescing_) return;
    if (topics_.size() >= kTopicsMax || (!topics_.empty() && prng_.chance(1, 3))) {
      operation_ = Operation::deletion;
      topic_ = topics_.front();
      topics_.pop_front();
    } else {
      operation_ = Operation::creation;
      topic_ = name_ + "-" + std::to_string(topic_count_++);
    }
  }
  in_flight_ = true;
  connections_ = client_.connection_count();
  const auto done = [this](const TopicOutcome& outcome) { on_response(outcome.error); };
  if (operation_ == Operation::creation) {
    client_.client().admin().create_topic({.name = topic_, .partition_count = 1}, kTopicAdminTimeout, done);
  } else {
    client_.client().admin().delete_topic(topic_, kTopicAdminTimeout, done);
  }
  client_.wakeup();
}

void TopicAdminClient::on_response(ErrorCode error) {
  in_flight_ = false;
  // Nothing has happened, so it retries. Without a live broker no topic can be created.
  if (error == ErrorCode::not_controller) return;
  if (may_be_fenced_ && error == ErrorCode::invalid_replication_factor &&
      invariants_.exempt(Exemption::too_few_brokers))
    return;
  const Operation operation = std::exchange(operation_, Operation::none);
  if ((error == ErrorCode::request_timed_out || is_local(error)) &&
      invariants_.exempt(Exemption::admin_outcome_unknown))
    return;
  if (error != ErrorCode::none) {
    return invariants_.report_violation(
        std::string(operation == Operation::creation ? "the creation" : "the deletion") + " of topic " + topic_ +
        " was refused: " + std::string(error_name(error)));
  }
  ++operations_;
  if (operation == Operation::creation) {
    topics_.push_back(topic_);
    look_up();
  } else {
    deleted_.insert(topic_);
  }
}

void TopicAdminClient::check_final_state(const MetadataImage& image) {
  for (const std::string& topic : topics_) {
    if (image.find_topic(topic) == nullptr) invariants_.report_violation("topic " + topic + " was created and is lost");
  }
  for (const std::string& topic : deleted_) {
    if (image.find_topic(topic) != nullptr)
      invariants_.report_violation("topic " + topic + " was deleted and still exists");
  }
}

// The node that has acknowledged the creation must know the topic.
void TopicAdminClient::look_up() {
  using Request = wire::MetadataRequest;
  using Response = wire::MetadataResponse;
  in_flight_ = true;
  client_.call<Request, Response>(
      kTopicAdminTimeout,
      [this](Request& request, wire::Arena& arena) {
        const auto topics = arena.array<Request::Topic>(1);
        topics[0].name = std::string_view(topic_);
        request.topics = topics;
        request.allow_auto_topic_creation = false;
      },
      [this](ErrorCode error, const Response& response) {
        in_flight_ = false;
        if (error != ErrorCode::none || client_.connection_count() != connections_) return;  // it may have died since
        if (static_cast<ErrorCode>(response.topics[0].error_code) != ErrorCode::unknown_topic_or_partition) return;
        invariants_.report_violation("topic " + topic_ + " is unknown to the node that has created it");
      },
      wire::kVersionLast, client_.requests(wire::message_of<wire::CreateTopicsRequest>().key).last);
}

}  // namespace ottla::sim
