// DescribeCluster, versions 0 to 2.
//
// On a client listener the response lists the brokers that have a listener of the same name, including fenced ones on
// request. On a controller listener it lists the nodes that have that listener, and says which of them is the
// controller. A request whose endpoint type does not match the listener is refused. Without an authorizer every
// operation is authorized.
//
// Ottla's own tagged fields tell a client about the schema registry and the broker's recent activity.
#include "core/protocol/wire/messages/60_describe_cluster.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/internal_topics.h"
#include "core/broker/health/health_module.h"
#include "core/broker/registry/registry_times.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::api::describe_cluster {
namespace {

constexpr int8_t kBrokers = 1;
constexpr int8_t kControllers = 2;

void refuse(RequestContext& context, ErrorCode error, std::string_view why) {
  wire::DescribeClusterResponse response;
  response.error_code = static_cast<int16_t>(error);
  response.error_message = why;
  context.respond(response);
}

// Refuses a request that came to the wrong kind of listener. The message names the right address, if this node has one.
void refuse_mismatch(const Services& services, RequestContext& context, int8_t wanted) {
  std::string why = wanted == kControllers ? "This port is for clients, not for controllers."
                                           : "This port is for controllers, not for clients.";
  const auto correct = std::find_if(services.listeners->begin(), services.listeners->end(), [&](const auto& listener) {
    return listener.is_controller_listener == (wanted == kControllers);
  });
  if (correct != services.listeners->end()) {
    why += " Use " + correct->advertised_host + ":" + std::to_string(correct->advertised_port) + ".";
  }
  refuse(context, ErrorCode::mismatched_endpoint_type, why);
}

void add_activity(const Services& services, RequestContext& context, wire::DescribeClusterResponse& response) {
  using Response = wire::DescribeClusterResponse;
  const auto samples = context.arena().array<Response::Sample>(services.health->activity.samples().size() + 1);
  size_t count = 0;
  const auto add_sample = [&](const Activity::Sample& sample) {
    samples[count++] = {sample.at.ms(), static_cast<int64_t>(sample.bytes_in), static_cast<int64_t>(sample.bytes_out),
                        static_cast<int64_t>(sample.records_in)};
  };
  std::ranges::for_each(services.health->activity.samples(), add_sample);
  add_sample(Activity::sample_of(*services.metrics, services.wall));
  response.ottla_samples = samples;

  const RequestAuthorizer authorizer(services, context);
  const auto events = context.arena().array<Response::Event>(services.health->activity.events().size());
  count = 0;
  for (const Activity::Event& recorded : services.health->activity.events()) {
    Response::Event& event = events[count++];
    event.timestamp = recorded.at.ms();
    event.kind = Activity::name_of(recorded.kind);
    event.node_id = recorded.node.value();
    event.partition_count = recorded.partition_count;
    if (recorded.partition_count == 0 ||
        !authorizer.is_describe_authorized(ResourceType::topic, recorded.example.topic))
      continue;
    event.topic = context.arena().copy(recorded.example.topic);
    event.partition = recorded.example.partition.value();
  }
  response.ottla_events = events;
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeClusterRequest& request) {
  if (request.endpoint_type != kBrokers && request.endpoint_type != kControllers) {
    return refuse(*context, ErrorCode::unsupported_endpoint_type,
                  "Endpoint types are 1 (brokers) and 2 (controllers).");
  }
  const BrokerListener& listener = services.listener_of(*context);
  if (listener.is_controller_listener != (request.endpoint_type == kControllers)) {
    return refuse_mismatch(services, *context, request.endpoint_type);
  }
  if (request.ottla_include_activity && !RequestAuthorizer(services, *context).is_cluster_describe_authorized()) {
    return refuse(*context, ErrorCode::cluster_authorization_failed, "The activity needs DESCRIBE on the cluster.");
  }

  const bool has_schemas = find_internal_topic(services, kSchemasTopic) != nullptr;
  if (request.ottla_confirm_no_schemas && !has_schemas && context->may_retry() && !listener.is_controller_listener) {
    // The client wants to be sure that __schemas does not exist, but this node's metadata image may lag. A
    // validate-only CreateTopics request changes nothing, and makes the response wait until the image has caught up
    // with the controller. If no controller responds, the local image is used, because topics must stay writable.
    context->set_may_retry(false);
    services.purgatory->send_to_controller(
        {make_internal_topic_request(services, "schema-registry", kSchemasTopic, true)},
        std::make_unique<DelayedTopicCreation<wire::DescribeClusterRequest>>(services, std::move(context), request,
                                                                             &handle),
        services.now + kRegistryStaleAfter);
    return;
  }

  const ClusterView view = ClusterView::of(services, *context);
  const auto& all = view.image().brokers();
  const auto nodes = context->arena().array<wire::DescribeClusterResponse::Broker>(all.size());
  size_t count = 0;
  for (const auto& [id, broker] : all) {
    const ListenerImage* endpoint = broker->listener(listener.name);
    // A dedicated controller stays fenced, and has no directories for partitions.
    const bool is_wanted = !broker->fenced || listener.is_controller_listener ||
                           (request.include_fenced_brokers && !broker->directories.empty());
    if (endpoint == nullptr || !is_wanted) continue;
    auto& result = nodes[count++];
    result.broker_id = id.value();
    result.host = std::string_view(endpoint->host);
    result.port = endpoint->port;
    if (broker->rack) result.rack = std::string_view(*broker->rack);
    result.ottla_machine = std::string_view(broker->machine);
    result.is_fenced = broker->fenced && !listener.is_controller_listener;
  }

  wire::DescribeClusterResponse response;
  response.endpoint_type = request.endpoint_type;
  response.cluster_id = std::string_view(services.cluster_id);
  response.controller_id =
      (listener.is_controller_listener ? services.quorum_leader : view.controller(services.self)).value();
  response.brokers = nodes.first(count);
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = cluster_operations(RequestAuthorizer(services, *context));
  std::string registry_url;
  if (request.ottla_include_schema_registry_url && services.options.registry_url && !listener.is_controller_listener)
    registry_url = services.options.registry_url(context->listener(), std::string(context->client_host()));
  response.ottla_schema_registry_url = std::string_view(registry_url);
  response.ottla_has_schemas = has_schemas;
  if (request.ottla_include_activity) add_activity(services, *context, response);
  if (request.ottla_include_metadata_end) response.ottla_metadata_end = view.image().end().value();
  context->respond(response);
}

}  // namespace ottla::api::describe_cluster
