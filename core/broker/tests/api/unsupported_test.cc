// The answers of APIs that this broker does not support yet.
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/wire/messages/10_find_coordinator.h"
#include "core/wire/messages/16_list_groups.h"
#include "core/wire/messages/17_sasl_handshake.h"
#include "core/wire/messages/29_describe_acls.h"
#include "core/wire/messages/30_create_acls.h"
#include "core/wire/messages/31_delete_acls.h"
#include "core/wire/messages/36_sasl_authenticate.h"
#include "core/wire/messages/48_describe_client_quotas.h"
#include "core/wire/messages/71_get_telemetry_subscriptions.h"
#include "core/wire/messages/72_push_telemetry.h"

namespace ottla::unsupported_test {
namespace {

constexpr int16_t number(ErrorCode error) { return static_cast<int16_t>(error); }

TEST(Declined, sasl_is_refused_on_a_listener_without_it) {
  Handlers broker;
  wire::SaslHandshakeRequest handshake;
  handshake.mechanism = "PLAIN";
  broker.ask(handshake, 1);
  EXPECT_EQ(broker.answer<wire::SaslHandshakeResponse>().error_code, number(ErrorCode::illegal_sasl_state));
  broker.ask(wire::SaslAuthenticateRequest(), 2);
  EXPECT_EQ(broker.answer<wire::SaslAuthenticateResponse>().error_code, number(ErrorCode::illegal_sasl_state));
}

TEST(Declined, acls_need_an_authorizer) {
  Handlers broker;
  broker.ask(wire::DescribeAclsRequest(), 3);
  EXPECT_EQ(broker.answer<wire::DescribeAclsResponse>().error_code, number(ErrorCode::security_disabled));
  wire::CreateAclsRequest creation;
  const wire::CreateAclsRequest::Creation creations[2];
  creation.creations = creations;
  broker.ask(creation, 3);
  const auto created = broker.answer<wire::CreateAclsResponse>();
  ASSERT_EQ(created.results.size(), 2U);
  EXPECT_EQ(created.results[1].error_code, number(ErrorCode::security_disabled));
  wire::DeleteAclsRequest deletion;
  const wire::DeleteAclsRequest::Filter filters[3];
  deletion.filters = filters;
  broker.ask(deletion, 3);
  EXPECT_EQ(broker.answer<wire::DeleteAclsResponse>().filter_results.size(), 3U);
}

TEST(Declined, telemetry_is_refused) {
  Handlers broker;
  broker.ask(wire::GetTelemetrySubscriptionsRequest(), 0);
  EXPECT_EQ(broker.answer<wire::GetTelemetrySubscriptionsResponse>().error_code,
            number(ErrorCode::unsupported_version));
  broker.ask(wire::PushTelemetryRequest(), 0);
  EXPECT_EQ(broker.answer<wire::PushTelemetryResponse>().error_code, number(ErrorCode::unsupported_version));
}

TEST(Declined, share_groups_have_no_coordinator) {
  Handlers broker;
  const wire::String keys[] = {"g", "h"};
  wire::FindCoordinatorRequest asked;
  asked.coordinator_keys = keys;
  const auto error_of = [&](int8_t type, wire::Version version) {
    asked.key_type = type;
    broker.ask(asked, version);
    const auto told = broker.answer<wire::FindCoordinatorResponse>();
    EXPECT_EQ(told.coordinators.size(), 2U);
    EXPECT_EQ(told.coordinators[1].key.view(), "h");
    return static_cast<ErrorCode>(told.coordinators[1].error_code);
  };
  EXPECT_EQ(error_of(2, 6), ErrorCode::coordinator_not_available);
  EXPECT_EQ(error_of(2, 5), ErrorCode::invalid_request);  // this version does not know share groups
  EXPECT_EQ(error_of(3, 6), ErrorCode::invalid_request);
  EXPECT_EQ(error_of(-1, 6), ErrorCode::invalid_request);
}

TEST(Declined, there_are_no_quotas_and_invalid_filters_are_refused) {
  Handlers broker;
  using Asked = wire::DescribeClientQuotasRequest;
  const auto error_of = [&](std::vector<Asked::Component> components) {
    Asked asked;
    asked.components = components;
    broker.ask(asked, 1);
    const auto told = broker.answer<wire::DescribeClientQuotasResponse>();
    EXPECT_EQ(told.entries.is_null(), told.error_code != 0);
    return static_cast<ErrorCode>(told.error_code);
  };
  EXPECT_EQ(error_of({}), ErrorCode::none);
  EXPECT_EQ(error_of({{"user", 0, "u"}, {"client-id", 2, wire::null}}), ErrorCode::none);
  EXPECT_EQ(error_of({{"ip", 1, wire::null}}), ErrorCode::none);
  EXPECT_EQ(error_of({{"", 0, "u"}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"group", 0, "u"}}), ErrorCode::unsupported_version);
  EXPECT_EQ(error_of({{"user", 0, "u"}, {"user", 1, wire::null}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"user", 0, wire::null}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"user", 1, "u"}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"user", 3, wire::null}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"ip", 0, "i"}, {"user", 0, "u"}}), ErrorCode::invalid_request);
}

}  // namespace
}  // namespace ottla::unsupported_test
