#include "cluster/server/node/security/jwt_validator.h"

#include <algorithm>
#include <span>

#include "core/foundation/base/base64.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/authentication.h"
#include "core/foundation/model/quoted.h"

namespace ottla {
namespace {

constexpr size_t kKeysTriedMax = 4;  // for one token; each may take a millisecond of the loop

// Returns an empty string if the text is malformed.
std::string from_base64url(std::string_view text) {
  const auto bytes = base64url_decode(text);
  return bytes ? std::string(bytes->view().text()) : "";
}

// Text that is not JSON has no members.
JsonValue parse_part(std::string_view base64url) { return parse_json(from_base64url(base64url)).value_or(JsonValue()); }

std::string text_in(const JsonValue& object, std::string_view name) {
  const JsonValue* found = object.find(name);
  return found != nullptr && found->is_string() ? found->text() : "";
}

double seconds_in(const JsonValue& object, std::string_view name) {
  const JsonValue* found = object.find(name);
  return found == nullptr ? 0 : found->real().value_or(0);
}

// A claim is one value, or a list of them.
std::span<const JsonValue> values_of(const JsonValue* claim) {
  if (claim == nullptr || claim->is_null()) return {};
  return claim->is_array() ? std::span(claim->elements()) : std::span(claim, 1);
}

// The name of a claim may have dots. If no claim has the whole name, they lead into objects.
const JsonValue* find_claim(const JsonValue& claims, std::string_view path) {
  if (const JsonValue* found = claims.find(path)) return found;
  const size_t dot = path.find('.');
  const JsonValue* outer = dot == path.npos ? nullptr : claims.find(path.substr(0, dot));
  return outer == nullptr ? nullptr : find_claim(*outer, path.substr(dot + 1));
}

// To leave a group out could let its user pass an ACL that denies.
Result<std::string, std::string> groups_in(const JsonValue& claims, const std::string& claim) {
  std::string groups;
  if (claim.empty()) return groups;
  // Entra ID does that for a user with many groups.
  if (const JsonValue* elsewhere = claims.find("_claim_names");
      elsewhere != nullptr && elsewhere->find(claim) != nullptr)
    return Failure("only refers to its claim " + claim);
  for (const JsonValue& group : values_of(find_claim(claims, claim))) {
    if (!group.is_string() || group.text().find_first_of(std::string_view("\n\0", 2)) != std::string::npos)
      return Failure("has something other than names in its claim " + claim);
    groups += group.text() + "\n";
  }
  if (groups.size() > limits::kTokenGroupsSizeMax) return Failure("has too many groups in its claim " + claim);
  return groups;
}

}  // namespace

Result<std::vector<IssuerKey>, std::string> read_jwks(std::string_view json) {
  const JsonValue set = parse_json(json).value_or(JsonValue());
  const JsonValue* all = set.find("keys");
  if (all == nullptr || !all->is_array()) return Failure(std::string("expects a key set in JSON: {\"keys\": [...]}"));
  if (all->elements().size() > limits::kTokenKeysMax)
    return Failure("has more than " + std::to_string(limits::kTokenKeysMax) + " keys");
  std::vector<IssuerKey> keys;
  std::string problem = "has no key for RS256, PS256 or ES256";
  for (const JsonValue& jwk : all->elements()) {
    const bool is_rsa = text_in(jwk, "kty") == "RSA";
    if (text_in(jwk, "use") == "enc" || (!is_rsa && text_in(jwk, "crv") != "P-256")) continue;
    const auto number = [&](const char* name) { return from_base64url(text_in(jwk, name)); };
    const auto key = is_rsa ? SigningKey::rsa(number("n"), number("e")) : SigningKey::p256(number("x"), number("y"));
    if (!key.ok()) {
      problem = "key " + ottla::quoted(text_in(jwk, "kid")) + ": " + key.error();
    } else if (jwk.find("alg") == nullptr || key->supports(text_in(jwk, "alg"))) {
      keys.push_back({text_in(jwk, "kid"), text_in(jwk, "alg"), *key});
    }
  }
  if (keys.empty() && !all->elements().empty()) return Failure(std::move(problem));
  return keys;
}

Result<TokenClaims, TokenRefusal> JwtValidator::validate(std::string_view token, Timestamp now) const {
  const auto refuse = [this](const std::string& why, bool lacks_key = false) {
    return Failure(TokenRefusal{"the token " + why, lacks_key && fetch_ != nullptr});
  };
  if (std::ranges::count(token, '.') != 2) return refuse("is not a JSON Web Token");
  const std::string_view signed_part = token.substr(0, token.rfind('.'));
  const JsonValue header = parse_part(token.substr(0, token.find('.')));
  const std::string algorithm = text_in(header, "alg");
  const std::string id = text_in(header, "kid");
  const bool names_key = header.find("kid") != nullptr;
  const bool is_supported =
      (algorithm == "RS256" || algorithm == "PS256" || algorithm == "ES256") && header.find("crit") == nullptr;
  // The key limits how the signature is checked. The token only names the key; one that names none may be of any.
  const auto matches_header = [&](const IssuerKey& key) {
    return key.key.supports(algorithm) && (key.algorithm.empty() || key.algorithm == algorithm) &&
           (!names_key || key.id == id);
  };
  if (!is_supported || std::ranges::none_of(keys_, matches_header))
    return refuse("is not signed by a known key, with RS256, PS256 or ES256", is_supported);
  const std::string signature = from_base64url(token.substr(signed_part.size() + 1));
  size_t tried_count = 0;
  const auto verify_signature = [&](const IssuerKey& key) {
    return matches_header(key) && ++tried_count <= kKeysTriedMax &&
           key.key.verify_signature(algorithm, signed_part, signature);
  };
  if (std::ranges::none_of(keys_, verify_signature)) return refuse("has a wrong signature", !names_key);

  const JsonValue claims = parse_part(signed_part.substr(token.find('.') + 1));
  if (text_in(claims, "iss") != options_.issuer) return refuse("is from an issuer other than " + options_.issuer);
  const auto is_ours = [&](const JsonValue& audience) {
    return audience.is_string() && std::ranges::count(options_.audiences, audience.text()) != 0;
  };
  if (std::ranges::none_of(values_of(claims.find("aud")), is_ours)) return refuse("is for another audience");
  const double seconds = static_cast<double>(now.ms()) / 1000;
  const double skew = static_cast<double>(options_.skew.ms()) / 1000;
  const double seconds_left = seconds_in(claims, "exp") + skew - seconds;
  if (seconds_left <= 0) return refuse("has expired, or has no expiration time");
  if (seconds_in(claims, "nbf") - skew > seconds) return refuse("is not valid yet");
  auto groups = groups_in(claims, options_.groups_claim);
  if (!groups.ok()) return refuse(groups.error());
  constexpr double kSecondsMax = 1e9;  // the conversion must not overflow
  return TokenClaims{text_in(claims, options_.subject_claim), std::move(*groups),
                     Duration::from_ms(static_cast<int64_t>(std::min(seconds_left, kSecondsMax) * 1000))};
}

}  // namespace ottla
