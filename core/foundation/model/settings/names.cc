// Resolves names of settings as people write them: with a prefix, misspelt, from another scope or an older Kafka.
#include <algorithm>

#include "core/foundation/base/split.h"
#include "core/foundation/model/edit_distance.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/quoted.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla {
namespace {

// Names without a row, with advice for those who write them. A name that ends in a dot is a prefix.
struct FormerName {
  std::string_view name;
  std::string_view why;
};

constexpr FormerName kFormerNames[] = {
    {"zookeeper.", "there is no ZooKeeper; the quorum is configured with controller.quorum.voters"},
    {"confluent.", "it belongs to another product"},
    {"rsm.config.", "tiered storage is built in; set ottla.remote.url to a bucket"},
    {"rlmm.config.", "the metadata log has the state of remote logs"},
    {"config.providers.", "no Java class is loaded; the ottla program resolves ${env:...} and ${file:...} itself"},
    {"producer.", "it is a client setting, not a node setting"},
    {"consumer.", "it is a client or group setting, not a node setting"},
    {"admin.", "it is a client setting, not a node setting"},
    {"password.encoder.", "nothing secret is stored in the metadata"},
    {"inter.broker.protocol.version", "Kafka 4 dropped it; the finalized metadata.version determines it"},
    {"log.message.format.version", "Kafka 4 dropped it; batches are stored in format 2"},
    {"message.format.version", "Kafka 4 dropped it; batches are stored in format 2"},
    {"log.message.downconversion.enable", "Kafka 4 dropped it; batches are sent in format 2"},
    {"message.downconversion.enable", "Kafka 4 dropped it; batches are sent in format 2"},
    {"log.message.timestamp.difference.max.ms",
     "Kafka 4 dropped it; use log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms"},
    {"message.timestamp.difference.max.ms",
     "Kafka 4 dropped it; use message.timestamp.before.max.ms and message.timestamp.after.max.ms"},
    {"broker.id.generation.enable", "Kafka 4 dropped it; node.id must be set"},
    {"reserved.broker.max.id", "Kafka 4 dropped it; node.id must be set"},
    {"control.plane.listener.name", "Kafka 4 dropped it; use controller.listener.names"},
    {"offsets.commit.required.acks", "Kafka 4 dropped it; commits wait for the ISR"},
    {"delegation.token.master.key", "Kafka 4 dropped it; delegation tokens are not implemented"},
};

const FormerName* find_former(SettingScope scope, std::string_view name) {
  if (scope != SettingScope::node && scope != SettingScope::topic) return nullptr;
  for (const SettingScope other : kSettingScopes) {
    if (find_setting(other, name) != nullptr) return nullptr;  // an error about the scope says more
  }
  for (const FormerName& former : kFormerNames) {
    if (former.name.ends_with('.') ? name.starts_with(former.name) : name == former.name) return &former;
  }
  return nullptr;
}

// Compares words between dots. They count as the same when one begins with the other, or when a single typo separates
// them.
bool is_same_word(std::string_view a, std::string_view b) {
  constexpr size_t kPrefixMin = 3;  // letters; shorter beginnings fit too many words
  const size_t shorter = std::min(a.size(), b.size());
  if (shorter >= kPrefixMin && a.substr(0, shorter) == b.substr(0, shorter)) return true;
  return a == b || (shorter > kPrefixMin && edit_distance(a, b, 2) < 2);
}

struct WordOverlap {
  size_t shared = 0;
  size_t words = 0;  // in both names
  // Whether a larger share of the words is common.
  [[nodiscard]] bool is_closer_than(const WordOverlap& other) const {
    return shared * other.words > other.shared * words;
  }
};

WordOverlap word_overlap(std::string_view a, std::string_view b) {
  WordOverlap found;
  for (std::string_view rest = b; !rest.empty(); take_token(rest, '.')) ++found.words;
  while (!a.empty()) {
    const std::string_view word = take_token(a, '.');
    ++found.words;
    bool is_shared = false;
    for (std::string_view rest = b; !rest.empty() && !is_shared;) is_shared = is_same_word(word, take_token(rest, '.'));
    found.shared += is_shared ? 1 : 0;
  }
  return found;
}

// Finds the setting that shares most words with the name, for people who remember words and not spelling. More than
// half of the words of both names must be common.
std::string_view nearest_by_words(SettingScope scope, std::string_view name) {
  WordOverlap best{1, 4};
  std::string_view nearest;
  if (name.size() > kComparedNameSizeMax) return nearest;
  for (const Setting& setting : all_settings()) {
    if (!setting.in(scope)) continue;
    const WordOverlap found = word_overlap(name, setting.name);
    if (!found.is_closer_than(best)) continue;
    best = found;
    nearest = setting.name;
  }
  return nearest;
}

SettingError unknown(SettingScope scope, std::string_view name) {
  // Somebody has put another separator before the value, which may be a secret.
  if (const size_t end = name.find_first_of(" \t:"); end != name.npos)
    return {ErrorCode::unknown_setting,
            quoted(name.substr(0, end + 1)) + ": a setting's name cannot contain a space or a colon"};
  std::string text = "unknown " + std::string(scope_name(scope)) + " setting " + quoted(name);
  for (const SettingScope other : kSettingScopes) {
    const Setting* elsewhere = find_setting(other, name);
    if (elsewhere == nullptr) continue;
    text += "; it is a setting of scope " + std::string(scope_name(other));
    if (scope == SettingScope::node && !elsewhere->fallbacks.empty()) {
      text += ", for which a node has ";
      text += elsewhere->fallbacks.substr(0, elsewhere->fallbacks.find(' '));
    }
    return {ErrorCode::unknown_setting, text};
  }
  const std::string_view nearest = nearest_setting(scope, name);
  if (!nearest.empty()) text += "; the nearest is " + std::string(nearest);
  return {ErrorCode::unknown_setting, text};
}

// The characters of RFC 4422, in upper or lower case.
bool is_mechanism_name(std::string_view name) { return is_listener_name(name); }

// Reads what follows "listener.name.": "<listener>.<name>" or "<listener>.<mechanism>.<name>".
Result<SettingName, SettingError> read_listener_setting(std::string_view whole, std::string_view rest) {
  const size_t dot = rest.find('.');
  const std::string_view listener = rest.substr(0, dot);
  if (dot == std::string_view::npos || !is_listener_name(listener)) {
    return Failure(
        SettingError{ErrorCode::unknown_setting, quoted(whole) + ": expects listener.name.<listener>.<setting>"});
  }
  std::string_view name = rest.substr(dot + 1);
  std::string_view mechanism;
  const Setting* setting = find_setting(SettingScope::node, name);
  if (setting == nullptr) {
    const size_t next = name.find('.');
    if (next != std::string_view::npos) {
      const std::string_view after = name.substr(next + 1);
      const bool may_have_mechanism = after.starts_with("sasl.") || after == "connections.max.reauth.ms";
      if (may_have_mechanism && is_mechanism_name(name.substr(0, next))) {
        mechanism = name.substr(0, next);
        name = after;
        setting = find_setting(SettingScope::node, name);
      }
    }
  }
  if (setting == nullptr) return Failure(unknown(SettingScope::node, name));
  if (!setting->per_listener) {
    return Failure(SettingError{ErrorCode::unknown_setting, std::string(name) + " cannot be set for one listener"});
  }
  // Of the supported settings, only those of tokens and of JAAS belong to a mechanism.
  const bool is_of_tokens = mechanism == "oauthbearer" && name.starts_with("sasl.oauthbearer.");
  if (!mechanism.empty() && !is_of_tokens && name != "sasl.jaas.config" &&
      setting->support == SettingSupport::supported) {
    return Failure(SettingError{ErrorCode::unknown_setting,
                                std::string(name) + " cannot be set for the mechanism " + std::string(mechanism)});
  }
  return SettingName{setting, listener, mechanism};
}

}  // namespace

std::string_view nearest_setting(SettingScope scope, std::string_view name) {
  size_t best = std::clamp<size_t>(name.size() / 4 + 1, 3, 6);  // a larger distance is no typo
  std::string_view nearest;
  for (const Setting& setting : all_settings()) {
    if (!setting.in(scope)) continue;
    const size_t found = edit_distance(name, setting.name, best);
    if (found < best) {
      best = found;
      nearest = setting.name;
    }
  }
  return nearest.empty() ? nearest_by_words(scope, name) : nearest;
}

Result<SettingName, SettingError> parse_setting_name(SettingScope scope, std::string_view name) {
  if (name.size() > limits::kSettingNameSizeMax) {
    return Failure(SettingError{ErrorCode::unknown_setting, "a setting's name is too long"});
  }
  if (const Setting* setting = find_setting(scope, name)) return SettingName{setting, {}, {}};
  constexpr std::string_view kListenerPrefix = "listener.name.";
  if (scope == SettingScope::node && name.starts_with(kListenerPrefix)) {
    return read_listener_setting(name, name.substr(kListenerPrefix.size()));
  }
  if (const FormerName* former = find_former(scope, name)) {
    return Failure(
        SettingError{ErrorCode::unsupported_setting, quoted(name) + " is refused: " + std::string(former->why)});
  }
  return Failure(unknown(scope, name));
}

}  // namespace ottla
