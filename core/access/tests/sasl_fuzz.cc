// Sends messages to the servers of SCRAM, PLAIN and OAUTHBEARER, and to SCRAM's client. The first byte chooses one, and
// each line after it is a message. An exchange may succeed only if the messages have the secret, or a proof that was
// made with it. The parser of JAAS gets every input, too.
#include <vector>

#include "core/access/jaas.h"
#include "core/access/plain.h"
#include "core/access/tests/sasl_testing.h"
#include "core/foundation/base/assert.h"

namespace ottla {

// The linker replaces pbkdf2() with this, because it would take nearly all of the time (.cmake/test_programs.cmake).
Digest hash_once(Sha2 kind, BytesView password, BytesView salt,
                 int32_t) __asm__("__wrap__ZN5ottla6pbkdf2ENS_4Sha2ENS_9BytesViewES1_i");
Digest hash_once(Sha2 kind, BytesView password, BytesView salt, int32_t) { return hmac(kind, password, salt); }

namespace {

using namespace sasl_testing;
using Messages = std::vector<std::string>;
using Outcome = SaslStep::Outcome;

std::string without_proof(const std::string& last) { return last.substr(0, last.rfind(",p=")); }

void try_scram_server(ScramMechanism mechanism, const Messages& messages) {
  NoEntropy entropy;
  const Password password(mechanism);
  ScramServer server(mechanism, password, "secret", entropy);
  const SaslStep first = server.evaluate(messages[0]);
  OTTLA_ASSERT(first.outcome != Outcome::done);
  for (size_t i = 1; i < messages.size(); ++i) {
    if (server.evaluate(messages[i]).outcome != Outcome::done) continue;
    OTTLA_ASSERT(first.outcome == Outcome::in_progress && is_alice(server.user()));
    OTTLA_ASSERT(messages[i] == password.prove(messages[0], first.response, without_proof(messages[i])));
  }
}

void try_scram_client(ScramMechanism mechanism, const Messages& messages) {
  NoEntropy entropy;
  ScramClient client(mechanism, "alice", "pencil", entropy);
  const std::string first = client.begin();
  const SaslStep last = client.evaluate(messages[0]);
  OTTLA_ASSERT(last.outcome != Outcome::done);
  if (last.outcome == Outcome::refused || messages.size() < 2 || client.evaluate(messages[1]).outcome != Outcome::done)
    return;
  const std::string from_salt = messages[0].substr(messages[0].find(",s=") + 3);
  const auto salt = base64_decode(from_salt.substr(0, from_salt.find(',')));
  OTTLA_ASSERT(salt.has_value());
  const Password password(mechanism, "pencil", salt->view().text());
  OTTLA_ASSERT(messages[1].starts_with(password.confirm(first, messages[0], without_proof(last.response))));
}

// Each message is an exchange of its own. Later ones meet the passwords that the server remembers.
void try_plain(const Messages& messages) {
  static const Password password(ScramMechanism::sha512);
  const std::string correct = plain_message("alice", "pencil");
  PasswordCache known;
  for (const std::string& message : messages) {
    PlainServer server([](ScramMechanism, std::string_view user) { return password(user); }, "secret", known);
    SaslStep step = server.evaluate(message);
    if (step.outcome == Outcome::needs_work) step = server.evaluate(step.work());
    OTTLA_ASSERT((step.outcome == Outcome::done) == (message == correct || message == "alice" + correct));
    OTTLA_ASSERT(step.outcome != Outcome::done || is_alice(server.user()));
  }
}

void try_bearer(const Messages& messages) {
  const FewTokens tokens;
  for (const std::string& message : messages) {
    BearerServer server(tokens, no_clock, is_alice);
    if (server.evaluate(message).outcome != Outcome::done) continue;
    const std::string& user = server.user();
    OTTLA_ASSERT((user == "carol" || user == "erin") &&
                 message.find("\1auth=Bearer of-" + user + "\1") != message.npos);
    OTTLA_ASSERT(message.starts_with("n,,\1") || message.starts_with("n,a=" + user + ",\1"));
  }
}

}  // namespace
}  // namespace ottla

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ottla;
  if (size == 0) return 0;
  (void)read_jaas_setting(BytesView(data, size).text()).ok();
  (void)read_jaas_file(BytesView(data, size).text(), "A").ok();
  Messages messages(1);
  for (const char byte : BytesView(data + 1, size - 1).text()) {
    if (byte == '\n') {
      messages.emplace_back();
    } else {
      messages.back() += byte;
    }
  }
  switch (data[0] % 6) {  // the corpus has digits here, and '0' counts as 0
    case 0: try_scram_server(ScramMechanism::sha256, messages); break;
    case 1: try_scram_server(ScramMechanism::sha512, messages); break;
    case 2: try_scram_client(ScramMechanism::sha256, messages); break;
    case 3: try_scram_client(ScramMechanism::sha512, messages); break;
    case 4: try_plain(messages); break;
    default: try_bearer(messages);
  }
  return 0;
}
