#include "core/foundation/model/settings.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "core/foundation/base/tests/source_path.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla {
namespace {

struct KafkaSetting {
  std::string scope, name, type, value;
};

std::vector<KafkaSetting> kafka_settings() {
  std::ifstream file(source_path("core/foundation/model/tests/testdata/kafka_settings.tsv"));
  std::vector<KafkaSetting> result;
  std::string line;
  while (std::getline(file, line)) {
    std::istringstream fields(line);
    KafkaSetting fact;
    for (std::string* field : {&fact.scope, &fact.name, &fact.type, &fact.value}) {
      std::getline(fields, *field, '\t');
    }
    result.push_back(fact);
  }
  return result;
}

SettingScope scope_of(const KafkaSetting& fact) {
  const auto found = std::ranges::find(kSettingScopes, std::string_view(fact.scope), scope_name);
  OTTLA_ASSERT(found != std::ranges::end(kSettingScopes), fact.scope);
  return *found;
}

std::string text_of(const SettingDefault& value) {
  if (value.is_required()) return "(required)";
  return std::string(value.text().value_or("null"));
}

std::string error_of(SettingScope scope, std::string_view name, std::string_view value) {
  const auto read = parse_setting_name(scope, name);
  if (!read) return read.error().text;
  const auto checked = check_setting(*read->setting, name, value);
  return checked ? "" : checked.error().text;
}

TEST(Settings, all_definitions_of_kafka_are_there_with_type_and_default) {
  const auto expected = kafka_settings();
  ASSERT_EQ(expected.size(), 792U);
  for (const KafkaSetting& fact : expected) {
    const Setting* setting = find_setting(scope_of(fact), fact.name);
    ASSERT_NE(setting, nullptr) << fact.scope << " " << fact.name;
    EXPECT_EQ(type_name(setting->type), fact.type) << fact.name;
    EXPECT_EQ(text_of(setting->kafka_default), fact.value) << fact.scope << " " << fact.name;
  }
}

// Rows beyond Kafka's list are there on purpose. These two are those of its authorizer.
TEST(Settings, rows_that_kafka_does_not_define_are_known) {
  std::set<std::pair<SettingScope, std::string_view>> known;
  const auto expected = kafka_settings();
  for (const KafkaSetting& fact : expected) known.emplace(scope_of(fact), fact.name);
  for (const SettingScope scope : {SettingScope::producer, SettingScope::consumer}) {  // Confluent's serializers
    for (const char* name : {"basic.auth.credentials.source", "basic.auth.user.info", "bearer.auth.token",
                             "schema.registry.ssl.truststore.location", "schema.registry.url"}) {
      known.emplace(scope, name);
    }
  }
  for (const char* name : {"auto.register.schemas", "use.latest.version"}) known.emplace(SettingScope::producer, name);
  for (const char* name :
       {"confluent.key.schema.validation", "confluent.key.subject.name.strategy", "confluent.value.schema.validation",
        "confluent.value.subject.name.strategy"}) {  // Confluent's broker
    known.emplace(SettingScope::topic, name);
  }
  std::set<std::string> beyond;
  for (const Setting& setting : all_settings()) {
    for (const SettingScope scope : kSettingScopes) {
      if (setting.in(scope) && !setting.is_ottla_specific() && !known.contains({scope, setting.name})) {
        beyond.emplace(setting.name);
      }
    }
  }
  EXPECT_EQ(beyond, (std::set<std::string>{"allow.everyone.if.no.acl.found", "super.users"}));
}

TEST(Settings, defaults_pass_the_checks_of_their_rows) {
  for (const Setting& setting : all_settings()) {
    for (const SettingProfile profile : {SettingProfile::kafka, SettingProfile::node, SettingProfile::embedded}) {
      const auto text = setting.default_for(profile).text();
      if (!text) continue;
      const auto checked = check_setting(setting, setting.name, *text);
      // Kafka's own default may be one of the values that are refused here; ours never is.
      const bool refused_value = profile == SettingProfile::kafka && !setting.allowed.empty();
      EXPECT_TRUE(checked.ok() || refused_value) << checked.error().text;
    }
  }
}

TEST(Settings, rows_give_reasons_for_other_defaults_and_missing_support) {
  for (const Setting& setting : all_settings()) {
    const bool differs =
        setting.node_default != setting.kafka_default || setting.embedded_default != setting.kafka_default;
    EXPECT_EQ(differs, !setting.default_reason.empty()) << setting.name;
    EXPECT_EQ(setting.support != SettingSupport::supported, !setting.support_reason.empty()) << setting.name;
    EXPECT_EQ(setting.allowed.empty(), setting.allowed_reason.empty()) << setting.name;
    EXPECT_TRUE(setting.description.ends_with('.')) << setting.name;
    EXPECT_FALSE(setting.in(SettingScope::topic) && setting.mutability != SettingMutability::per_resource)
        << setting.name;
  }
}

TEST(Settings, fallbacks_are_node_settings_with_the_same_support_and_default) {
  for (const Setting& setting : all_settings()) {
    std::istringstream names{std::string(setting.fallbacks)};
    std::string name;
    const Setting* last = nullptr;
    while (names >> name) {
      last = find_setting(SettingScope::node, name);
      ASSERT_NE(last, nullptr) << setting.name << " falls back to " << name;
      EXPECT_EQ(last->support, setting.support) << setting.name << " and " << name;
    }
    if (last == nullptr || setting.in(SettingScope::node)) continue;
    for (const SettingProfile profile : {SettingProfile::kafka, SettingProfile::node, SettingProfile::embedded}) {
      if (last->name.ends_with(".hours")) {
        EXPECT_EQ(read_integer(*setting.default_for(profile).text()),
                  *read_integer(*last->default_for(profile).text()) * 3'600'000);
      } else {
        EXPECT_EQ(setting.default_for(profile), last->default_for(profile)) << setting.name;
      }
    }
  }
}

TEST(Settings, errors_about_misspelt_names_suggest_the_nearest_one) {
  EXPECT_EQ(error_of(SettingScope::node, "log.retention.hour", "1"),
            "unknown node setting \"log.retention.hour\"; the nearest is log.retention.hours");
  EXPECT_EQ(error_of(SettingScope::topic, "retenton.ms", "1"),
            "unknown topic setting \"retenton.ms\"; the nearest is retention.ms");
  EXPECT_EQ(error_of(SettingScope::producer, "ligner.ms", "1"),
            "unknown producer setting \"ligner.ms\"; the nearest is linger.ms");
  EXPECT_EQ(error_of(SettingScope::node, "something.else.entirely", "1"),
            "unknown node setting \"something.else.entirely\"");
  EXPECT_EQ(error_of(SettingScope::node, "ssl.key.password:secret", ""),
            "\"ssl.key.password:\": a setting's name cannot contain a space or a colon");
  EXPECT_EQ(parse_setting_name(SettingScope::node, "log.retention.hour").error().code, ErrorCode::unknown_setting);
}

TEST(Settings, suggestions_compare_words) {
  const std::pair<const char*, const char*> meant[] = {{"num.partition.count", "num.partitions"},
                                                       {"auto.create.topics", "auto.create.topics.enable"},
                                                       {"partitions", "num.partitions"},
                                                       {"log.directories", "log.dir"},
                                                       {"default.replication", "default.replication.factor"}};
  for (const auto& [given, name] : meant) EXPECT_EQ(nearest_setting(SettingScope::node, given), name) << given;
  for (const char* given : {"foo", "log.colour", "my.own.setting", "ms", ".", "a..b"}) {
    EXPECT_EQ(nearest_setting(SettingScope::node, given), "") << given;
  }
}

TEST(Settings, suggestions_find_names_with_any_single_typing_error) {
  EXPECT_TRUE(rc::check([] {
    const auto rows = all_settings();
    const Setting& setting = rows[*rc::gen::inRange<size_t>(0, rows.size())];
    std::string name(setting.name);
    if (name.size() < 12 || !setting.in(SettingScope::node)) RC_DISCARD("short names are near to many");
    const size_t at = *rc::gen::inRange<size_t>(0, name.size() - 1);
    switch (*rc::gen::inRange(0, 3)) {
      case 0: name.erase(at, 1); break;
      case 1: std::swap(name[at], name[at + 1]); break;
      default: name.insert(at, "q"); break;
    }
    if (find_setting(SettingScope::node, name) != nullptr) return;
    const std::string_view nearest = nearest_setting(SettingScope::node, name);
    RC_ASSERT(!nearest.empty());
    // Another name may be as near (min and max); it is never farther than one typo.
    RC_ASSERT(nearest.size() + 2 >= name.size() && nearest.size() <= name.size() + 2);
  }));
}

TEST(Settings, errors_name_the_right_scope) {
  EXPECT_EQ(
      error_of(SettingScope::node, "retention.ms", "1"),
      "unknown node setting \"retention.ms\"; it is a setting of scope topic, for which a node has log.retention.ms");
  EXPECT_EQ(error_of(SettingScope::topic, "log.retention.ms", "1"),
            "unknown topic setting \"log.retention.ms\"; it is a setting of scope node");
}

TEST(Settings, names_that_kafka_dropped_are_refused_with_advice) {
  EXPECT_EQ(error_of(SettingScope::node, "zookeeper.connect", "localhost:2181"),
            "\"zookeeper.connect\" is refused: there is no ZooKeeper; the quorum is configured with "
            "controller.quorum.voters");
  EXPECT_EQ(error_of(SettingScope::node, "rsm.config.bucket", "b"),
            "\"rsm.config.bucket\" is refused: tiered storage is built in; set ottla.remote.url to a bucket");
}

TEST(Settings, errors_show_the_value_and_what_is_expected) {
  EXPECT_EQ(error_of(SettingScope::node, "log.retention.ms", "7d"),
            "log.retention.ms: \"7d\" is not valid; expects a whole number of milliseconds, at least -1");
  EXPECT_EQ(error_of(SettingScope::node, "log.segment.bytes", "1000"),
            "log.segment.bytes: \"1000\" is not valid; expects a whole number of bytes, at least 1048576, at most "
            "2147483647");
  EXPECT_EQ(error_of(SettingScope::topic, "cleanup.policy", "delete, shred"),
            "cleanup.policy: \"delete, shred\" is not valid; expects a list of compact, delete");
  EXPECT_EQ(error_of(SettingScope::node, "listeners", "localhost:9092"),
            "listeners: \"localhost:9092\" is not valid; expects addresses as NAME://host:port, separated by commas");
  EXPECT_EQ(error_of(SettingScope::node, "log.cleaner.min.cleanable.ratio", "1.5"),
            "log.cleaner.min.cleanable.ratio: \"1.5\" is not valid; expects a number from 0 to 1");
  EXPECT_EQ(error_of(SettingScope::producer, "acks", "2"), "acks: \"2\" is not valid; expects one of all, -1, 0, 1");
}

TEST(Settings, values_are_within_the_range_of_their_type) {
  EXPECT_EQ(error_of(SettingScope::node, "socket.send.buffer.bytes", "2147483647"), "");
  EXPECT_NE(error_of(SettingScope::node, "socket.send.buffer.bytes", "2147483648"), "");
  EXPECT_NE(error_of(SettingScope::node, "offsets.topic.replication.factor", "32768"), "");
  EXPECT_EQ(error_of(SettingScope::topic, "retention.ms", "9223372036854775807"), "");
  EXPECT_NE(error_of(SettingScope::topic, "retention.ms", "9223372036854775808"), "");
  EXPECT_NE(error_of(SettingScope::topic, "retention.ms", ""), "");
  EXPECT_NE(error_of(SettingScope::topic, "preallocate", "yes"), "");
  EXPECT_EQ(error_of(SettingScope::topic, "preallocate", " TRUE "), "");
  EXPECT_NE(error_of(SettingScope::topic, "min.cleanable.dirty.ratio", "nan"), "");
  EXPECT_NE(error_of(SettingScope::topic, "compression.gzip.level", "0"), "");
  EXPECT_EQ(error_of(SettingScope::topic, "compression.gzip.level", "-1"), "");
  EXPECT_NE(error_of(SettingScope::topic, "cleanup.policy", "delete,,compact"), "");
  EXPECT_NE(error_of(SettingScope::node, "broker.rack", std::string(limits::kSettingValueSizeMax + 1, 'r')), "");
}

TEST(Settings, settings_for_security_that_is_not_built_are_refused) {
  const auto refused = [](SettingScope scope, std::string_view name, std::string_view value) {
    const auto read = parse_setting_name(scope, name);
    if (!read) return false;
    const auto checked = check_setting(*read->setting, name, value);
    return !checked && checked.error().code == ErrorCode::unsupported_setting;
  };
  for (const SettingScope scope : {SettingScope::producer, SettingScope::consumer, SettingScope::admin}) {
    EXPECT_TRUE(refused(scope, "sasl.oauthbearer.assertion.file", "assertion.jwt"));
    EXPECT_TRUE(refused(scope, "sasl.mechanism", "AWS_MSK_IAM"));
  }
  EXPECT_TRUE(refused(SettingScope::node, "sasl.oauthbearer.allow.unverified.issuer", "true"));
  EXPECT_TRUE(refused(SettingScope::node, "authorizer.class.name", "com.example.Authorizer"));
  EXPECT_TRUE(refused(SettingScope::node, "sasl.enabled.mechanisms", "PLAIN,GSSAPI"));
  EXPECT_TRUE(refused(SettingScope::node, "cordoned.log.dirs", "/data/a"));
  EXPECT_TRUE(refused(SettingScope::node, "listener.name.internal.sasl.server.callback.handler.class", "a.B"));
  // Kafka's defaults enable nothing, so they are accepted.
  EXPECT_EQ(error_of(SettingScope::node, "ssl.client.auth", "none"), "");
  EXPECT_EQ(error_of(SettingScope::consumer, "security.protocol", "plaintext"), "");
  EXPECT_EQ(error_of(SettingScope::node, "delegation.token.secret.key", ""), "");
}

// SECURITY.md guarantees this.
TEST(Settings, each_security_setting_of_a_node_is_supported_or_refused) {
  constexpr std::string_view kWords[] = {"ssl.", "sasl.",       "secur", "auth",         "principal",
                                         "acl",  "super.users", "token", "policy.class", "config.providers"};
  // The first three need ottla.insecure.listeners, and ignoring the others takes no protection away.
  constexpr std::string_view kIgnored[] = {
      "security.inter.broker.protocol", "sasl.mechanism.inter.broker.protocol",  "sasl.mechanism.controller.protocol",
      "sasl.kerberos.service.name",     "ssl.endpoint.identification.algorithm", "ssl.allow.dn.changes",
      "ssl.allow.san.changes"};
  size_t count = 0;
  for (const Setting& setting : all_settings()) {
    const auto is_in_name = [&](std::string_view word) { return setting.name.find(word) != std::string_view::npos; };
    if (!setting.in(SettingScope::node) || std::ranges::none_of(kWords, is_in_name)) continue;
    ++count;
    EXPECT_EQ(setting.support == SettingSupport::supported || setting.support == SettingSupport::refused,
              std::ranges::count(kIgnored, setting.name) == 0)
        << setting.name;
    // Nothing takes a new value while the node runs.
    if (setting.support == SettingSupport::supported) {
      EXPECT_EQ(setting.mutability, SettingMutability::read_only) << setting.name;
    }
  }
  EXPECT_GT(count, 80U);
}

TEST(Settings, errors_never_contain_a_password) {
  int errors = 0;
  for (const Setting& setting : all_settings()) {
    if (!setting.is_sensitive()) continue;
    const auto checked = check_setting(setting, setting.name, "hunter2");
    if (checked.ok()) continue;
    ++errors;
    EXPECT_EQ(checked.error().text.find("hunter2"), std::string::npos) << checked.error().text;
  }
  EXPECT_EQ(errors, 3) << "the secrets that are refused: two for token requests, one for delegation";
}

TEST(Settings, errors_quote_values_for_a_log_line) {
  const std::string text = error_of(SettingScope::topic, "retention.ms", "\x1b[2J\n" + std::string(500, 'x'));
  EXPECT_EQ(text.find('\x1b'), std::string::npos);
  EXPECT_EQ(text.find('\n'), std::string::npos);
  EXPECT_LT(text.size(), 250U);
}

TEST(Settings, names_with_a_listener_prefix_are_understood) {
  const auto read = parse_setting_name(SettingScope::node, "listener.name.external.max.connections");
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read->setting->name, "max.connections");
  EXPECT_EQ(read->listener, "external");
  EXPECT_EQ(read->mechanism, "");
  const auto mechanism = parse_setting_name(SettingScope::node, "listener.name.external.plain.sasl.jaas.config");
  ASSERT_TRUE(mechanism.ok());
  EXPECT_EQ(mechanism->setting->name, "sasl.jaas.config");
  EXPECT_EQ(mechanism->mechanism, "plain");
  EXPECT_EQ(error_of(SettingScope::node, "listener.name.external.num.partitions", "1"),
            "num.partitions cannot be set for one listener");
  EXPECT_EQ(error_of(SettingScope::node, "listener.name.external.max.conections", "1"),
            "unknown node setting \"max.conections\"; the nearest is max.connections");
  EXPECT_NE(error_of(SettingScope::node, "listener.name.", "1"), "");
  EXPECT_NE(error_of(SettingScope::node, "listener.name..max.connections", "1"), "");
  EXPECT_NE(error_of(SettingScope::producer, "listener.name.external.max.connections", "1"), "");
}

TEST(Settings, addresses_are_parsed) {
  const auto six = read_listener("INTERNAL://[::1]:9092");
  ASSERT_TRUE(six.has_value());
  EXPECT_EQ(six->name, "INTERNAL");
  EXPECT_EQ(six->host, "::1");
  EXPECT_EQ(six->port, 9092);
  EXPECT_EQ(read_listener("PLAINTEXT://:0")->host, "");
  EXPECT_FALSE(read_listener("PLAINTEXT://host").has_value());
  EXPECT_FALSE(read_listener("PLAINTEXT://host:65536").has_value());
  EXPECT_FALSE(read_listener("PLAINTEXT://ho st:1").has_value());
  EXPECT_FALSE(read_listener("PLAINTEXT://::1:1").has_value());
  EXPECT_FALSE(read_listener("://host:1").has_value());
  const auto voter = read_voter("2@node-2:9093");
  ASSERT_TRUE(voter.has_value());
  EXPECT_EQ(voter->id, 2);
  EXPECT_EQ(voter->endpoint.host, "node-2");
  EXPECT_FALSE(read_voter("node-2:9093").has_value());
  EXPECT_FALSE(read_voter("-1@node-2:9093").has_value());
  EXPECT_FALSE(read_voter("1@:9093").has_value());
}

TEST(Settings, any_text_can_be_checked) {
  EXPECT_TRUE(rc::check([](const std::string& value) {
    for (const Setting& setting : all_settings()) (void)check_setting(setting, setting.name, value);
  }));
}

}  // namespace
}  // namespace ottla
