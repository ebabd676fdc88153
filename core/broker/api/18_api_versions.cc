// ApiVersions, versions 0 to 5: exactly the APIs and versions that this broker serves. At a controller's listener, only
// those that Kafka's controllers have.
//
// A request in an unknown version is answered in version 0 with UNSUPPORTED_VERSION and the versions of this API, so
// that the client can retry. From version 3 on the client names its software, and a malformed name gets
// INVALID_REQUEST. From version 5 on the client may say which cluster and node it wants to reach. If it has reached
// another one, it gets REBOOTSTRAP_REQUIRED and starts over from its bootstrap servers. As in Kafka, a cluster id
// without a node id never matches, and a node id without a cluster id is ignored. Between SaslHandshake and the end of
// the authentication, the request gets ILLEGAL_SASL_STATE.
//
// The response lists the features that the binary supports and those that the cluster has finalized. Their epoch is the
// last metadata offset that the broker has read. Migration from ZooKeeper is not supported.
#include <algorithm>
#include <iterator>

#include "core/broker/api/handlers.h"
#include "core/broker/api/served.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/sasl_authenticator.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/71_get_telemetry_subscriptions.h"
#include "core/protocol/wire/messages/72_push_telemetry.h"

namespace ottla::api::api_versions {
namespace {

using Response = wire::ApiVersionsResponse;

bool is_letter_or_digit(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'); }

// A software name consists of letters, digits, '-' and '.', and has a letter or a digit at both ends.
bool is_software_name(std::string_view name) {
  return !name.empty() && is_letter_or_digit(name.front()) && is_letter_or_digit(name.back()) &&
         std::all_of(name.begin(), name.end(), [](char c) { return is_letter_or_digit(c) || c == '-' || c == '.'; });
}

// Most bindings of librdkafka report names of their own, such as confluent-kafka-python or node-rdkafka.
bool names_librdkafka(const wire::ApiVersionsRequest& request) {
  const std::string_view name = request.client_software_name.view();
  return name.starts_with("confluent-kafka") || name.find("rdkafka") != std::string_view::npos ||
         request.client_software_version.view().find("rdkafka") != std::string_view::npos;
}

Response::ApiVersion version_range(const wire::ApiInfo& api) {
  return {api.key, api.advertised().first, api.advertised().last};
}

// Only brokers that want to receive client telemetry advertise the telemetry APIs. Ottla does not, and refuses clients
// that call them anyway. Ottla's own APIs are advertised only to Ottla's clients.
bool is_unadvertised(int16_t key, const wire::ApiVersionsRequest& request) {
  if (key >= wire::kFirstOttlaApi) return request.client_software_name.view() != "ottla";
  return key == wire::GetTelemetrySubscriptionsRequest::kApi.key || key == wire::PushTelemetryRequest::kApi.key;
}

ErrorCode check(const Services& services, wire::Version version, const wire::ApiVersionsRequest& request) {
  if (version >= 3 &&
      !(is_software_name(request.client_software_name) && is_software_name(request.client_software_version))) {
    return ErrorCode::invalid_request;
  }
  if (request.cluster_id.is_null()) return ErrorCode::none;
  const bool here = request.cluster_id->view() == services.cluster_id && request.node_id == services.self.value();
  return here ? ErrorCode::none : ErrorCode::rebootstrap_required;
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ApiVersionsRequest& request) {
  if (const SaslAuthenticator* sasl = context->authenticator(); sasl != nullptr && sasl->has_begun()) {
    context->close_after_response();
    return context->respond_with_error<Response>(ErrorCode::illegal_sasl_state);
  }
  const ErrorCode refusal = check(services, context->version(), request);
  if (refusal != ErrorCode::none) return context->respond_with_error<Response>(refusal);

  context->set_from_librdkafka(names_librdkafka(request));
  wire::Arena& arena = context->arena();
  const auto served = supported_apis();
  const auto apis = arena.array<Response::ApiVersion>(served.size());
  size_t count = 0;
  const bool at_controller = services.listener_of(*context).is_controller_listener;
  for (const SupportedApi& row : served) {
    if (!is_unadvertised(row.key, request) && (!at_controller || is_controller_api(row.key)))
      apis[count++] = version_range(row.api());
  }
  Response response;
  response.api_keys = apis.first(count);

  const auto supported = arena.array<Response::SupportedFeature>(supported_features().size());
  count = 0;
  for (const SupportedFeature& feature : supported_features()) {
    // Older clients treat a minimum feature level of 0 as an error.
    if (feature.first == 0 && context->version() < 4) continue;
    supported[count++] = {feature.name, feature.first, feature.last};
  }
  response.supported_features = supported.first(count);

  const auto& levels = services.image->features();
  const auto finalized = arena.array<Response::FinalizedFeature>(levels.size());
  std::transform(levels.begin(), levels.end(), finalized.begin(), [](const auto& feature) {
    return Response::FinalizedFeature{std::string_view(feature.first), feature.second, feature.second};
  });
  response.finalized_features = finalized;
  response.finalized_features_epoch = services.image->end().value() - 1;
  context->respond(response);
}

void handle_unknown_version(Services&, RequestContextPtr context) {
  const Response::ApiVersion own[] = {version_range(*wire::find_api(context->header().api_key))};
  context->set_response_version(0);
  Response response;
  response.error_code = static_cast<int16_t>(ErrorCode::unsupported_version);
  response.api_keys = own;
  context->respond(response);
}

}  // namespace ottla::api::api_versions
