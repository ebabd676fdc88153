// ApiVersions, versions 0 to 5: exactly the APIs and versions that this broker serves. At a controller's listener, only
// those that Kafka's controllers have.
//
// An unknown version is answered in version 0 with UNSUPPORTED_VERSION and the versions of this API, so the client can
// retry. From version 3 on the client names its software; a malformed name is INVALID_REQUEST. From version 5 on it may
// say which cluster and node it wants to reach. If that is not this one, it gets REBOOTSTRAP_REQUIRED and begins again
// from its bootstrap servers. As in Kafka, a cluster without a node is never this one, and a node without a cluster is
// ignored. After SaslHandshake, and until the authentication is complete, the request is ILLEGAL_SASL_STATE.
//
// Features: those that the binary supports, those that the cluster has finalized, and their epoch, which is the end of
// the metadata that the broker has read. Migration from ZooKeeper is not supported.
#include <algorithm>
#include <iterator>

#include "core/broker/api/handlers.h"
#include "core/broker/api/served.h"
#include "core/broker/connection/sasl_authenticator.h"
#include "core/broker/services.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/71_get_telemetry_subscriptions.h"
#include "core/protocol/wire/messages/72_push_telemetry.h"

namespace ottla::api::api_versions {
namespace {

using Response = wire::ApiVersionsResponse;

bool is_letter_or_digit(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'); }

// Letters, digits, '-' and '.', with a letter or a digit at both ends.
bool is_software_name(std::string_view name) {
  return !name.empty() && is_letter_or_digit(name.front()) && is_letter_or_digit(name.back()) &&
         std::all_of(name.begin(), name.end(), [](char c) { return is_letter_or_digit(c) || c == '-' || c == '.'; });
}

// Its bindings mostly give names of their own, such as confluent-kafka-python or node-rdkafka.
bool names_librdkafka(const wire::ApiVersionsRequest& request) {
  const std::string_view name = request.client_software_name.view();
  return name.starts_with("confluent-kafka") || name.find("rdkafka") != std::string_view::npos ||
         request.client_software_version.view().find("rdkafka") != std::string_view::npos;
}

Response::ApiVersion version_range(const wire::ApiInfo& api) {
  return {api.key, api.advertised().first, api.advertised().last};
}

// Only brokers that want to receive telemetry list its APIs. This one does not, and refuses clients that call them
// anyway. Ottla's own APIs mean nothing to other clients.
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
    if (feature.first == 0 && context->version() < 4) continue;  // older clients take 0 for an error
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
