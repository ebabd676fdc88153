// ListConfigResources, versions 0 to 1: the names of the resources that have settings.
//
// Version 0 lists only client metrics subscriptions. In version 1 an empty list of types means all types. The response
// lists every topic, and every unfenced broker with its logger. It lists groups and subscriptions only if they have
// settings. An unknown type gets UNSUPPORTED_VERSION.
#include <string>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/protocol/wire/messages/74_list_config_resources.h"

namespace ottla::api::list_config_resources {
namespace {

using Response = wire::ListConfigResourcesResponse;

enum : int8_t { kTopic = 2, kBroker = 4, kBrokerLogger = 8, kClientMetrics = 16, kGroup = 32 };
constexpr int8_t kTypes[] = {kTopic, kBroker, kBrokerLogger, kClientMetrics, kGroup};

void add(const RequestAuthorizer& auth, const MetadataImage& image, int8_t type, wire::Arena& arena,
         std::vector<Response::ConfigResource>& into) {
  switch (type) {
    case kTopic:
      auth.for_each_topic(Permission::on_cluster(AclOperation::describe_configs), [&](const TopicImage& topic) {
        into.push_back({std::string_view(topic.name), type});
        return true;
      });
      return;
    case kBroker:
    case kBrokerLogger:
      for (const auto& [id, broker] : image.brokers()) {
        if (!broker->fenced) into.push_back({arena.copy(std::to_string(id.value())), type});
      }
      return;
    case kClientMetrics:
    case kGroup:
      for (const ConfigResource& resource : image.config_resources(static_cast<ConfigResource::Type>(type))) {
        into.push_back({arena.copy(resource.name), type});
      }
      return;
    default: return;
  }
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListConfigResourcesRequest& request) {
  // Each resource type has one bit in these masks.
  uint64_t wanted = 0;
  uint64_t known = 0;
  for (const int8_t type : kTypes) known |= uint64_t{1} << type;
  const RequestAuthorizer auth(services, *context);
  if (!auth.cluster(AclOperation::describe_configs))
    return context->respond_with_error<Response>(ErrorCode::cluster_authorization_failed);
  for (const int8_t type : request.resource_types) {
    if (type < 0 || type > kGroup || (known >> type & 1) == 0)
      return context->respond_with_error<Response>(ErrorCode::unsupported_version);
    wanted |= uint64_t{1} << type;
  }
  if (context->version() == 0) {
    wanted = uint64_t{1} << kClientMetrics;
  } else if (wanted == 0) {
    wanted = known;
  }
  std::vector<Response::ConfigResource> resources;
  for (const int8_t type : kTypes) {
    if ((wanted >> type & 1) != 0) add(auth, *services.image, type, context->arena(), resources);
  }
  Response response;
  response.config_resources = resources;
  context->respond(response);
}

}  // namespace ottla::api::list_config_resources
