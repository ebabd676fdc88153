// The responses of APIs that this broker does not support yet.
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/broker/tests/broker_testing.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/17_sasl_handshake.h"
#include "core/protocol/wire/messages/29_describe_acls.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/messages/31_delete_acls.h"
#include "core/protocol/wire/messages/36_sasl_authenticate.h"
#include "core/protocol/wire/messages/38_create_delegation_token.h"
#include "core/protocol/wire/messages/71_get_telemetry_subscriptions.h"
#include "core/protocol/wire/messages/72_push_telemetry.h"

namespace ottla::unsupported_test {
namespace {

constexpr int16_t number(ErrorCode error) { return static_cast<int16_t>(error); }

TEST(Unsupported, sasl_is_refused_on_a_listener_without_it) {
  Handlers broker;
  wire::SaslHandshakeRequest handshake;
  handshake.mechanism = "PLAIN";
  broker.send(handshake, 1);
  EXPECT_EQ(broker.response<wire::SaslHandshakeResponse>().error_code, number(ErrorCode::illegal_sasl_state));
  broker.send(wire::SaslAuthenticateRequest(), 2);
  EXPECT_EQ(broker.response<wire::SaslAuthenticateResponse>().error_code, number(ErrorCode::illegal_sasl_state));
}

TEST(Unsupported, acls_need_an_authorizer) {
  Handlers broker;
  broker.send(wire::DescribeAclsRequest(), 3);
  EXPECT_EQ(broker.response<wire::DescribeAclsResponse>().error_code, number(ErrorCode::security_disabled));
  wire::CreateAclsRequest creation;
  const wire::CreateAclsRequest::Creation creations[2];
  creation.creations = creations;
  broker.send(creation, 3);
  const auto created = broker.response<wire::CreateAclsResponse>();
  ASSERT_EQ(created.results.size(), 2U);
  EXPECT_EQ(created.results[1].error_code, number(ErrorCode::security_disabled));
  wire::DeleteAclsRequest deletion;
  const wire::DeleteAclsRequest::Filter filters[3];
  deletion.filters = filters;
  broker.send(deletion, 3);
  EXPECT_EQ(broker.response<wire::DeleteAclsResponse>().filter_results.size(), 3U);
}

TEST(Unsupported, telemetry_is_refused) {
  Handlers broker;
  broker.send(wire::GetTelemetrySubscriptionsRequest(), 0);
  EXPECT_EQ(broker.response<wire::GetTelemetrySubscriptionsResponse>().error_code,
            number(ErrorCode::unsupported_version));
  broker.send(wire::PushTelemetryRequest(), 0);
  EXPECT_EQ(broker.response<wire::PushTelemetryResponse>().error_code, number(ErrorCode::unsupported_version));
}

TEST(Unsupported, share_groups_have_no_coordinator) {
  Handlers broker;
  const wire::String keys[] = {"g", "h"};
  wire::FindCoordinatorRequest request;
  request.coordinator_keys = keys;
  const auto error_of = [&](int8_t type, wire::Version version) {
    request.key_type = type;
    broker.send(request, version);
    const auto response = broker.response<wire::FindCoordinatorResponse>();
    EXPECT_EQ(response.coordinators.size(), 2U);
    EXPECT_EQ(response.coordinators[1].key.view(), "h");
    return static_cast<ErrorCode>(response.coordinators[1].error_code);
  };
  EXPECT_EQ(error_of(2, 6), ErrorCode::coordinator_not_available);
  EXPECT_EQ(error_of(2, 5), ErrorCode::invalid_request);  // this version does not know share groups
  EXPECT_EQ(error_of(3, 6), ErrorCode::invalid_request);
  EXPECT_EQ(error_of(-1, 6), ErrorCode::invalid_request);
}

TEST(Unsupported, delegation_tokens_are_disabled) {
  BrokerHost host;
  const auto error_for = [&](const Principal& principal) {
    const ConnectionId client = host.connect(ListenerId(0), principal);
    return host.call<wire::CreateDelegationTokenResponse>(client, wire::CreateDelegationTokenRequest(), 3).error_code;
  };
  EXPECT_EQ(error_for(Principal::anonymous()), number(ErrorCode::delegation_token_request_not_allowed));
  EXPECT_EQ(error_for({"User", "ann"}), number(ErrorCode::delegation_token_auth_disabled));
}

}  // namespace
}  // namespace ottla::unsupported_test
