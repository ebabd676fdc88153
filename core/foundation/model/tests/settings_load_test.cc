#include "core/foundation/model/settings_load.h"

#include <gtest/gtest.h>

#include "core/foundation/model/handles/handle.h"

namespace ottla {
namespace {

struct Loaded {
  SettingValues values{SettingScope::node, SettingProfile::node};
  SettingReport report;
};

Loaded load(std::string_view text) {
  Loaded loaded;
  const auto properties = parse_properties(text);
  EXPECT_TRUE(properties.ok());
  loaded.report = load_settings(loaded.values, *properties);
  return loaded;
}

std::string checked(std::string_view text) {
  const Loaded loaded = load(text);
  std::string result;
  for (const SettingError& error : loaded.report.errors) result += error.text + "\n";
  for (const SettingError& error : check_node_settings(loaded.values)) result += error.text + "\n";
  return result;
}

TEST(SettingsLoad, accepts_or_explains_every_line) {
  const Loaded loaded = load(
      "log.segment.bytes=2097152\n"
      "log.retention.hour=1\n"
      "num.io.threads=16\n"
      "sasl.oauthbearer.allow.unverified.issuer=true\n"
      "log.retention.ms=soon\n");
  ASSERT_EQ(loaded.report.errors.size(), 3U);
  EXPECT_EQ(loaded.report.errors[0].text,
            "line 2: unknown node setting \"log.retention.hour\"; the nearest is log.retention.hours");
  EXPECT_EQ(loaded.report.errors[1].code, ErrorCode::unsupported_setting);
  EXPECT_EQ(loaded.report.errors[1].text,
            "line 4: sasl.oauthbearer.allow.unverified.issuer: \"true\" is refused: this part of SASL is not "
            "implemented yet; the value would suggest an authentication that never happens");
  EXPECT_EQ(loaded.report.errors[2].code, ErrorCode::bad_setting);
  ASSERT_EQ(loaded.report.warnings.size(), 1U);
  EXPECT_EQ(loaded.report.warnings[0],
            "line 3: num.io.threads has no effect: requests run to completion on one event loop; there is no pool of "
            "threads or queue between threads to size");
  constexpr settings::IntegerSetting kSegment{SettingScope::node, "log.segment.bytes"};
  EXPECT_EQ(loaded.values.get(kSegment), 2097152);
}

TEST(SettingsLoad, errors_contain_no_control_characters) {
  const std::string escape = "\x1b[2J";
  const std::string newline = "\\n";  // two characters, which a settings file means as one
  const std::string csi =
      "\xc2\x9b"
      "31m";
  for (const std::string& evil : {escape, newline, csi,
                                  std::string("\x9b"
                                              "31m")}) {
    for (const std::string& line :
         {"log" + evil + ".dirs=1", "zookeeper." + evil + "=1", "listener.name." + evil + ".max.connections=1",
          "listener.name.a." + evil + ".sasl.jaas.config=1",
          "listener.name.a.b" + evil + ".sasl.kerberos.service.name=1",
          "listener.name.a." + evil + ".connections.max.reauth.ms=0", "listener.name.a." + evil + "=1",
          "num.partitions=" + evil}) {
      const Loaded loaded = load(line);
      ASSERT_EQ(loaded.report.errors.size(), 1U) << line;
      const std::string& text = loaded.report.errors[0].text;
      EXPECT_NE(text.find('?'), std::string::npos) << text;
      for (const char c : text) EXPECT_TRUE(c >= ' ' && c != 0x7f) << text;
    }
    const auto twice = parse_properties("a" + evil + "=1\na" + evil + "=2\n");
    ASSERT_FALSE(twice.ok());
    for (const char c : twice.error().text) EXPECT_TRUE(c >= ' ' && c != 0x7f) << twice.error().text;
  }
  EXPECT_EQ(load("gr\xc3\xb6\xc3\x9f"
                 "e=1")
                .report.errors[0]
                .text,
            "line 1: unknown node setting \"gr\xc3\xb6\xc3\x9f"
            "e\"");
}

TEST(SettingsLoad, accepts_an_empty_file_and_a_common_kafka_file) {
  EXPECT_EQ(checked(""), "");
  EXPECT_EQ(checked("process.roles=broker,controller\n"
                    "node.id=1\n"
                    "controller.quorum.voters=1@localhost:9093\n"
                    "listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
                    "inter.broker.listener.name=PLAINTEXT\n"
                    "advertised.listeners=PLAINTEXT://localhost:9092\n"
                    "controller.listener.names=CONTROLLER\n"
                    "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,"
                    "SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL\n"
                    "num.network.threads=3\nnum.io.threads=8\n"
                    "socket.send.buffer.bytes=102400\nsocket.receive.buffer.bytes=102400\n"
                    "socket.request.max.bytes=104857600\n"
                    "log.dirs=/tmp/kraft-combined-logs\nnum.partitions=1\nnum.recovery.threads.per.data.dir=1\n"
                    "offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\n"
                    "transaction.state.log.min.isr=1\nlog.retention.hours=168\nlog.segment.bytes=1073741824\n"
                    "log.retention.check.interval.ms=300000\n"),
            "");
}

TEST(SettingsLoad, refuses_listeners_without_a_protocol_or_with_one_that_nodes_do_not_support) {
  EXPECT_EQ(checked("listeners=PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:2\n"
                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"),
            "listeners: CONTROLLER is refused: its protocol is SSL; allowed: PLAINTEXT. `ottla node --secure` encrypts "
            "the links between nodes, and needs no such listener. Otherwise ottla.insecure.listeners=true opens it as "
            "PLAINTEXT\n");
  EXPECT_EQ(checked("listeners=INSIDE://127.0.0.1:9093\nlistener.security.protocol.map=inside:SASL_PLAINTEXT"), "");
  EXPECT_EQ(checked("listeners=INSIDE://127.0.0.1:9093"),
            "listeners: INSIDE has no protocol; add it to listener.security.protocol.map\n");
}

// Only a listener with both is safe there.
TEST(SettingsLoad, requires_encryption_and_authentication_on_an_untrusted_network) {
  EXPECT_EQ(checked("listeners=SASL_SSL://10.0.0.1:9093"), "");
  EXPECT_EQ(checked("listeners=SSL://10.0.0.1:9093\nssl.client.auth=required"), "");
  EXPECT_NE(checked("listeners=SSL://10.0.0.1:9093\nssl.client.auth=requested"), "");
  for (const auto& [protocol, danger] :
       {std::pair("SASL_PLAINTEXT", "on the network path may read and change what is sent"),
        std::pair("SSL", "who can reach it may read and write")}) {
    EXPECT_EQ(checked("listeners=" + std::string(protocol) + "://10.0.0.1:9093"),
              "listeners: " + std::string(protocol) + " is refused: it is " + protocol +
                  " and not on loopback, so anyone " + danger +
                  "; SASL_SSL is safe, and ottla.insecure.listeners=true allows the others\n");
    EXPECT_EQ(checked("listeners=" + std::string(protocol) + "://127.0.0.1:9093"), "");
  }
}

TEST(SettingsLoad, allows_plain_without_tls_only_on_request_and_tokens_never) {
  const std::string open = "listeners=SASL_PLAINTEXT://10.0.0.1:9093\nsasl.enabled.mechanisms=PLAIN";
  const std::string waiver = "\nottla.insecure.listeners=true";
  EXPECT_EQ(checked(open + waiver), "");
  for (const std::string& text : {open, open + waiver + "\nottla.secure=true", open + ",OAUTHBEARER" + waiver})
    EXPECT_TRUE(checked(text).contains("would expose secrets")) << "secrets are exposed by " << text;
}

TEST(SettingsLoad, ignores_the_security_between_nodes_only_on_request_and_with_a_warning) {
  const std::string map = "\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:";
  for (const std::string& text :
       {std::string("sasl.mechanism.inter.broker.protocol=PLAIN"), std::string("security.inter.broker.protocol=SSL"),
        std::string("sasl.mechanism.controller.protocol=SCRAM-SHA-512"), map + "SASL_SSL",
        "process.roles=broker\nottla.join=a:1\nlisteners=SSL://localhost:1" + map + "PLAINTEXT"}) {
    EXPECT_TRUE(checked(text).contains("ottla.insecure.listeners=true")) << "a protection was dropped: " << text;
    EXPECT_EQ(checked(text + "\nottla.insecure.listeners=true"), "");
    const Loaded loaded = load(text + "\nottla.insecure.listeners=true");
    std::vector<std::string> warnings = find_ineffective_settings(loaded.values);
    warnings.insert(warnings.end(), loaded.report.warnings.begin(), loaded.report.warnings.end());
    ASSERT_EQ(warnings.size(), 1U) << text;
    EXPECT_TRUE(warnings[0].contains("the nodes do not authenticate each other")) << warnings[0];
  }
  EXPECT_NE(checked("ottla.secure=true\nottla.insecure.listeners=true" + map + "SSL"), "");
}

TEST(SettingsLoad, joins_at_an_address_with_tls_or_sasl_only_as_a_secure_node) {
  EXPECT_EQ(checked("ottla.join=PLAINTEXT://a:1,CONTROLLER://b:2"), "");
  EXPECT_EQ(checked("ottla.join=SASL_SSL://a:1\nottla.secure=true"), "");
  EXPECT_NE(checked("ottla.join=a:1,SASL_SSL://a:1"), "") << "it would join in plain text";
}

TEST(SettingsLoad, reduces_a_value_that_asks_for_too_much) {
  const Loaded loaded = load("socket.request.max.bytes=2147483647\nssl.enabled.protocols=TLSv1.1, TLSv1.2,TLSv1");
  ASSERT_TRUE(loaded.report.ok());
  EXPECT_EQ(loaded.report.warnings,
            (std::vector<std::string>{"line 1: socket.request.max.bytes has no effect beyond 104857600, which is used "
                                      "instead: a node supports no more",
                                      "line 2: ssl.enabled.protocols has no effect beyond TLSv1.2, which is used "
                                      "instead: older versions are broken"}));
  EXPECT_EQ(loaded.values.values_from(ConfigSource::static_broker).at("ssl.enabled.protocols"), "TLSv1.2");
  EXPECT_TRUE(load("message.max.bytes=104857600").report.warnings.empty());
  for (const char* wrong : {"ssl.enabled.protocols=TLSv1", "ssl.enabled.protocols=TLSv1.2,SSLv3",
                            "socket.request.max.bytes=0", "message.max.bytes=much"})
    EXPECT_FALSE(load(wrong).report.ok()) << wrong;
}

TEST(SettingsLoad, keeps_unencrypted_listeners_on_loopback_unless_allowed) {
  for (const char* open : {"PLAINTEXT://:9092", "PLAINTEXT://0.0.0.0:9092", "PLAINTEXT://10.0.0.1:9092",
                           "PLAINTEXT://127.evil.example.org:9092", "PLAINTEXT://[::]:9092"}) {
    const std::string line = "listeners=" + std::string(open) + "\n";
    EXPECT_NE(checked(line).find("not on loopback"), std::string::npos) << open;
    EXPECT_EQ(checked(line + "ottla.insecure.listeners=true\n"), "") << open;
  }
  for (const char* safe : {"PLAINTEXT://localhost:1", "PLAINTEXT://127.0.0.7:1", "PLAINTEXT://[::1]:1"}) {
    EXPECT_EQ(checked("listeners=" + std::string(safe)), "") << safe;
  }
}

TEST(SettingsLoad, takes_any_address_for_metrics) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  for (const char* wrong : {"127.0.0.1", "metrics"}) {
    EXPECT_FALSE(node.set("ottla.metrics.listener", wrong, ConfigSource::static_broker).ok()) << wrong;
  }
  for (const char* address : {"127.0.0.1:0", "localhost:9100", "[::1]:9100", ":9100", "0.0.0.0:9100"}) {
    EXPECT_TRUE(node.set("ottla.metrics.listener", address, ConfigSource::static_broker).ok()) << address;
  }
}

TEST(SettingsLoad, finds_contradictions) {
  EXPECT_EQ(checked("listeners=PLAINTEXT://localhost:1,plaintext://localhost:2"),
            "listeners: plaintext is named twice\n");
  EXPECT_EQ(checked("listeners="), "listeners: is empty; expects addresses as NAME://host:port\n");
  EXPECT_EQ(checked("advertised.listeners=OUTSIDE://example.org:1"),
            "advertised.listeners: OUTSIDE is not in listeners\n");
  EXPECT_EQ(checked("node.id=2\nbroker.id=2"), "");
  EXPECT_EQ(checked("node.id=2\nbroker.id=3"),
            "broker.id: differs from node.id; expects the same number, or no broker.id\n");
}

TEST(SettingsLoad, takes_several_voters_if_the_node_is_one_of_them) {
  const std::string listeners = "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\nottla.insecure.listeners=true\n";
  const std::string voters = "controller.quorum.voters";
  EXPECT_EQ(checked(listeners + voters + "=1@kafka:9093\n"), "");
  EXPECT_EQ(checked(listeners + voters + "=1@kafka-1:9093,2@kafka-2:9093\n"), "");
  EXPECT_EQ(checked(listeners + voters + "=1@kafka-1:9093,2@kafka-2:9093,2@kafka-3:9093\n"),
            voters + ": names 2 twice\n");
  EXPECT_EQ(checked(listeners + voters + "=1@kafka:9094\n"),
            voters + ": 1@kafka:9094 is this node, which does not listen there\n");
  EXPECT_EQ(checked(listeners + voters + "=2@kafka-2:9093,3@kafka-3:9093\n"),
            voters + ": does not name this node, 1; to let it join the others, use ottla.join instead\n");
}

TEST(SettingsLoad, takes_files_that_kafka_has_for_separate_roles) {
  const std::string names = "controller.listener.names=CONTROLLER\n";
  const std::string broker = "process.roles=broker\nnode.id=4\nlisteners=PLAINTEXT://localhost:9092\n" + names;
  const std::string controller = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://localhost:9093\n" + names;
  for (const char* voters :
       {"controller.quorum.voters=1@localhost:9093\n", "controller.quorum.bootstrap.servers=localhost:9093\n"}) {
    EXPECT_EQ(checked(broker + voters), "") << voters;
    EXPECT_EQ(checked(controller + voters), "") << voters;
  }
  EXPECT_EQ(checked(controller), "");
  EXPECT_EQ(checked("process.roles=controller\n"), "");
  EXPECT_EQ(checked("process.roles=broker\nottla.join=localhost:9093\n"), "");
}

TEST(SettingsLoad, finds_roles_that_do_not_fit_the_rest) {
  const auto finds = [](const std::string& text, std::string_view error) {
    EXPECT_NE(checked(text).find(error), std::string::npos) << text << checked(text);
  };
  finds("process.roles=broker\n", "cannot bootstrap a cluster");
  finds("process.roles=broker\ncontroller.quorum.voters=1@localhost:9093\n", "is this node, which never votes");
  finds("process.roles=broker\nottla.join=a:1\nlisteners=CONTROLLER://localhost:1\n", "is a controller listener");
  finds("process.roles=controller\nlisteners=PLAINTEXT://localhost:1\n", "is for clients");
  finds("ottla.join=a:1\ncontroller.quorum.bootstrap.servers=b:1\n", "ottla.join: cannot be combined with");
  std::string servers = "controller.quorum.bootstrap.servers=a:1";
  for (int port = 2; port <= 10; ++port) servers += ",a:" + std::to_string(port);
  finds(servers, "names more than 9 nodes");
}

TEST(SettingsLoad, lists_required_settings_that_are_missing) {
  const SettingValues kafka(SettingScope::node, SettingProfile::kafka);
  const auto errors = check_node_settings(kafka);
  ASSERT_EQ(errors.size(), 3U);
  EXPECT_EQ(errors[0].text, "process.roles: must be set; expects a list of broker, controller");
}

}  // namespace
}  // namespace ottla
