// Share sessions, and the errors of ShareFetch and ShareAcknowledge.
#include <gtest/gtest.h>

#include <numeric>

#include "core/broker/tests/share/share_testing.h"
#include "core/foundation/model/limits/requests.h"
#include "core/foundation/model/limits/shares.h"
#include "core/protocol/wire/messages/30_create_acls.h"

namespace ottla::share_test {
namespace {

// Ann holds the offsets 0 to 3.
class ShareSessionTest : public testing::Test {
 protected:
  ShareSessionTest() {
    host.append({.count = 6});
    EXPECT_EQ(ann.fetch(4), "0-3x1");
  }

  ShareHost host{{{"group.share.max.share.sessions", "2"}}};
  ShareMember ann{host, "ann"};
  ShareMember bob{host, "bob"};
};

TEST_F(ShareSessionTest, a_wrong_epoch_is_refused_and_changes_nothing) {
  const std::vector<Ack> accept = {{0, 3, {kAccept}}};
  for (const int32_t epoch : {0, 2, -2, INT32_MIN}) {
    ann.request.share_session_epoch = epoch;
    EXPECT_EQ(ann.acknowledge(accept), "request:INVALID_SHARE_SESSION_EPOCH");
    ann.request.share_session_epoch = epoch;
    EXPECT_EQ(ann.fetch(1, accept), epoch == 0 ? "request:INVALID_REQUEST" : "request:INVALID_SHARE_SESSION_EPOCH");
  }
  bob.request.share_session_epoch = 1;
  EXPECT_EQ(bob.fetch(1), "request:SHARE_SESSION_NOT_FOUND");
  ann.request.share_session_epoch = 1;
  EXPECT_EQ(ann.fetch(1, {{0, 3, {kRelease}}}), "0-0x2");
}

TEST_F(ShareSessionTest, the_last_request_acknowledges_and_releases_the_rest) {
  ann.request.share_session_epoch = -1;
  EXPECT_EQ(ann.fetch(9, {{0, 1, {kAccept}}}), "");
  EXPECT_EQ(host.metric("sessions"), 0);
  EXPECT_EQ(host.metric("partitions"), 0);
  EXPECT_EQ(bob.fetch(2), "2-3x2");
  bob.request.share_session_epoch = -1;
  EXPECT_EQ(bob.acknowledge({{2, 2, {kAccept}}}), "NONE");
  EXPECT_EQ(ann.fetch(1), "3-3x3");
}

TEST_F(ShareSessionTest, a_session_ends_with_its_own_connection_only) {
  ShareMember again(host, "ann");
  EXPECT_EQ(again.fetch(9), "0-3x2 4-5x1");
  host.disconnect(ann.connection);
  bob.start_fetch(1);
  EXPECT_EQ(bob.fetched(), "waits");
  host.send_raw(again.connection, BytesView::of("this is no frame"));
  EXPECT_EQ(bob.fetched(), "0-0x3");
}

// As in Kafka, a request names its session only by the group and the member.
TEST_F(ShareSessionTest, a_late_last_request_from_an_old_connection_ends_the_next_session) {
  ShareMember again(host, "ann");
  EXPECT_EQ(again.fetch(9), "0-3x2 4-5x1");
  ann.request.share_session_epoch = -1;
  EXPECT_EQ(ann.fetch(9), "");
  EXPECT_EQ(again.fetch(1), "request:SHARE_SESSION_NOT_FOUND");
}

TEST_F(ShareSessionTest, the_next_request_ends_the_wait_of_a_fetch) {
  bob.fetch(2);
  ann.start_fetch(1);
  ann.start_fetch(1, {{0, 0, {kRelease}}});
  EXPECT_EQ(ann.fetched(), "");
  EXPECT_EQ(ann.fetched(), "0-0x2");
}

TEST_F(ShareSessionTest, a_forgotten_partition_keeps_its_locks_until_the_session_ends) {
  const wire::ShareFetchRequest::ForgottenTopic forgotten{ann.topic, ann.partitions};
  ann.request.forgotten_topics_data = std::span(&forgotten, 1);
  EXPECT_EQ(ann.fetch(9), "");
  EXPECT_EQ(bob.fetch(9), "4-5x1");
  EXPECT_EQ(ann.acknowledge({{0, 1, {kAccept}}}), "NONE");
  host.disconnect(ann.connection);
  EXPECT_EQ(bob.fetch(9), "2-3x2");
}

TEST_F(ShareSessionTest, sessions_and_their_partitions_are_limited) {
  bob.fetch(1);
  ShareMember cat(host, "cat");
  cat.request.max_wait_ms = 500;
  EXPECT_EQ(cat.fetch(1), "waits");
  host.pass(Duration::from_ms(500));
  EXPECT_EQ(cat.fetched(), "request:SHARE_SESSION_LIMIT_REACHED");
  bob.partitions.resize(limits::kShareSessionPartitionsMax);
  std::iota(bob.partitions.begin(), bob.partitions.end(), 1);
  bob.request.max_wait_ms = 0;
  EXPECT_EQ(bob.fetch(1), "request:SHARE_SESSION_LIMIT_REACHED");
  EXPECT_EQ(host.metric("sessions"), 1);
}

TEST_F(ShareSessionTest, malformed_requests_open_no_session) {
  using Request = wire::ShareFetchRequest;
  void (*const defects[])(Request&) = {[](Request& r) { r.group_id = wire::null; },
                                       [](Request& r) { r.group_id = ""; },
                                       [](Request& r) { r.member_id = wire::null; },
                                       [](Request& r) { r.member_id = "1234567890123456789012345678901234567"; },
                                       [](Request& r) { r.is_renew_ack = true; },
                                       [](Request& r) { r.share_acquire_mode = 2; }};
  for (const auto defect : defects) {
    ShareMember member(host, "member");
    defect(member.request);
    EXPECT_EQ(member.fetch(1), "request:INVALID_REQUEST");
  }
  EXPECT_EQ(host.metric("sessions"), 1);
}

TEST_F(ShareSessionTest, oversized_requests_are_refused) {
  constexpr int64_t kCount = limits::kRequestElementsMax + 1;
  ann.acknowledge({{0, kCount - 1, std::vector(kCount, kAccept)}});
  EXPECT_TRUE(host.closed(ann.connection));
  const std::string group(limits::kShareGroupIdSizeMax + 1, 'g');
  bob.request.group_id = group;
  EXPECT_EQ(bob.fetch(1), "request:INVALID_REQUEST");
}

TEST_F(ShareSessionTest, one_bad_acknowledgement_voids_the_others_of_its_partition) {
  bob.fetch(1);
  const Ack good{0, 1, {kAccept}};
  const Ack malformed[] = {
      {1, 2, {kAccept}}, {3, 2, {kAccept}}, {-1, 2, {kAccept}}, {2, 3, {}},        {2, 2, {kAccept, kAccept}},
      {2, 2, {5}},       {2, 2, {-1}},      {2, 2, {kRenew}},   {2, 5, {kAccept}}, {2, INT64_MAX, {kAccept}}};
  for (const Ack& bad : malformed) {
    EXPECT_EQ(ann.acknowledge({good, bad}), "INVALID_REQUEST") << &bad - malformed;
    EXPECT_EQ(ann.fetch(0, {good, bad}), "ack:INVALID_REQUEST") << &bad - malformed;
  }
  EXPECT_EQ(ann.acknowledge({good, {3, 4, {kAccept}}}), "INVALID_RECORD_STATE");
  EXPECT_EQ(host.outcome("accepted"), 0);
  EXPECT_EQ(ann.acknowledge({good, {3, 3, {kAccept}}}), "NONE");
  EXPECT_EQ(ann.acknowledge({good}), "NONE") << "below the start offset";
  EXPECT_EQ(ann.acknowledge({{3, 3, {kAccept}}}), "INVALID_RECORD_STATE");
}

TEST_F(ShareSessionTest, unknown_partitions_states_and_topics_have_their_errors) {
  ann.partitions = {-1, 7};
  EXPECT_EQ(ann.fetch(9), "-1:UNKNOWN_TOPIC_OR_PARTITION 4-5x1 7:UNKNOWN_TOPIC_OR_PARTITION");
  bob.topic = host.topic_id("b");
  EXPECT_EQ(bob.fetch(1), "UNKNOWN_TOPIC_OR_PARTITION");
  ShareMember waiting(host, "bob");
  waiting.start_fetch(1);
  host.delete_topic("a");
  EXPECT_EQ(waiting.fetched(), "UNKNOWN_TOPIC_ID");
}

TEST_F(ShareSessionTest, a_stop_answers_the_fetches_that_wait) {
  ann.fetch(2);
  bob.start_fetch(1);
  host.broker().stop(Duration::from_s(5), Broker::Stop::one_node);
  EXPECT_NE(bob.fetched(), "waits");
}

TEST(ShareAuthorization, a_consumer_needs_read_on_the_group_and_on_the_topic_also_while_it_waits) {
  ShareHost host({{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                  {"super.users", "User:ANONYMOUS"}});
  constexpr int8_t kTopic = 2, kGroup = 3, kLiteral = 3, kRead = 3, kDeny = 2, kAllow = 3;
  const auto add_acl = [&](int8_t type, const char* name, int8_t permission) {
    const wire::CreateAclsRequest::Creation acl{type, name, kLiteral, "User:ann", "*", kRead, permission};
    host.call_and_wait<wire::CreateAclsResponse>(wire::CreateAclsRequest{std::span(&acl, 1)}, 3);
  };
  host.append();
  EXPECT_EQ(ShareMember(host, "ann", {"User", "ann"}).fetch(1), "request:GROUP_AUTHORIZATION_FAILED");
  add_acl(kGroup, "g", kAllow);
  ShareMember ann(host, "ann", {"User", "ann"});
  EXPECT_EQ(ann.fetch(1), "TOPIC_AUTHORIZATION_FAILED");
  add_acl(kTopic, "a", kAllow);
  EXPECT_EQ(ann.fetch(1), "0-0x1");
  ann.start_fetch(1);
  add_acl(kTopic, "a", kDeny);
  host.append();
  EXPECT_EQ(ann.fetched(), "TOPIC_AUTHORIZATION_FAILED");
  EXPECT_EQ(ann.acknowledge({{0, 0, {kAccept}}}), "TOPIC_AUTHORIZATION_FAILED");
}

}  // namespace
}  // namespace ottla::share_test
