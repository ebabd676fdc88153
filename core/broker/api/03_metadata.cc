// Metadata, versions 0 to 13: the brokers that the client's listener reaches, and the requested topics.
//
// A null topic list asks for all topics, and so does an empty list in version 0. From version 12 on topics may be named
// by id, and names in the same request are then ignored.
//
// A topic that does not exist is created if both the client and the broker allow it. The response waits until the
// controller has created the topic and its leader is known, whereas Kafka makes the client retry. If the controller
// refuses, its error is returned for the topic.
//
// While the partitions of a node that has just died wait for new leaders, the response waits too, for 200 ms at most.
// With Kafka a client that comes too early gets no leader, or the dead one, and retries after its backoff.
//
// A leader that cannot be reached by the client's listener is -1, with an error that says why. Version 0 knows neither
// listeners nor offline replicas: there a partition with an unreachable replica is REPLICA_NOT_AVAILABLE.
//
// A broker that is cut off from its cluster names no controller, and closes the connection so that the client asks
// another broker. It still lists itself, because librdkafka would otherwise forget it and then wait for it forever as a
// group's coordinator.
//
// Large topics come from the MetadataCache. A response that needs more work than one turn allows is built over several
// turns, and shows each topic as it was in the turn that added it.
//
// Topics that the client may not describe are left out when it asks for all topics, and refused when it names them.
#include <optional>

#include "core/broker/api/audited_requests.h"
#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/connection/mutation_charge.h"
#include "core/broker/control/control_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/security/security_module.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/base/varint.h"
#include "core/foundation/model/handles/broker.h"
#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/requests.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/replication/replica/data_directories.h"

namespace ottla::api::metadata {
namespace {

using Request = wire::MetadataRequest;
using Response = wire::MetadataResponse;
using Created = wire::CreateTopicsResponse;

constexpr wire::Version kTopicIdsMinVersion = 12;
constexpr wire::Version kListenerNotFoundMinVersion = 6;
// Smaller topics are not cached, because their bytes would be copied into the response anyway.
constexpr size_t kCachedPartitionsMin = 128;
// Describing this many partitions costs one unit of TurnBudget.
constexpr size_t kDescribedPerWork = 4;
// A response may do this much work in each turn, even if other responses have used up the turn's budget.
constexpr int64_t kOwnWork = 16;
constexpr Duration kCreationWait = Duration::from_s(5);
constexpr wire::Version kCreateVersion = Created::kApi.versions.last;

bool wants_all_topics(const Request& request, wire::Version version) {
  return request.topics.is_null() || (version == 0 && request.topics->empty());
}

// Holds the topic names or ids of a request, without duplicates.
struct RequestedTopics {
  std::span<wire::String> names;
  // If the request has any ids, its names are ignored.
  std::span<Uuid> ids;
  bool has_unnamed = false;

  RequestedTopics(const Request& request, wire::Arena& arena) {
    names = arena.array<wire::String>(request.topics->size());
    ids = arena.array<Uuid>(request.topics->size());
    size_t name_count = 0;
    size_t id_count = 0;
    for (const Request::Topic& topic : *request.topics) {
      if (!topic.topic_id.is_zero()) {
        ids[id_count++] = topic.topic_id;
      } else if (topic.name) {
        names[name_count++] = *topic.name;
      } else {
        has_unnamed = true;
      }
    }
    names = distinct(names.first(name_count), arena);
    ids = distinct(ids.first(id_count), arena);
  }
};

// Holds the state of a response that is built over several turns.
struct Draft {
  Bytes created_body{};
  // This is the controller's response to the automatic creation of missing topics, if there was one.
  std::optional<Created> created{};
  std::optional<RequestedTopics> wanted{};
  size_t next_wanted = 0;
  // A listing of all topics continues at this name.
  std::string next_name{};
  // Each piece holds one or more encoded topics.
  std::vector<Bytes> pieces{};
  // This counts the topics in all pieces.
  size_t topic_count = 0;
  bool has_failed_topic = false;
  bool may_be_stale = false;
};

// The codec writes only whole messages. The next functions know the bytes around the topics of a response, so that
// encoded topics can be cut out of one response and joined into another.
void append_topic_count(size_t count, wire::Version version, BytesBuffer& out) {
  if (!Response::kApi.flexible.contains(version))
    return store_be(out.extend(sizeof(int32_t)), static_cast<int32_t>(count));
  const auto value = static_cast<uint32_t>(count + 1);
  write_unsigned_varint(out.extend(unsigned_varint_size(value)), value);
}

size_t size_after_topics(const Response& response, wire::Version version) {
  constexpr size_t kFoundingIdSize = unsigned_varint_size(wire::kFirstOttlaTag) + 1 + sizeof(Uuid);
  const size_t operations = version >= 8 && version <= 10 ? sizeof(int32_t) : 0;
  const size_t error = version >= 13 ? sizeof(int16_t) : 0;
  const size_t tags = 1 + (response.ottla_founding_id.is_zero() ? 0 : kFoundingIdSize);
  return operations + error + (Response::kApi.flexible.contains(version) ? tags : 0);
}
static_assert(Response::kApi.versions.last == 13, "a new version may have more after the topics");

size_t topic_count_size(size_t count, wire::Version version) {
  return Response::kApi.flexible.contains(version) ? unsigned_varint_size(static_cast<uint32_t>(count + 1))
                                                   : sizeof(int32_t);
}

Bytes encode_topics(std::span<const Response::Topic> topics, wire::Version version, Metrics& metrics) {
  Response response;
  const size_t start = wire::encoded_size(response, version) - size_after_topics(response, version) -
                       topic_count_size(0, version) + topic_count_size(topics.size(), version);
  response.topics = topics;
  BytesBuffer out;
  std::vector<int16_t> errors;
  const auto encoded = wire::encode(wire::message_of<Response>(), &response, version, out, nullptr, &errors);
  metrics.count_errors(Response::kApi.key, errors);
  OTTLA_ASSERT(encoded.ok(), "names are from the image, or from a request of this version");
  return Bytes::copy_of(out.view().slice(start, out.size() - start - size_after_topics(response, version)));
}

// Builds as much of a response as one turn allows.
class ResponseBuilder {
 public:
  ResponseBuilder(Services& services, RequestContext& context, const Request& request, Draft& draft)
      : services_(services),
        context_(context),
        request_(request),
        draft_(draft),
        view_(ClusterView::of(services, context)),
        auth_(services, context),
        cache_(services.control->metadata_cache) {}

  // Returns true once the response has been sent.
  bool step(bool must_finish) {
    must_finish_ = must_finish;
    if (!(wants_all_topics(request_, context_.version()) ? add_all() : add_requested())) {
      encode_pending_topics();
      return false;
    }
    add_brokers();
    // If the listed leaders may be stale, the connection is closed so that the client asks another broker. Tools that
    // list all topics keep their connection.
    if (draft_.may_be_stale && draft_.wanted) context_.close_after_response();
    response_.cluster_id = std::string_view(services_.cluster_id);
    if (request_.ottla_include_founding_id) response_.ottla_founding_id = services_.partitions->directories.founding;
    response_.controller_id = view_.is_isolated() ? kNoBroker.value() : view_.controller(services_.self).value();
    if (request_.include_cluster_authorized_operations)
      response_.cluster_authorized_operations = cluster_operations(auth_);
    if (draft_.pieces.empty()) {
      response_.topics = topics_;
      context_.respond(response_);
    } else {
      send_pieces();
    }
    return true;
  }

 private:
  [[nodiscard]] bool has_work_left() const { return must_finish_ || work_ < kOwnWork || cache_.budget.has_left(); }

  void spend(size_t work) {
    work_ += static_cast<int64_t>(work);
    cache_.budget.spend(static_cast<int64_t>(work));
  }

  void encode_pending_topics() {
    if (topics_.empty()) return;
    draft_.pieces.push_back(encode_topics(topics_, context_.version(), *services_.metrics));
    context_.memory().charge(draft_.pieces.back().size());
    draft_.topic_count += topics_.size();
    for (const Response::Topic& topic : topics_) draft_.has_failed_topic |= topic.error_code != 0;
    topics_.clear();
  }

  void send_pieces() {
    encode_pending_topics();
    const wire::Version version = context_.version();
    std::vector<Bytes>& pieces = draft_.pieces;
    size_t size = 0;
    for (const Bytes& piece : pieces) size += piece.size();
    BytesBuffer head;
    if (!wire::encode(response_, version, head).ok() || head.size() + size > limits::kMessageSizeMax) {
      return context_.close_connection("a response that is too large, or that the request's version cannot express");
    }
    const size_t topics_end = head.size() - size_after_topics(response_, version);
    pieces.push_back(Bytes::copy_of(head.view().from(topics_end)));
    head.resize(topics_end - topic_count_size(0, version));
    append_topic_count(draft_.topic_count, version, head);
    pieces.insert(pieces.begin(), head.freeze());
    context_.respond_with_body(pieces, draft_.has_failed_topic);
  }

  void add_brokers() {
    const auto brokers = arena_.array<Response::Broker>(view_.image().brokers().size());
    size_t count = 0;
    view_.for_each_listed([&](const BrokerImage& broker, const ListenerImage& endpoint) {
      if (broker.fenced && broker.id != services_.self && !context_.is_from_librdkafka()) return;
      auto& result = brokers[count++];
      result.node_id = broker.id.value();
      result.host = std::string_view(endpoint.host);
      result.port = endpoint.port;
      if (broker.rack) result.rack = std::string_view(*broker.rack);
    });
    response_.brokers = brokers.first(count);
  }

  // add_all() and add_requested() return false if topics are left for the next turn.
  bool add_all() {
    bool is_done = true;
    const std::string from = draft_.next_name;
    const auto visit = [&](const TopicImage& topic) {
      is_done = has_work_left();
      is_done ? add(topic) : void(draft_.next_name = topic.name);
      return is_done;
    };
    auth_.for_each_topic(AclOperation::describe, visit, from);
    return is_done;
  }

  bool add_requested() {
    if (!draft_.wanted) draft_.wanted.emplace(request_, context_.arena());
    const RequestedTopics& wanted = *draft_.wanted;
    const bool by_id = !wanted.ids.empty();
    for (size_t& at = draft_.next_wanted; at < (by_id ? wanted.ids.size() : wanted.names.size()); ++at) {
      if (!has_work_left()) return false;
      spend(1);
      by_id ? add(wanted.ids[at]) : add(wanted.names[at].view());
    }
    if (wanted.has_unnamed && !by_id) {
      topics_.emplace_back().name = wire::null;
      topics_.back().error_code = static_cast<int16_t>(ErrorCode::invalid_request);
    }
    return true;
  }

  // Authorized operations differ between clients, so the cache is bypassed if the request asks for them.
  void add(const TopicImage& topic) {
    spend(1);
    if (topic.partitions.size() < kCachedPartitionsMin || request_.include_topic_authorized_operations ||
        view_.is_isolated()) {
      return describe(topic, topics_.emplace_back());
    }
    encode_pending_topics();
    if (cached_ == nullptr) {
      cached_ = &cache_.view(context_.version(), context_.listener(), view_.image(), services_.control->node_liveness,
                             services_.now);
    }
    if (const Bytes* known = cached_->find(topic)) {
      draft_.pieces.push_back(*known);
      ++draft_.topic_count;
      return;
    }
    describe(topic, topics_.emplace_back());
    encode_pending_topics();
    cache_.put(*cached_, topic, draft_.pieces.back());
  }

  void add(const Uuid& id) {
    const auto [allowed, topic] = auth_.find_topic(AclOperation::describe, id);
    if (topic != nullptr) return add(*topic);
    Response::Topic& result = topics_.emplace_back();
    result.topic_id = id;
    result.name = wire::null;
    result.error_code =
        static_cast<int16_t>(allowed ? ErrorCode::unknown_topic_id : ErrorCode::topic_authorization_failed);
  }

  void add(std::string_view name) {
    const auto [allowed, topic] = auth_.find_topic(AclOperation::describe, name);
    if (topic != nullptr) return add(*topic);
    Response::Topic& result = topics_.emplace_back();
    result.name = name;
    result.is_internal = is_internal_topic(name);
    const ErrorCode error = allowed ? missing_topic_error(name) : ErrorCode::topic_authorization_failed;
    result.error_code = static_cast<int16_t>(error);
    if (error != ErrorCode::topic_authorization_failed) add_operations(name, result);
  }

  ErrorCode missing_topic_error(std::string_view name) {
    if (validate_topic_name(name)) return ErrorCode::invalid_topic_exception;
    if (draft_.created) {
      spend(draft_.created->topics.size() / 128);
      for (const Created::Topic& topic : draft_.created->topics) {
        if (topic.name != wire::String(name)) continue;
        const ErrorCode error = error_from_wire(topic.error_code);
        // The topic was created for this client or another one, but this broker's metadata image does not have it yet.
        const bool made = error == ErrorCode::none || error == ErrorCode::topic_already_exists;
        return made ? ErrorCode::leader_not_available : error;
      }
    }
    return ErrorCode::unknown_topic_or_partition;
  }

  void describe(const TopicImage& topic, Response::Topic& result) {
    result.name = std::string_view(topic.name);
    result.topic_id = topic.id;
    result.is_internal = is_internal_topic(topic.name);
    const auto partitions = arena_.array<Response::Partition>(topic.partitions.size());
    for (size_t i = 0; i < partitions.size(); ++i) {
      partitions[i].partition_index = static_cast<int32_t>(i);
      describe(topic.partitions[i], partitions[i]);
    }
    result.partitions = partitions;
    spend(partitions.size() / kDescribedPerWork);
    add_operations(topic.name, result);
  }

  void add_operations(std::string_view topic, Response::Topic& result) const {
    if (request_.include_topic_authorized_operations)
      result.topic_authorized_operations = auth_.authorized_operations(ResourceType::topic, topic);
  }

  void describe(const PartitionImage& partition, Response::Partition& result) {
    result.leader_id = view_.leader(partition).value();
    draft_.may_be_stale |= view_.may_be_stale(partition);
    result.leader_epoch = partition.leader_epoch.value();
    result.replica_nodes = to_broker_ids(partition.replicas(), arena_);
    result.isr_nodes = to_broker_ids(partition.isr(), arena_);
    result.offline_replicas = view_.offline_replicas(partition, arena_);
    ErrorCode error = ErrorCode::none;
    if (result.leader_id == kNoBroker.value()) {
      error = view_.no_leader_error(partition, context_.version() >= kListenerNotFoundMinVersion);
    }
    if (context_.version() == 0) {
      const size_t known = result.replica_nodes.size() + result.isr_nodes.size();
      result.replica_nodes = view_.reachable(partition.replicas(), arena_);
      result.isr_nodes = view_.reachable(partition.isr(), arena_);
      if (error == ErrorCode::none && result.replica_nodes.size() + result.isr_nodes.size() < known) {
        error = ErrorCode::replica_not_available;
      }
    }
    result.error_code = static_cast<int16_t>(error);
  }

  Services& services_;
  RequestContext& context_;
  const Request& request_;
  Draft& draft_;
  ClusterView view_;
  RequestAuthorizer auth_;
  MetadataCache& cache_;
  // This view of the MetadataCache is null until a large topic needs it.
  MetadataCache::View* cached_ = nullptr;
  bool must_finish_ = false;
  int64_t work_ = 0;
  wire::Arena arena_;
  // These topics are not encoded yet. In the response they follow the topics that are already encoded.
  std::vector<Response::Topic> topics_;
  Response response_;
};

// Continues a response in the next turn.
class UnfinishedMetadata final : public DelayedOperation {
 public:
  UnfinishedMetadata(Services& services, RequestContextPtr context, const Request& request, Draft draft)
      : services_(services), context_(std::move(context)), request_(request), draft_(std::move(draft)) {}

  static void respond(Services& services, RequestContextPtr context, const Request& request, Draft draft,
                      bool must_finish) {
    if (ResponseBuilder(services, *context, request, draft).step(must_finish)) return;
    services.budget.spend(kOwnWork);
    services.purgatory->park(
        std::make_unique<UnfinishedMetadata>(services, std::move(context), request, std::move(draft)),
        services.now + Duration::from_ns(1), {});
  }

  bool wake(Wake why, LogNumber) override {
    if (context_->open()) respond(services_, std::move(context_), request_, std::move(draft_), why == Wake::stopping);
    return true;
  }

 private:
  Services& services_;
  RequestContextPtr context_;
  const Request& request_;
  Draft draft_;
};

// Waits until the controller has created the missing topics, and then responds as if they had already existed. The
// class also serves requests that wait for new leaders of a dead node's partitions.
class DelayedMetadata final : public DelayedOperation {
 public:
  DelayedMetadata(Services& services, RequestContextPtr context, const Request& request, MutationCharge mutations = {})
      : services_(services), context_(std::move(context)), request_(request), mutations_(std::move(mutations)) {}

  // Responds once the partitions of a dead node have new leaders, or are overdue for them. Losing another node in the
  // meantime does not extend the wait beyond `limit`.
  static void respond_with_new_leaders(Services& services, RequestContextPtr context, const Request& request,
                                       Instant limit = Instant::never()) {
    const Instant due = std::min(services.control->node_liveness.new_leaders_due(*services.image), limit);
    if (due <= services.now) return UnfinishedMetadata::respond(services, std::move(context), request, {}, false);
    auto delayed = std::make_unique<DelayedMetadata>(services, std::move(context), request);
    delayed->due_ = due;
    services.purgatory->park(std::move(delayed), due, {&kMetadataChangeKey, 1});
  }

  bool wake(Wake why, LogNumber) override {
    if (why == Wake::advanced) {
      respond_with_new_leaders(services_, std::move(context_), request_, due_);
    } else {
      UnfinishedMetadata::respond(services_, std::move(context_), request_, {}, why == Wake::stopping);
    }
    return true;
  }

  bool on_response(const ControllerResponse& reply) override {
    Created created;
    const bool readable =
        reply.error == ErrorCode::none && wire::decode(reply.body, kCreateVersion, context_->arena(), created).ok();
    mutations_.settle(reply, context_.get());
    Draft draft{.created_body = reply.body, .created = readable ? std::optional(created) : std::nullopt};
    UnfinishedMetadata::respond(services_, std::move(context_), request_, std::move(draft), false);
    return true;
  }

 private:
  Services& services_;
  RequestContextPtr context_;
  const Request& request_;
  MutationCharge mutations_;
  Instant due_;
};

// Builds the CreateTopics request for the missing topics that may be created. Returns nullopt if there are none.
std::optional<Bytes> make_auto_create_request(const Services& services, RequestContext& context,
                                              const Request& request) {
  wire::Arena& arena = context.arena();
  const RequestedTopics wanted(request, arena);
  if (!wanted.ids.empty()) return std::nullopt;
  // For a setting that this broker leaves at its default, -1 lets the controller's value apply.
  const auto own_value = [&](const settings::IntegerSetting& setting) {
    return services.settings->source(setting.name) == ConfigSource::default_config ? -1
                                                                                   : services.settings->get(setting);
  };
  const auto topics = arena.array<wire::CreateTopicsRequest::Topic>(wanted.names.size());
  size_t count = 0;
  for (const wire::String name : wanted.names) {
    const TopicLookup found =
        RequestAuthorizer(services, context).quiet().find_topic(AclOperation::describe, name.view());
    if (!found.allowed || found.image != nullptr) continue;
    // Internal topics are created when a coordinator is needed, with the settings that it needs (internal_topics.h).
    if (validate_topic_name(name) || is_internal_topic(name)) continue;
    // The remaining topics are created when the client asks for them again.
    if (count == limits::kAutoCreatedTopicsMax) break;
    auto& topic = topics[count++];
    topic.name = name;
    topic.num_partitions = static_cast<int32_t>(own_value(settings::kNumPartitions));
    topic.replication_factor = static_cast<int16_t>(own_value(settings::kDefaultReplicationFactor));
  }
  if (count == 0) return std::nullopt;
  wire::CreateTopicsRequest creation;
  creation.topics = topics.first(count);
  creation.timeout_ms = static_cast<int32_t>(kCreationWait.ms());
  BytesBuffer body;
  const auto encoded = wire::encode(creation, kCreateVersion, body);
  OTTLA_ASSERT(encoded.ok(), "names of topics fit their fields");
  return body.freeze();
}

// Versions 10 and 11 have topic ids in their format, but may not use them.
void refuse(RequestContext& context, const Request& request) {
  const auto topics = context.arena().array<Response::Topic>(request.topics->size());
  for (size_t i = 0; i < topics.size(); ++i) {
    topics[i].name = (*request.topics)[i].name.or_empty();
    topics[i].topic_id = (*request.topics)[i].topic_id;
    topics[i].error_code = static_cast<int16_t>(ErrorCode::invalid_request);
  }
  Response response;
  response.topics = topics;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::MetadataRequest& request) {
  const bool all = wants_all_topics(request, context->version());
  if (!all && context->version() < kTopicIdsMinVersion) {
    for (const Request::Topic& topic : *request.topics) {
      if (topic.name.is_null() || !topic.topic_id.is_zero()) return refuse(*context, request);
    }
  }
  if (!all && request.allow_auto_topic_creation && services.settings->get(settings::kAutoCreateTopicsEnable)) {
    std::optional<Bytes> body = make_auto_create_request(services, *context, request);
    if (body && services.security->audit.is_within_rate(context->principal(), context->client_host())) {
      ForwardedRequest creation;
      creation.api_key = wire::CreateTopicsRequest::kApi.key;
      creation.api_version = kCreateVersion;
      creation.body = std::move(*body);
      creation.principal = context->principal();
      creation.client_id = context->client_id();
      creation.client_host = context->client_host();
      creation.timeout_ms = kCreationWait.ms();
      MutationCharge mutations(services, *context, creation);
      if (mutations.is_refused()) return UnfinishedMetadata::respond(services, std::move(context), request, {}, false);
      const RequestContext& cause = *context;
      send_audited_creation(
          services, cause, std::move(creation),
          std::make_unique<DelayedMetadata>(services, std::move(context), request, std::move(mutations)),
          services.now + kCreationWait);
      return;
    }
  }
  DelayedMetadata::respond_with_new_leaders(services, std::move(context), request);
}

}  // namespace ottla::api::metadata
