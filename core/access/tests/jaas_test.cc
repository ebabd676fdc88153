#include "core/access/jaas.h"

#include <gtest/gtest.h>

#include "core/access/plain.h"
#include "core/foundation/model/limits/authentication.h"

namespace ottla::jaas_test {
namespace {

constexpr const char* kPlain = "org.apache.kafka.common.security.plain.PlainLoginModule required ";
constexpr const char* kScram = "org.apache.kafka.common.security.scram.ScramLoginModule required ";
using Read = Result<JaasUsers, std::string>;

Read setting(const std::string& options) { return read_jaas_setting(kPlain + options); }
std::string section(const std::string& name, const std::string& options) {
  return name + " {\n  " + kPlain + options + "\n};\n";
}

// The names of the users, or the error.
std::string names(const Read& read) {
  if (!read.ok()) return read.error();
  std::string text;
  for (const auto& [name, credential] : read->credentials) text += "[" + name + "]";
  return text;
}

bool accepts(const Read& read, const std::string& user, const std::string& password) {
  PasswordCache known;
  PlainServer server([&](ScramMechanism, std::string_view) { return read->credentials.at(user); }, "secret", known);
  return server.evaluate(server.evaluate(plain_message(user, password)).work()).outcome == SaslStep::Outcome::done;
}

TEST(Jaas, only_the_user_options_of_the_plain_module_are_users) {
  EXPECT_EQ(names(setting(R"(username="broker" password="x" user_ann="a" "user_b@c"=b;)")), "[ann][b@c]");
  EXPECT_EQ(names(read_jaas_setting(std::string(kScram) + "user_eve=e; " + kPlain + "user_ann=a;")), "[ann]")
      << "an option of another module became a user";
  EXPECT_EQ(names(read_jaas_setting(std::string(kScram) + ";")), "");
}

TEST(Jaas, comments_and_continued_lines_are_blanks) {
  EXPECT_EQ(names(setting("\\\n user_ann = \"a\" // user_eve=\"e\"\n /* user_joe=j */ \\ user_bob='b';")),
            "[ann][bob]");
}

TEST(Jaas, a_password_is_all_that_is_in_its_quotes) {
  const Read read = setting(R"(user_ann="a\"b\\ //;={ user_eve=e\t" user_bob='it"s';)");
  ASSERT_EQ(names(read), "[ann][bob]");
  EXPECT_TRUE(accepts(read, "ann", "a\"b\\ //;={ user_eve=e\t"));
  EXPECT_TRUE(accepts(read, "bob", "it\"s"));
  EXPECT_FALSE(accepts(read, "ann", "a"));
  EXPECT_FALSE(accepts(read, "ann", "it\"s"));
}

TEST(Jaas, the_section_of_a_listener_replaces_the_common_one) {
  const std::string file = section("Client", "user_eve=e;") + section("KafkaServer", "user_ann=a;") +
                           section("outside.KafkaServer", "user_bob=b;");
  EXPECT_EQ(names(read_jaas_file(file, "INSIDE")), "[ann]");
  EXPECT_EQ(names(read_jaas_file(file, "OUTSIDE")), "[bob]") << "a listener got the users of another section";
  EXPECT_EQ(names(read_jaas_file(section("Client", "user_eve=e;"), "A")),
            "expects a section KafkaServer or a.KafkaServer");
}

TEST(Jaas, refuses_what_java_would_read_differently) {
  EXPECT_FALSE(read_jaas_file(section("KafkaServer", R"(user_ann="${password}";)"), "A").ok())
      << "a reference became a password";
  EXPECT_FALSE(setting(R"(user_ann="\101";)").ok());
  EXPECT_FALSE(read_jaas_setting("com.example.LdapLoginModule required;").ok());
  EXPECT_FALSE(read_jaas_file(section("KafkaServer", ";") + section("KafkaServer", ";"), "A").ok());
}

TEST(Jaas, a_file_that_is_cut_anywhere_is_an_error_without_its_words) {
  const std::string file = section("KafkaServer", "user_ann=\"hunter2\" /* */ user_bob=hunter2;");
  for (size_t size = 0; size < file.size() - 1; ++size) {
    const Read read = read_jaas_file(file.substr(0, size), "A");
    ASSERT_FALSE(read.ok()) << size;
    EXPECT_FALSE(read.error().contains("hunter")) << read.error();
  }
  EXPECT_EQ(names(setting("\nuser_ann hunter2;")), "line 2: expects = after the name of an option");
}

TEST(Jaas, the_number_of_users_has_a_limit) {
  std::string options;
  for (size_t i = 0; i <= limits::kJaasUsersMax; ++i) options += "user_" + std::to_string(i) + "=p ";
  EXPECT_TRUE(names(setting(options + ";")).starts_with("has more than 1000 users"));
}

}  // namespace
}  // namespace ottla::jaas_test
