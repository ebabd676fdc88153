// Clients that authenticate, and what is refused before that.
#include "core/broker/connection/sasl_authenticator.h"

#include <gtest/gtest.h>

#include "core/access/jaas.h"
#include "core/access/plain.h"
#include "core/access/scram.h"
#include "core/access/tests/sasl_testing.h"
#include "core/broker/tests/broker_testing.h"
#include "core/foundation/model/limits/connections.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/17_sasl_handshake.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/36_sasl_authenticate.h"
#include "core/protocol/wire/messages/50_describe_user_scram_credentials.h"
#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"

namespace ottla::sasl_authenticator_test {
namespace {

constexpr int16_t number(ErrorCode error) { return static_cast<int16_t>(error); }

class SaslAuthenticatorTest : public testing::Test {
 protected:
  using Alter = wire::AlterUserScramCredentialsRequest;
  static constexpr std::string_view kSalt = "salt";

  SaslAuthenticatorTest() { EXPECT_EQ(set_password("alice", "pencil"), ErrorCode::none); }

  ErrorCode set_password(std::string_view user, std::string_view password, int32_t iterations = kScramIterationsMin) {
    const Digest salted = pbkdf2(Sha2::sha512, BytesView::of(password), BytesView::of(kSalt), iterations);
    return set_salted_password(user, salted.view(), iterations);
  }
  ErrorCode set_salted_password(std::string_view user, BytesView salted, int32_t iterations = kScramIterationsMin) {
    Alter::Upsertion upsertion;
    upsertion.name = user;
    upsertion.mechanism = static_cast<int8_t>(ScramMechanism::sha512);
    upsertion.iterations = iterations;
    upsertion.salt = wire::Bytes(BytesView::of(kSalt));
    upsertion.salted_password = wire::Bytes(salted);
    Alter request;
    request.upsertions = std::span(&upsertion, 1);
    return change(request);
  }
  ErrorCode remove(std::string_view user) {
    Alter::Deletion deletion;
    deletion.name = user;
    deletion.mechanism = static_cast<int8_t>(ScramMechanism::sha512);
    Alter request;
    request.deletions = std::span(&deletion, 1);
    return change(request);
  }
  ErrorCode change(const Alter& request) {
    const auto& response = host.call<wire::AlterUserScramCredentialsResponse>(admin, request, 0);
    EXPECT_EQ(response.results.size(), 1U);
    return static_cast<ErrorCode>(response.results[0].error_code);
  }

  ConnectionId connect() { return host.connect(BrokerHost::kSaslListener); }
  ErrorCode handshake(ConnectionId client, std::string_view mechanism = "SCRAM-SHA-512", wire::Version version = 1) {
    wire::SaslHandshakeRequest request;
    request.mechanism = mechanism;
    return static_cast<ErrorCode>(host.call<wire::SaslHandshakeResponse>(client, request, version).error_code);
  }
  const wire::SaslAuthenticateResponse& send_token(ConnectionId client, const std::string& message) {
    wire::SaslAuthenticateRequest request;
    request.auth_bytes = wire::Bytes(BytesView::of(message));
    return host.call<wire::SaslAuthenticateResponse>(client, request, 2);
  }
  // How the broker answers the client's last message.
  ErrorCode authenticate(ConnectionId client, const std::string& user, const std::string& password) {
    sim::SeededEntropy entropy(7);
    ScramClient scram(ScramMechanism::sha512, user, password, entropy);
    EXPECT_EQ(handshake(client), ErrorCode::none);
    const SaslStep proof = scram.evaluate(send_token(client, scram.begin()).auth_bytes.view().text());
    EXPECT_EQ(proof.outcome, SaslStep::Outcome::in_progress) << proof.why;
    const auto& last = send_token(client, proof.response);
    if (last.error_code == 0) {
      EXPECT_EQ(scram.evaluate(last.auth_bytes.view().text()).outcome, SaslStep::Outcome::done);
    }
    return static_cast<ErrorCode>(last.error_code);
  }

  // Sends a password, and does not wait for the response.
  ConnectionId offer_password(std::string_view user, std::string_view password) {
    const ConnectionId client = connect();
    EXPECT_EQ(handshake(client, "PLAIN"), ErrorCode::none);
    const std::string message = plain_message(user, password);
    wire::SaslAuthenticateRequest request;
    request.auth_bytes = wire::Bytes(BytesView::of(message));
    host.send(client, request, 2);
    host.settle();
    return client;
  }
  bool is_authenticated(ConnectionId client) {
    return host.has_response(client) && host.receive<wire::SaslAuthenticateResponse>(client).error_code == 0;
  }

  void restart_with_jaas_user_carol(std::vector<std::string> mechanisms) {
    host.stop();
    host.change_sasl_listener = [mechanisms = std::move(mechanisms)](BrokerListener& listener) {
      listener.mechanisms = mechanisms;
      listener.tokens = std::make_shared<sasl_testing::FewTokens>();
      listener.jaas_users = std::make_shared<JaasUsers>(
          *read_jaas_setting("org.apache.kafka.common.security.plain.PlainLoginModule required user_carol=tea;"));
    };
    host.start();
  }

  BrokerHost host;
  ConnectionId admin = host.connect();
};

TEST_F(SaslAuthenticatorTest, serves_requests_after_authentication) {
  const ConnectionId client = connect();
  host.call<wire::ApiVersionsResponse>(client, wire::ApiVersionsRequest(), 0);
  EXPECT_EQ(authenticate(client, "alice", "pencil"), ErrorCode::none);
  EXPECT_EQ(host.call<wire::MetadataResponse>(client, wire::MetadataRequest(), 12).brokers.size(), 1U);
  EXPECT_EQ(handshake(client), ErrorCode::illegal_sasl_state) << "it has authenticated already";
}

TEST_F(SaslAuthenticatorTest, closes_the_connection_after_a_failure_and_hides_whether_the_user_exists) {
  for (const auto& [user, password] : {std::pair("alice", "pencils"), std::pair("bob", "pencil")}) {
    const ConnectionId client = connect();
    EXPECT_EQ(authenticate(client, user, password), ErrorCode::sasl_authentication_failed) << user;
    EXPECT_TRUE(host.closed(client)) << user;
    EXPECT_NE(host.log().text().find(std::string("authentication failed user=") + user), std::string::npos);
  }
}

TEST_F(SaslAuthenticatorTest, accepts_only_sasl_from_an_unauthenticated_client) {
  ConnectionId client = connect();
  host.send(client, wire::MetadataRequest(), 12);
  host.settle();
  EXPECT_TRUE(host.closed(client));
  client = connect();
  EXPECT_EQ(handshake(client), ErrorCode::none);
  host.send(client, wire::MetadataRequest(), 12);
  host.settle();
  EXPECT_TRUE(host.closed(client));
  client = connect();
  host.send(client, wire::SaslAuthenticateRequest(), 2);
  host.settle();
  EXPECT_TRUE(host.closed(client));
  client = connect();
  EXPECT_EQ(handshake(client), ErrorCode::none);
  EXPECT_EQ(host.call<wire::ApiVersionsResponse>(client, wire::ApiVersionsRequest(), 0).error_code,
            number(ErrorCode::illegal_sasl_state));
  host.settle();
  EXPECT_TRUE(host.closed(client));
  client = connect();
  const uint8_t large[] = {0, 16, 0, 0, 0, 18, 0, 0};  // a frame of a megabyte
  host.send_raw(client, {large, sizeof large});
  EXPECT_TRUE(host.closed(client));
}

TEST_F(SaslAuthenticatorTest, lists_the_enabled_mechanisms_for_an_unsupported_one) {
  const ConnectionId client = connect();
  wire::SaslHandshakeRequest request;
  request.mechanism = "GSSAPI";
  const auto& response = host.call<wire::SaslHandshakeResponse>(client, request, 1);
  EXPECT_EQ(response.error_code, number(ErrorCode::unsupported_sasl_mechanism));
  ASSERT_EQ(response.mechanisms.size(), 2U);
  EXPECT_EQ(response.mechanisms[0].view(), "SCRAM-SHA-512");
  EXPECT_TRUE(host.closed(client));
}

// As clients did before Kafka 1.0.
TEST_F(SaslAuthenticatorTest, accepts_raw_tokens_after_version_0_of_the_handshake) {
  for (const char* password : {"pencil", "pencils"}) {
    const ConnectionId client = connect();
    EXPECT_EQ(handshake(client, "SCRAM-SHA-512", 0), ErrorCode::none);
    sim::SeededEntropy entropy(7);
    ScramClient scram(ScramMechanism::sha512, "alice", password, entropy);
    const auto exchange = [&](const std::string& message) {
      std::string frame(4, '\0');
      frame[3] = static_cast<char>(message.size());
      const size_t before = host.received(client).size();
      frame += message;
      for (const char byte : frame) host.send_raw(client, BytesView::of(std::string_view(&byte, 1)));
      return host.received(client).substr(std::min(host.received(client).size(), before + 4));
    };
    const std::string response = exchange(scram.evaluate(exchange(scram.begin())).response);
    EXPECT_EQ(host.closed(client), response.empty());
    EXPECT_EQ(!response.empty(), std::string_view(password) == "pencil");
    if (response.empty()) continue;
    EXPECT_EQ(scram.evaluate(response).outcome, SaslStep::Outcome::done);
  }
}

TEST_F(SaslAuthenticatorTest, closes_connections_that_do_not_authenticate) {
  const ConnectionId slow = connect();
  const ConnectionId known = connect();
  EXPECT_EQ(authenticate(known, "alice", "pencil"), ErrorCode::none);
  host.pass(Duration::from_s(9));
  EXPECT_FALSE(host.closed(slow));
  host.pass(Duration::from_s(2));
  EXPECT_TRUE(host.closed(slow));
  EXPECT_FALSE(host.closed(known));
  std::vector<ConnectionId> many(limits::kPendingAuthenticationsMax);
  for (ConnectionId& connection : many) connection = connect();
  host.settle();
  EXPECT_FALSE(host.closed(many[many.size() / 2]));
  EXPECT_EQ(authenticate(connect(), "alice", "pencil"), ErrorCode::none)
      << "many unauthenticated clients keep nobody out";
  EXPECT_TRUE(host.closed(many[many.size() / 2]));
  for (size_t i = 0; i < 2 * many.size(); ++i) connect();
  EXPECT_EQ(authenticate(many.front(), "alice", "pencil"), ErrorCode::none)
      << "those that came first have time to finish";
}

// Otherwise an unauthenticated client could make the broker keep a megabyte of responses that nobody reads.
TEST_F(SaslAuthenticatorTest, accepts_only_a_few_requests_before_authentication) {
  const ConnectionId unauthenticated = connect();
  for (size_t i = 0; i < limits::kUnauthenticatedRequestsMax; ++i)
    EXPECT_EQ(host.call<wire::ApiVersionsResponse>(unauthenticated, wire::ApiVersionsRequest(), 0).error_code, 0);
  host.send(unauthenticated, wire::ApiVersionsRequest(), 0);
  host.settle();
  EXPECT_TRUE(host.closed(unauthenticated));
}

TEST_F(SaslAuthenticatorTest, forgets_a_password_that_was_changed_or_removed) {
  EXPECT_EQ(set_password("alice", "pen"), ErrorCode::none);
  EXPECT_EQ(authenticate(connect(), "alice", "pencil"), ErrorCode::sasl_authentication_failed);
  EXPECT_EQ(authenticate(connect(), "alice", "pen"), ErrorCode::none);
  EXPECT_EQ(remove("alice"), ErrorCode::none);
  EXPECT_EQ(authenticate(connect(), "alice", "pen"), ErrorCode::sasl_authentication_failed);
  EXPECT_EQ(remove("alice"), ErrorCode::resource_not_found);
}

TEST_F(SaslAuthenticatorTest, ends_the_connections_of_a_user_whose_password_changes) {
  EXPECT_EQ(set_password("bob", "ink"), ErrorCode::none);
  const ConnectionId alice = offer_password("alice", "pencil");
  const ConnectionId bob = offer_password("bob", "ink");
  const ConnectionId half_way = connect();
  EXPECT_EQ(handshake(half_way), ErrorCode::none);
  EXPECT_EQ(send_token(half_way, "n,,n=alice,r=abc").error_code, 0);
  EXPECT_TRUE(is_authenticated(alice) && is_authenticated(bob));
  EXPECT_EQ(remove("alice"), ErrorCode::none);
  EXPECT_TRUE(host.closed(alice));
  EXPECT_TRUE(host.closed(half_way));
  EXPECT_FALSE(host.closed(bob));
  admin = bob;
  EXPECT_EQ(set_password("bob", "pen"), ErrorCode::none) << "he still gets the response";
  EXPECT_TRUE(host.closed(bob));
}

TEST_F(SaslAuthenticatorTest, remembers_a_plain_password_until_it_changes) {
  EXPECT_FALSE(is_authenticated(offer_password("alice", "pencils")));
  EXPECT_FALSE(is_authenticated(offer_password("bob", "pencil")));
  EXPECT_TRUE(is_authenticated(offer_password("alice", "pencil")));
  host.jobs_run = false;
  EXPECT_TRUE(is_authenticated(offer_password("alice", "pencil")));
  EXPECT_FALSE(host.has_response(offer_password("alice", "pencils")));
  EXPECT_FALSE(host.has_response(offer_password("bob", "pencil"))) << "an unknown user takes the same steps";
  host.jobs_run = true;
  EXPECT_EQ(set_password("alice", "pen"), ErrorCode::none);
  EXPECT_FALSE(is_authenticated(offer_password("alice", "pencil")));
  EXPECT_TRUE(is_authenticated(offer_password("alice", "pen")));
}

TEST_F(SaslAuthenticatorTest, checks_one_password_at_a_time_and_lets_addresses_take_turns) {
  host.jobs_run = false;
  std::vector<ConnectionId> many(10);
  for (ConnectionId& connection : many) connection = offer_password("alice", "guess");
  host.client_address = "10.0.0.2";
  const ConnectionId alice = offer_password("alice", "pencil");
  host.disconnect(many.front());  // while its check runs
  for (int check = 0; check < 3; ++check) {
    EXPECT_EQ(host.job_count(), 1U);
    host.run_jobs();
    host.settle();
  }
  EXPECT_TRUE(is_authenticated(alice));
  EXPECT_FALSE(host.has_response(many[2]));
}

TEST_F(SaslAuthenticatorTest, takes_no_second_message_while_a_password_is_checked) {
  for (const std::string_view password : {"pencils", "pencil"}) {
    const ConnectionId client = connect();
    EXPECT_EQ(handshake(client, "PLAIN", 0), ErrorCode::none);
    const std::string message = plain_message("alice", password);
    const std::string frame = std::string(3, '\0') + static_cast<char>(message.size()) + message;
    host.send_bytes(client, BytesView::of(frame));
    host.send(client, wire::MetadataRequest(), 12);
    host.settle();
    EXPECT_EQ(host.closed(client), password != "pencil");
    EXPECT_EQ(host.received(client).size() > 4, password == "pencil");
  }
}

TEST_F(SaslAuthenticatorTest, keeps_passwords_over_a_restart) {
  host.stop();
  host.start();
  EXPECT_EQ(authenticate(connect(), "alice", "pencil"), ErrorCode::none);
}

TEST_F(SaslAuthenticatorTest, refuses_credentials_that_cannot_be) {
  EXPECT_EQ(set_password("bob", "x", kScramIterationsMin - 1), ErrorCode::unacceptable_credential);
  EXPECT_EQ(set_password("bob", "x", kScramIterationsMax + 1), ErrorCode::unacceptable_credential);
  EXPECT_EQ(set_password("", "x"), ErrorCode::unacceptable_credential);
  EXPECT_EQ(set_salted_password("bob", {}), ErrorCode::unacceptable_credential);
  Alter::Deletion twice[2];
  twice[0].name = twice[1].name = "alice";
  twice[0].mechanism = twice[1].mechanism = 2;
  Alter request;
  request.deletions = twice;
  EXPECT_EQ(change(request), ErrorCode::duplicate_resource);
  twice[0].mechanism = 9;
  request.deletions = std::span(twice, 1);
  EXPECT_EQ(change(request), ErrorCode::unsupported_sasl_mechanism);
}

TEST_F(SaslAuthenticatorTest, describes_credentials_without_their_secrets) {
  EXPECT_EQ(set_password("bob", "pencil", 5000), ErrorCode::none);
  using Request = wire::DescribeUserScramCredentialsRequest;
  using Response = wire::DescribeUserScramCredentialsResponse;
  const ConnectionId client = host.connect();
  const auto& all = host.call<Response>(client, Request(), 0);
  ASSERT_EQ(all.results.size(), 2U);
  EXPECT_EQ(all.results[1].user.view(), "bob");
  ASSERT_EQ(all.results[1].credential_infos.size(), 1U);
  EXPECT_EQ(all.results[1].credential_infos[0].mechanism, 2);
  EXPECT_EQ(all.results[1].credential_infos[0].iterations, 5000);
  Request::User names[3];
  names[0].name = "carol";
  names[1].name = names[2].name = "bob";
  Request some;
  some.users = wire::Array<Request::User>(names);
  const auto& response = host.call<Response>(client, some, 0);
  ASSERT_EQ(response.results.size(), 2U);
  EXPECT_EQ(response.results[0].error_code, number(ErrorCode::duplicate_resource));
  EXPECT_EQ(response.results[1].error_code, number(ErrorCode::resource_not_found));
}

// A token is valid for a minute, and a password for two.
class ReauthenticationTest : public SaslAuthenticatorTest {
 protected:
  ReauthenticationTest() {
    host.change_sasl_listener = [this](BrokerListener& listener) {
      listener.mechanisms.emplace_back(kBearerMechanism);
      listener.tokens = tokens;
      listener.session_max = Duration::from_s(120);
    };
    host.stop();
    host.start();
    admin = host.connect();
    client = connect();
  }
  const wire::SaslAuthenticateResponse& present(std::string_view token) {
    EXPECT_EQ(handshake(client, kBearerMechanism), ErrorCode::none);
    return send_token(client, bearer_message(token));
  }
  // Sends the token of a key that the broker does not have yet.
  void present_new_key() {
    EXPECT_EQ(handshake(client, kBearerMechanism), ErrorCode::none);
    const std::string message = bearer_message("of-dora");
    host.send(client, wire::SaslAuthenticateRequest{wire::Bytes(BytesView::of(message))}, 2);
    host.settle();
    EXPECT_FALSE(host.has_response(client) || host.closed(client));
  }
  void end_wait(std::string_view result) {
    tokens->waiter.lock()->resume(result);
    host.settle();
  }
  bool is_served() {
    host.send(client, wire::MetadataRequest(), 12);
    host.settle();
    return host.has_response(client) && host.receive<wire::MetadataResponse>(client).brokers.size() == 1;
  }

  std::shared_ptr<sasl_testing::FewTokens> tokens = std::make_shared<sasl_testing::FewTokens>();
  ConnectionId client;
};

TEST_F(ReauthenticationTest, a_request_after_the_end_of_the_session_closes_the_connection) {
  EXPECT_EQ(present("of-carol").session_lifetime_ms, 60'000);
  host.pass(Duration::from_s(59));
  EXPECT_TRUE(is_served());
  host.pass(Duration::from_s(1));
  EXPECT_FALSE(is_served()) << "an expired token is served";
  EXPECT_TRUE(host.closed(client));
}

TEST_F(ReauthenticationTest, renews_a_session_before_and_after_its_end) {
  for (const int64_t seconds : {0, 50, 50, 300}) {
    host.pass(Duration::from_s(seconds));
    EXPECT_EQ(present("of-carol").error_code, 0);
    EXPECT_TRUE(is_served());
  }
}

TEST_F(ReauthenticationTest, limits_the_session_of_a_password_too) {
  EXPECT_EQ(authenticate(client, "alice", "pencil"), ErrorCode::none);
  host.pass(Duration::from_s(119));
  EXPECT_EQ(authenticate(client, "alice", "pencil"), ErrorCode::none);
  host.pass(Duration::from_s(119));
  EXPECT_TRUE(is_served());
  host.pass(Duration::from_s(1));
  EXPECT_FALSE(is_served());
}

TEST_F(ReauthenticationTest, a_handshake_alone_renews_nothing) {
  present("of-carol");
  host.pass(Duration::from_s(60));
  EXPECT_EQ(handshake(client, kBearerMechanism), ErrorCode::none);
  EXPECT_FALSE(is_served());
}

TEST_F(ReauthenticationTest, happens_at_most_once_a_second) {
  present("of-carol");
  present("of-carol");
  host.send(client, wire::SaslHandshakeRequest{kBearerMechanism}, 1);
  host.pass(Duration::from_ms(500));
  EXPECT_FALSE(host.has_response(client));
  host.pass(Duration::from_ms(600));
  EXPECT_TRUE(host.has_response(client));
}

TEST_F(ReauthenticationTest, cannot_change_the_user) {
  present("of-carol");
  EXPECT_EQ(present("of-erin").error_code, number(ErrorCode::sasl_authentication_failed)) << "the user has changed";
  EXPECT_TRUE(host.closed(client));
}

TEST_F(ReauthenticationTest, ends_if_the_password_changes_meanwhile) {
  EXPECT_EQ(authenticate(client, "alice", "pencil"), ErrorCode::none);
  EXPECT_EQ(handshake(client), ErrorCode::none);
  EXPECT_EQ(remove("alice"), ErrorCode::none);
  EXPECT_TRUE(host.closed(client));
}

TEST_F(ReauthenticationTest, a_token_of_an_unknown_key_waits_for_the_keys_once) {
  present_new_key();
  end_wait("");
  EXPECT_EQ(host.receive<wire::SaslAuthenticateResponse>(client).error_code,
            number(ErrorCode::sasl_authentication_failed));
  client = connect();
  present_new_key();
  end_wait("the issuer is down");
  EXPECT_TRUE(host.closed(client) && !host.has_response(client)) << "the client would not try again";
  client = connect();
  present_new_key();
  tokens->has_new_key = true;
  end_wait("");
  EXPECT_TRUE(is_authenticated(client) && is_served());
}

TEST_F(ReauthenticationTest, forgets_a_client_that_leaves_while_it_waits_for_the_keys) {
  present_new_key();
  host.disconnect(client);
  host.settle();
  EXPECT_TRUE(tokens->waiter.expired());
}

TEST_F(SaslAuthenticatorTest, a_listener_with_jaas_users_has_no_others_unless_it_offers_scram) {
  restart_with_jaas_user_carol({"PLAIN"});
  EXPECT_TRUE(is_authenticated(offer_password("carol", "tea")));
  EXPECT_FALSE(is_authenticated(offer_password("carol", "pencil")));
  EXPECT_FALSE(is_authenticated(offer_password("alice", "pencil"))) << "a user that is not listed got in";
  restart_with_jaas_user_carol({"PLAIN", "SCRAM-SHA-512"});
  EXPECT_TRUE(is_authenticated(offer_password("alice", "pencil")));
  EXPECT_TRUE(is_authenticated(offer_password("carol", "tea")));
  EXPECT_EQ(authenticate(connect(), "carol", "tea"), ErrorCode::sasl_authentication_failed);
}

TEST_F(SaslAuthenticatorTest, a_token_cannot_name_a_jaas_user) {
  restart_with_jaas_user_carol({"PLAIN", "OAUTHBEARER"});
  const auto is_accepted = [&](const char* token) {
    const ConnectionId client = connect();
    EXPECT_EQ(handshake(client, "OAUTHBEARER"), ErrorCode::none);
    const auto& response = send_token(client, bearer_message(token));
    return response.error_code == 0 && response.auth_bytes.view().empty();
  };
  EXPECT_TRUE(is_accepted("of-erin"));
  EXPECT_FALSE(is_accepted("of-carol")) << "a token has become a JAAS user";
}

}  // namespace
}  // namespace ottla::sasl_authenticator_test
