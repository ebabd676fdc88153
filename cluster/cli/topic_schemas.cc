#include "cluster/cli/topic_schemas.h"

#include <algorithm>
#include <cstdio>
#include <set>

#include "cluster/cli/admin/registry_requests.h"
#include "core/coordinators/registry/guid.h"
#include "core/foundation/model/limits/schema_clients.h"

namespace ottla::cli {

TopicSubject::TopicSubject(const ClientSettings& settings, std::shared_ptr<SharedClient> cluster,
                           const std::string& topic, bool of_keys)
    : name_(topic + (of_keys ? "-key" : "-value")),
      registry_(expect_ok(RegistryClient::open(settings, std::move(cluster)))) {}

template <class T>
std::optional<T> TopicSubject::found(Result<T, ClientError> result) const {
  if (result.ok()) return std::move(*result);
  if (result.error().code == ErrorCode::resource_not_found) return std::nullopt;
  throw CommandError("cannot look up the subject " + name_ + ": " + std::string(error_name(result.error().code)) +
                     ": " + result.error().text + "; use --raw for raw bytes, or " + kRegistryOption +
                     " for another registry");
}

// A registry that nobody has used stays untouched, and need not be reachable.
bool TopicSubject::may_exist() const {
  if (!found(registry_->may_have_schemas(registry_deadline())).value_or(false)) return false;
  if (!found(registry_->url(registry_deadline())).value_or("").empty()) return true;
  // A registry without authentication listens on loopback, and other machines are not told about it.
  static bool has_warned = false;
  if (!std::exchange(has_warned, true)) {
    (void)std::fprintf(stderr,
                       "ottla: the cluster has schemas, but its registry is disabled or unreachable, so raw bytes are "
                       "used; specify a registry with %s, or pass --raw\n",
                       kRegistryOption);
  }
  return false;
}

std::optional<JsonValue> TopicSubject::get(const std::string& target) const {
  return found(registry_->call("GET", target, "", registry_deadline()));
}

// The client may read this subject. So a schema that it may not read is none of its versions.
std::optional<JsonValue> TopicSubject::get_if_allowed(const std::string& target) const {
  auto response = registry_->call("GET", target, "", registry_deadline());
  if (!response.ok() && response.error().code == ErrorCode::topic_authorization_failed) return std::nullopt;
  return found(std::move(response));
}

bool TopicSubject::exists() const { return may_exist() && get(subject_path(name_) + "/versions?deleted=true"); }

ClientSchemaPtr TopicSubject::latest() const {
  // The versions come first, because a missing reference is "not found", too.
  if (!may_exist() || !get(subject_path(name_) + "/versions")) return nullptr;
  return expect_ok(registry_->by_version(name_, RegistryClient::kLatest, registry_deadline()));
}

bool TopicSubject::has_id(int32_t id) const {
  if (id < 0) return false;
  const auto users =
      get_if_allowed("/schemas/ids/" + std::to_string(id) + "/versions?deleted=true&subject=" + percent_encode(name_));
  std::set<int32_t> tried;  // versions
  // The URL may choose a context, which the names have then.
  return users && std::ranges::any_of(users->elements(), [&](const JsonValue& user) {
           const std::string_view subject = text_member(user, "subject").value_or("");
           if (subject.substr(context_prefix(subject).size()) == name_) return true;
           // This subject may be an alias of that one.
           const int32_t number = integer_member(user, "version").value_or(0);
           if (number < 1 || !tried.insert(number).second) return false;
           const auto own = get(subject_path(name_) + "/versions/" + std::to_string(number) + "?deleted=true");
           return own && integer_member(*own, "id") == id;
         });
}

std::optional<int32_t> TopicSubject::find_id(const FramedPayload& framed) const {
  if (!framed.guid) return has_id(framed.id) ? std::optional(framed.id) : std::nullopt;
  const std::string guid = registry::guid_text(*framed.guid);
  const JsonValue ids = get_if_allowed("/schemas/guids/" + guid + "/ids").value_or(JsonValue());
  for (const JsonValue& entry : ids.elements()) {
    const int32_t id = integer_member(entry, "id").value_or(-1);
    if (!has_id(id)) continue;
    // The id may be that of another context.
    const auto schema = get("/schemas/ids/" + std::to_string(id) + "?subject=" + percent_encode(name_));
    if (schema && text_member(*schema, "guid").value_or(guid) == guid) return id;
  }
  return std::nullopt;
}

TopicDecoder::TopicDecoder(const ClientSettings& settings, std::shared_ptr<SharedClient> cluster,
                           const std::string& topic, bool of_keys)
    : subject_(settings, std::move(cluster), topic, of_keys),
      of_keys_(of_keys),
      deserializer_(subject_.registry(), {.subject = subject_.name()}) {}

void TopicDecoder::forget_misses() {
  if (subject_exists_ == false) subject_exists_.reset();
  std::erase_if(ids_, [](const auto& entry) { return !entry.second; });
}

std::optional<int32_t> TopicDecoder::find_id(const FramedPayload& framed) {
  if (!subject_exists_.has_value()) subject_exists_ = subject_.exists();
  if (!*subject_exists_) return std::nullopt;
  const std::pair key(framed.id, framed.guid);
  if (const auto known = ids_.find(key); known != ids_.end()) return known->second;
  if (ids_.size() >= limits::kClientSchemasMax) ids_.clear();
  return ids_.emplace(key, subject_.find_id(framed)).first->second;
}

TopicDecoder::Cell TopicDecoder::decode(const RecordColumns& records, size_t index) {
  const auto bytes = (of_keys_ ? records.keys : records.values).cell(index);
  if (!bytes) return {bytes};
  const auto header = schema_header(records, index, of_keys_);
  const auto framed = read_schema_frame(BytesView::of(*bytes), header);
  const auto id = framed ? find_id(*framed) : std::nullopt;
  if (!id) return {bytes};
  json_.clear();
  const auto decoded = deserializer_.to_json(BytesView::of(*bytes), header, json_, registry_deadline());
  if (!decoded.ok() && decoded.error().code != ErrorCode::invalid_record) throw CommandError(decoded.error().text);
  if (!decoded.ok()) return {.bytes = bytes, .error = decoded.error().text};
  // JSON has line breaks only as white space.
  std::ranges::replace_if(
      json_, [](char character) { return character == '\n' || character == '\r' || character == '\t'; }, ' ');
  return {json_, id, deserializer_.last_message()};
}

}  // namespace ottla::cli
