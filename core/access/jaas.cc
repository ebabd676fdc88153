#include "core/access/jaas.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/limits/authentication.h"

namespace ottla {
namespace {

constexpr std::string_view kKafkaModules = "org.apache.kafka.common.security.";
constexpr std::string_view kPlainLoginModule = "org.apache.kafka.common.security.plain.PlainLoginModule";
constexpr std::string_view kServerSection = "KafkaServer";
constexpr std::string_view kUserOption = "user_";

// By user. Nothing if no login module is one of Kafka's, so that the users are expected from elsewhere, such as LDAP.
using JaasPasswords = std::optional<std::map<std::string, std::string>>;

class JaasParser {
 public:
  explicit JaasParser(std::string_view text) : text_(text) { skip_blanks(); }

  [[nodiscard]] bool is_at_end() const { return at_ == text_.size(); }

  [[nodiscard]] Failure<std::string> expects(std::string_view what) const {
    const auto line = std::ranges::count(text_.substr(0, at_), '\n') + 1;
    return Failure("line " + std::to_string(line) + ": expects " + std::string(what));
  }

  bool take(char sign) {
    if (is_at_end() || text_[at_] != sign) return false;
    ++at_;
    skip_blanks();
    return true;
  }

  // A word, or a text in quotes.
  Result<std::string, std::string> word(std::string_view what) {
    if (!is_at_end() && (text_[at_] == '"' || text_[at_] == '\'')) return quoted_text();
    const size_t end = std::min(text_.find_first_of(" \t\r\n\f=;{}\"'/\\", at_), text_.size());
    if (end == at_) return expects(what);
    std::string found(text_.substr(at_, end - at_));
    at_ = end;
    skip_blanks();
    return found;
  }

  // Reads up to the end of a section or of the text.
  Result<JaasPasswords, std::string> modules() {
    JaasPasswords passwords;
    while (!is_at_end() && text_[at_] != '}') {
      OTTLA_TRY(const std::string name, word("the class of a login module"));
      OTTLA_TRY(auto users, users_of_module());
      if (!passwords && name.starts_with(kKafkaModules)) passwords.emplace();
      if (name == kPlainLoginModule) passwords->merge(users);
    }
    return passwords;
  }

 private:
  Result<std::map<std::string, std::string>, std::string> users_of_module() {
    constexpr std::string_view kFlags[] = {"required", "requisite", "sufficient", "optional"};
    constexpr std::string_view kFlag = "required, requisite, sufficient or optional after the login module";
    OTTLA_TRY(const std::string flag, word(kFlag));
    if (std::ranges::count(kFlags, lower_case(flag)) == 0) return expects(kFlag);
    std::map<std::string, std::string> users;
    while (!take(';')) {
      OTTLA_TRY(const std::string name, word("an option as name=\"value\", or ; after the last one"));
      if (!take('=')) return expects("= after the name of an option");
      OTTLA_TRY(std::string value, word("the value of an option"));
      if (name.starts_with(kUserOption)) users[name.substr(kUserOption.size())] = std::move(value);
    }
    return users;
  }

  Result<std::string, std::string> quoted_text() {
    constexpr std::string_view kEscapes = "abfnrtv";
    const char quote = text_[at_++];
    std::string found;
    for (; !is_at_end() && text_[at_] != quote && text_[at_] != '\n'; ++at_) {
      const bool is_escaped = text_[at_] == '\\' && at_ + 1 < text_.size();
      const char letter = text_[is_escaped ? ++at_ : at_];
      if (is_escaped && letter >= '0' && letter <= '7') return expects("a character instead of its octal code");
      found += is_escaped && kEscapes.contains(letter) ? "\a\b\f\n\r\t\v"[kEscapes.find(letter)] : letter;
    }
    if (!take(quote)) return expects("a closing quote");
    return found;
  }

  // Comments count as blanks. So does a backslash before one: Kafka's image pastes variables into a properties file,
  // where it continues the line.
  void skip_blanks() {
    while (true) {
      at_ = std::min(text_.find_first_not_of(" \t\r\n\f", at_), text_.size());
      const std::string_view begin = text_.substr(at_, 2);
      if (begin == "\\ " || begin == "\\\n" || begin == "\\\r") {
        ++at_;
        continue;
      }
      if (begin != "//" && begin != "/*") return;
      const std::string_view closing = begin == "//" ? "\n" : "*/";
      const size_t end = text_.find(closing, at_ + begin.size());
      at_ = end == std::string_view::npos ? text_.size() : end + closing.size();
    }
  }

  std::string_view text_;
  size_t at_ = 0;
};

Result<JaasUsers, std::string> hash_jaas_passwords(const JaasPasswords& passwords) {
  if (!passwords) return Failure("expects the login module " + std::string(kPlainLoginModule));
  if (passwords->size() > limits::kJaasUsersMax) {
    return Failure("has more than " + std::to_string(limits::kJaasUsersMax) +
                   " users; create them with `ottla user add` instead");
  }
  JaasUsers users;
  for (const auto& [user, password] : *passwords) {
    // The name can be the salt, because these credentials are never stored or sent.
    const Digest salted =
        pbkdf2(hash_of(JaasUsers::kMechanism), BytesView::of(password), BytesView::of(user), kScramIterationsMin);
    users.credentials[user] = make_credential(JaasUsers::kMechanism, salted.view().text(), user, kScramIterationsMin);
  }
  return users;
}

}  // namespace

Result<JaasUsers, std::string> read_jaas_setting(std::string_view text) {
  JaasParser parser(text);
  OTTLA_TRY(const JaasPasswords passwords, parser.modules());
  if (!parser.is_at_end()) return parser.expects("the class of a login module");
  return hash_jaas_passwords(passwords);
}

Result<JaasUsers, std::string> read_jaas_file(std::string_view text, std::string_view listener) {
  JaasParser parser(text);
  std::map<std::string, JaasPasswords, std::less<>> sections;
  while (!parser.is_at_end()) {
    OTTLA_TRY(const std::string name, parser.word("the name of a section"));
    if (sections.contains(name)) return parser.expects("each section only once");
    if (!parser.take('{')) return parser.expects("{ after the name of a section");
    OTTLA_TRY(sections[name], parser.modules());
    if (!parser.take('}') || !parser.take(';')) return parser.expects("}; at the end of a section");
  }
  const std::string own = lower_case(listener) + "." + std::string(kServerSection);
  const auto section = sections.contains(own) ? sections.find(own) : sections.find(kServerSection);
  if (section == sections.end()) return Failure("expects a section " + std::string(kServerSection) + " or " + own);
  // Java puts a system property there. Taken literally, it would be a password that everybody can guess.
  const auto has_property = [](const auto& user) { return user.second.contains("${"); };
  if (section->second && std::ranges::any_of(*section->second, has_property)) {
    return Failure(
        std::string("a password refers to a Java property, as ${name}; write the password itself, or use "
                    "sasl.jaas.config with ${env:NAME}"));
  }
  return hash_jaas_passwords(section->second);
}

}  // namespace ottla
