#include "core/access/scram.h"

#include <charconv>
#include <utility>

#include "core/foundation/base/base64.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/authentication.h"

namespace ottla {
namespace {

constexpr std::string_view kRefused = "wrong user or password";

size_t size_of(Sha2 hash) { return hash == Sha2::sha256 ? 32 : 64; }

std::string text_of(const Digest& digest) { return std::string(digest.view().text()); }
std::string sign(Sha2 hash, std::string_view key, std::string_view text) {
  return text_of(hmac(hash, BytesView::of(key), BytesView::of(text)));
}
std::string digest_of(Sha2 hash, std::string_view text) { return text_of(sha2(hash, BytesView::of(text))); }

std::string xor_bytes(std::string a, std::string_view b) {
  for (size_t i = 0; i < a.size(); ++i) a[i] = static_cast<char>(a[i] ^ b[i]);
  return a;
}

std::string make_nonce(Entropy& entropy) {
  uint8_t bytes[24];
  entropy.fill(bytes);
  return base64_encode({bytes, sizeof bytes});
}

// Takes the attribute `name` and its value off the front of a message: "r=abc,s=..." for 'r'.
std::optional<std::string_view> take_attribute(std::string_view& message, char name) {
  if (message.size() < 2 || message[0] != name || message[1] != '=') return std::nullopt;
  return take_token(message, ',').substr(2);
}

// In a user's name, "=2C" stands for a comma and "=3D" for an equals sign.
std::optional<std::string> read_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const bool escaped = text.starts_with("=2C") || text.starts_with("=3D");
    if (text.front() == '=' && !escaped) return std::nullopt;
    name += !escaped ? text.front() : text[2] == 'C' ? ',' : '=';
    text.remove_prefix(escaped ? 3 : 1);
  }
  return name;
}
std::string write_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == ',' || c == '=') {
      text += c == ',' ? "=2C" : "=3D";
    } else {
      text += c;
    }
  }
  return text;
}

std::optional<std::string> decode(std::string_view text) {
  const auto bytes = base64_decode(text);
  if (!bytes) return std::nullopt;
  return std::string(bytes->view().text());
}

}  // namespace

std::string_view mechanism_name(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramMechanism> find_scram_mechanism(std::string_view name) {
  for (const auto mechanism : {ScramMechanism::sha256, ScramMechanism::sha512}) {
    if (name == mechanism_name(mechanism)) return mechanism;
  }
  return std::nullopt;
}

ScramCredential make_credential(ScramMechanism mechanism, std::string_view salted_password, std::string_view salt,
                                int32_t iterations) {
  const Sha2 hash = hash_of(mechanism);
  return {.salt = std::string(salt),
          .stored_key = digest_of(hash, sign(hash, salted_password, "Client Key")),
          .server_key = sign(hash, salted_password, "Server Key"),
          .iterations = iterations};
}

// --- The server

ScramServer::ScramServer(ScramMechanism mechanism, Find find, std::string_view secret, Entropy& entropy)
    : hash_(hash_of(mechanism)), find_(std::move(find)), secret_(secret), nonce_(make_nonce(entropy)) {}

SaslStep ScramServer::evaluate(std::string_view message) {
  if (message.size() > limits::kScramMessageSizeMax)
    return SaslStep::refuse("a message of more than " + std::to_string(limits::kScramMessageSizeMax) + " bytes");
  return std::exchange(has_begun_, true) ? check(message) : begin(message);
}

SaslStep ScramServer::begin(std::string_view message) {
  // The header says whether the exchange is bound to a TLS channel ("p=..."), which nobody offers here, and may name an
  // authorization identity.
  const size_t flag_end = message.find(',');
  const size_t header_end = flag_end == message.npos ? message.npos : message.find(',', flag_end + 1);
  if (header_end == message.npos || (!message.starts_with("n,") && !message.starts_with("y,")))
    return SaslStep::refuse("a malformed first message");
  const std::string_view authzid = message.substr(flag_end + 1, header_end - flag_end - 1);
  header_ = message.substr(0, header_end + 1);
  const std::string_view bare = message.substr(header_end + 1);
  std::string_view rest = bare;
  const auto name = take_attribute(rest, 'n');
  const auto nonce = take_attribute(rest, 'r');
  const auto user = name ? read_name(*name) : std::nullopt;
  if (!user || user->empty() || user->size() > kUserNameSizeMax || !nonce || nonce->empty())
    return SaslStep::refuse("a malformed first message");
  user_ = *user;
  if (!authzid.empty() && authzid != "a=" + std::string(*name)) return SaslStep::refuse("tried to act as another user");
  if (rest.find("tokenauth=true") != rest.npos) return SaslStep::refuse("delegation tokens are not supported");

  credential_ = find_(user_);
  const std::string salt = credential_ ? credential_->salt : sign(hash_, secret_, user_).substr(0, kScramSaltSize);
  const int32_t iterations = credential_ ? credential_->iterations : kScramIterationsMin;
  client_nonce_ = *nonce;
  nonce_ = client_nonce_ + nonce_;
  const std::string response =
      "r=" + nonce_ + ",s=" + base64_encode(BytesView::of(salt)) + ",i=" + std::to_string(iterations);
  messages_ = std::string(bare) + "," + response + ",";
  return {SaslStep::Outcome::in_progress, response, {}};
}

SaslStep ScramServer::check(std::string_view message) {
  const size_t proof_at = message.rfind(",p=");
  if (nonce_.empty() || messages_.empty() || proof_at == message.npos)
    return SaslStep::refuse("a malformed last message");
  const std::string_view without_proof = message.substr(0, proof_at);
  std::string_view rest = without_proof;
  const auto header = take_attribute(rest, 'c');
  const auto nonce = take_attribute(rest, 'r');
  const auto proof = decode(message.substr(proof_at + 3));
  if (!header || decode(*header) != header_ || !nonce || !proof || proof->size() != size_of(hash_))
    return SaslStep::refuse("a malformed last message");
  // librdkafka before 2.6.1 puts its own part in front once more.
  if (*nonce != nonce_ && *nonce != client_nonce_ + nonce_)
    return SaslStep::refuse("the nonce belongs to another exchange");

  // An unknown user's proof is compared, too, so that it takes as long.
  const ScramCredential known = credential_.value_or(
      ScramCredential{.salt = {}, .stored_key = std::string(size_of(hash_), '\0'), .server_key = "-"});
  const std::string signed_text = std::exchange(messages_, {}) + std::string(without_proof);
  const std::string client_key = xor_bytes(*proof, sign(hash_, known.stored_key, signed_text));
  const bool is_valid =
      constant_time_equal(BytesView::of(digest_of(hash_, client_key)), BytesView::of(known.stored_key));
  const std::string signature = sign(hash_, known.server_key, signed_text);
  if (!is_valid || !credential_) return SaslStep::refuse(std::string(kRefused));
  return {SaslStep::Outcome::done, "v=" + base64_encode(BytesView::of(signature)), {}};
}

// --- The client

ScramClient::ScramClient(ScramMechanism mechanism, std::string user, std::string password, Entropy& entropy)
    : hash_(hash_of(mechanism)), user_(std::move(user)), password_(std::move(password)), nonce_(make_nonce(entropy)) {}

std::string ScramClient::begin() {
  first_ = "n=" + write_name(user_) + ",r=" + nonce_;
  return "n,," + first_;
}

SaslStep ScramClient::evaluate(std::string_view message) {
  if (!signature_.empty()) {
    const auto signature = take_attribute(message, 'v');
    if (!signature || decode(*signature) != signature_)
      return SaslStep::refuse("the server could not prove that it knows the password; it may be the wrong server");
    return {SaslStep::Outcome::done, {}, {}};
  }
  std::string_view rest = message;
  const auto nonce = take_attribute(rest, 'r');
  const auto encoded_salt = take_attribute(rest, 's');
  const auto count = take_attribute(rest, 'i');
  const auto salt = encoded_salt ? decode(*encoded_salt) : std::nullopt;
  int32_t iterations = 0;
  if (count) std::from_chars(count->data(), count->data() + count->size(), iterations);
  // A server that names few iterations may want to guess the password from the proof, and one that names many to keep
  // us busy.
  if (!nonce || !nonce->starts_with(nonce_) || nonce->size() == nonce_.size() || !salt ||
      iterations < kScramIterationsMin || iterations > kScramIterationsMax)
    return SaslStep::refuse("the server's response is malformed, or asks for too few iterations or too many");
  const std::string salted = text_of(pbkdf2(hash_, BytesView::of(password_), BytesView::of(*salt), iterations));
  const std::string client_key = sign(hash_, salted, "Client Key");
  const std::string last = "c=" + base64_encode(BytesView::of("n,,")) + ",r=" + std::string(*nonce);
  const std::string signed_text = first_ + "," + std::string(message) + "," + last;
  const std::string proof = xor_bytes(client_key, sign(hash_, digest_of(hash_, client_key), signed_text));
  signature_ = sign(hash_, sign(hash_, salted, "Server Key"), signed_text);
  return {SaslStep::Outcome::in_progress, last + ",p=" + base64_encode(BytesView::of(proof)), {}};
}

}  // namespace ottla
