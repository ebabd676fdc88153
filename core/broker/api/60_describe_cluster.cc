// DescribeCluster, versions 0 to 2.
//
// At a client's listener it lists the brokers that can be reached by a listener of that name, and fenced ones if asked
// for. At a controller's listener it lists the nodes that have one, too, and which of them is the controller. A request
// at the wrong one is refused. Without an authorizer every operation is authorized.
#include "core/wire/messages/60_describe_cluster.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/internal_topics.h"
#include "core/broker/registry/registry_times.h"
#include "core/model/topic_name.h"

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

// Names the correct address, if this node has it.
void refuse_mismatch(const Services& services, RequestContext& context, int8_t wanted) {
  std::string why = wanted == kControllers ? "This port is for clients, not for controllers."
                                           : "This port is the controller's, not one for clients.";
  const auto correct = std::find_if(services.listeners->begin(), services.listeners->end(), [&](const auto& listener) {
    return listener.is_controller_listener == (wanted == kControllers);
  });
  if (correct != services.listeners->end()) {
    why += " Ask at " + correct->advertised_host + ":" + std::to_string(correct->advertised_port) + ".";
  }
  refuse(context, ErrorCode::mismatched_endpoint_type, why);
}

void describe(Services& services, RequestContextPtr context, const wire::DescribeClusterRequest& request,
              bool last_attempt) {
  if (request.endpoint_type != kBrokers && request.endpoint_type != kControllers) {
    return refuse(*context, ErrorCode::unsupported_endpoint_type,
                  "Endpoint types are 1 (brokers) and 2 (controllers).");
  }
  const BrokerListener& listener = services.listener_of(*context);
  if (listener.is_controller_listener != (request.endpoint_type == kControllers)) {
    return refuse_mismatch(services, *context, request.endpoint_type);
  }

  const bool has_schemas = find_internal_topic(services, kSchemasTopic) != nullptr;
  if (request.ottla_confirm_no_schemas && !has_schemas && !last_attempt && !listener.is_controller_listener) {
    // This node's image may lag behind the first registration. The request changes nothing, and its response waits for
    // the controller's image. Without a controller this image has to do, because topics must stay writable.
    services.parking->send_to_controller(
        {make_internal_topic_request(services, "schema-registry", kSchemasTopic, true)},
        std::make_unique<DelayedTopicCreation<wire::DescribeClusterRequest>>(services, std::move(context), request,
                                                                             describe),
        services.now + kRegistryStaleAfter);
    return;
  }

  const ClusterView view = ClusterView::of(services, *context);
  const auto& all = view.image().brokers();
  const auto nodes = context->arena().array<wire::DescribeClusterResponse::Broker>(all.size());
  size_t count = 0;
  for (const auto& [id, broker] : all) {
    const ListenerImage* endpoint = broker->listener(listener.name);
    const bool is_wanted = !broker->fenced || request.include_fenced_brokers || listener.is_controller_listener;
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
  if (request.ottla_include_schema_registry_url && services.registry_url && !listener.is_controller_listener)
    registry_url = services.registry_url(context->listener(), std::string(context->client_host()));
  response.ottla_schema_registry_url = std::string_view(registry_url);
  response.ottla_has_schemas = has_schemas;
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeClusterRequest& request) {
  describe(services, std::move(context), request, false);
}

}  // namespace ottla::api::describe_cluster
