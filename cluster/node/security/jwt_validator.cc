#include "cluster/node/security/jwt_validator.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "core/base/base64.h"

namespace ottla {
namespace {

using Json = nlohmann::json;

// Base64 as URLs have it. Empty if it is malformed.
std::string from_base64url(std::string_view given) {
  std::string text(given);
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  text.append((4 - text.size() % 4) % 4, '=');
  const auto bytes = base64_decode(text);
  return bytes ? std::string(bytes->view().text()) : "";
}

// Text that is not JSON has no members.
Json parse_json(const std::string& text) { return Json::parse(text, nullptr, false); }

std::string text_in(const Json& object, const std::string& name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

std::optional<double> seconds_in(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_number()) return std::nullopt;
  return found->get<double>();
}

// The claim is one text, or a list of them.
bool is_for(const Json& claims, const std::vector<std::string>& audiences) {
  const auto is_ours = [&](const Json& audience) {
    return audience.is_string() && std::ranges::count(audiences, audience.get<std::string>()) != 0;
  };
  const auto found = claims.find("aud");
  return found != claims.end() &&
         (found->is_array() ? std::any_of(found->begin(), found->end(), is_ours) : is_ours(*found));
}

}  // namespace

Result<void, std::string> JwtValidator::load_jwks(const std::string& json) {
  const Json set = parse_json(json);
  const auto all = set.find("keys");
  if (all == set.end() || !all->is_array()) return Failure(std::string("expects a key set in JSON: {\"keys\": [...]}"));
  std::vector<Key> keys;
  for (const Json& jwk : *all) {
    const bool is_rsa = text_in(jwk, "kty") == "RSA";
    if (text_in(jwk, "use") == "enc" || (!is_rsa && text_in(jwk, "crv") != "P-256")) continue;
    const auto number = [&](const char* name) { return from_base64url(text_in(jwk, name)); };
    const auto key = is_rsa ? SigningKey::rsa(number("n"), number("e")) : SigningKey::p256(number("x"), number("y"));
    if (!key.ok()) return Failure("key \"" + text_in(jwk, "kid") + "\": " + key.error());
    if (!jwk.contains("alg") || text_in(jwk, "alg") == key->algorithm()) keys.push_back({text_in(jwk, "kid"), *key});
  }
  if (keys.empty() && !all->empty()) return Failure(std::string("has no key for RS256 or ES256"));
  keys_ = std::move(keys);
  return {};
}

Result<std::string, std::string> JwtValidator::subject_of(std::string_view token, Timestamp now) const {
  const auto refuse = [](const std::string& why) { return Failure("the token " + why); };
  if (std::ranges::count(token, '.') != 2) return refuse("is no JSON Web Token");
  const std::string_view signed_part = token.substr(0, token.rfind('.'));
  const Json header = parse_json(from_base64url(token.substr(0, token.find('.'))));
  // The key decides how the signature is checked. The token only names the key; one that names none may be of any.
  const auto matches_header = [&](const Key& key) {
    return key.key.algorithm() == text_in(header, "alg") &&
           (!header.contains("kid") || key.id == text_in(header, "kid"));
  };
  if (std::ranges::none_of(keys_, matches_header) || header.contains("crit"))
    return refuse("is not signed by a known key, with RS256 or ES256");
  const std::string signature = from_base64url(token.substr(signed_part.size() + 1));
  const auto verify_signature = [&](const Key& key) {
    return matches_header(key) && key.key.verify_signature(signed_part, signature);
  };
  if (std::ranges::none_of(keys_, verify_signature)) return refuse("has a wrong signature");

  const Json claims = parse_json(from_base64url(signed_part.substr(token.find('.') + 1)));
  if (text_in(claims, "iss") != options_.issuer) return refuse("is of another issuer than " + options_.issuer);
  if (!is_for(claims, options_.audiences)) return refuse("is for another audience");
  const double seconds = static_cast<double>(now.ms()) / 1000;
  const double skew = static_cast<double>(options_.skew.ms()) / 1000;
  if (seconds_in(claims, "exp").value_or(0) + skew <= seconds)
    return refuse("has expired, or does not say when it does");
  if (seconds_in(claims, "nbf").value_or(0) - skew > seconds) return refuse("does not count yet");
  return text_in(claims, options_.subject_claim);
}

}  // namespace ottla
