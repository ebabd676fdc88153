#include "cluster/server/faults/requests/request_log.h"

#include <algorithm>
#include <utility>

#include "cluster/server/faults/requests/messages.h"
#include "cluster/server/faults/requests/targets.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/protocol/wire/json.h"
#include "core/protocol/wire/secrets.h"

namespace ottla::intercept {
namespace {

// All bytes are hidden, because only their sender knows what they contain.
bool may_be_secret(const wire::Schema& schema, const wire::Field& field, const void* structure) {
  if (field.secrecy == wire::Secrecy::secret || field.kind == wire::Kind::bytes) return true;
  return field.secrecy == wire::Secrecy::setting_value &&
         !wire::is_public_setting(wire::setting_name_in(schema, structure));
}

// Returns the field that would have the topic's name in an older version, if this one has only its id.
const wire::Field* replaced_name_field(const wire::Schema& schema, wire::Version version) {
  const wire::Field* field = schema.find("name") != nullptr ? schema.find("name") : schema.find("topic");
  return field != nullptr && !field->versions.contains(version) ? field : nullptr;
}

std::string render(const wire::Message& message, const void* whole, wire::Version version, const MetadataImage& image) {
  std::string text;
  JsonWriter json(text);
  const auto write_member = [&](const wire::Schema& schema, const wire::Field& field, const void* structure) {
    if (text.size() > limits::kLoggedMessageSizeMax) return true;
    if (field.null_in(structure)) return false;
    if (field.kind == wire::Kind::records) {
      json.key(field.name), json.number(wire::view_at(field.in(structure)).count);
      return true;
    }
    if (may_be_secret(schema, field, structure)) {
      json.key(field.name), json.string("[hidden]");
      return true;
    }
    if (std::string_view(field.name) != "topicId") return false;
    const wire::Field* name = replaced_name_field(schema, version);
    const TopicImage* topic = image.find_topic(wire::value_at<Uuid>(field.in(structure)));
    if (name != nullptr && topic != nullptr) json.key(name->name), json.string(topic->name);
    return false;
  };
  wire::write_json(message, whole, version, json, write_member);
  if (text.size() > limits::kLoggedMessageSizeMax) text.clear();
  text.shrink_to_fit();
  return text;
}

size_t memory_of(const LoggedRequest& entry) {
  size_t size = sizeof entry + entry.client_id.size() + entry.request.size() + entry.response.size();
  for (const auto& target : entry.targets) size += sizeof target + target.group.size() + target.topic.size();
  for (const std::string& fault : entry.faults) size += fault.size();
  return size;
}

}  // namespace

void RequestLog::clear() {
  first_ += entries_.size();
  entries_.clear();
  size_ = dropped_count_ = 0;
}

RequestLog::Number RequestLog::add(const Request& request, BrokerId node, Timestamp time,
                                   const std::vector<RulePtr>& faults) {
  const RequestContext& context = *request.context;
  const Number number = first_ + entries_.size();
  LoggedRequest& entry = entries_.emplace_back();
  entry.time = time;
  entry.node = node;
  entry.client_id = context.client_id();
  entry.api_key = request.api_key();
  entry.version = context.version();
  size_t names_size = 0;
  for (const Target& target : request.targets) {
    entry.targets.push_back({std::string(target.group), std::string(target.topic), target.partition});
    names_size += target.group.size() + target.topic.size();
    if (names_size > limits::kRequestLogSizeMax) break;  // trim() drops the entry
  }
  for (const RulePtr& fault : faults) entry.faults.push_back(fault->description);
  entry.request = render(context.api().request(), request.message, context.version(), *request.image);
  size_ += memory_of(entry);
  trim();
  return number;
}

void RequestLog::complete(Number number, const Request& request, void* response, Outcome outcome, Duration duration) {
  if (number < first_) return;
  const RequestContext& context = *request.context;
  LoggedRequest& entry = entries_[number - first_];
  entry.outcome = outcome;
  entry.duration = duration;
  if (response == nullptr) return;
  entry.errors = errors_in(context, response);
  entry.response = render(context.api().response(), response, context.response_version(), *request.image);
  size_ += entry.response.size();
  trim();
}

void RequestLog::trim() {
  while (entries_.size() > limits::kRequestLogEntriesMax || size_ > limits::kRequestLogSizeMax) {
    size_ -= memory_of(entries_.front());
    entries_.pop_front();
    ++first_;
    ++dropped_count_;
  }
}

void ClientErrors::add(Entry entry) {
  const auto same = std::find_if(entries_.begin(), entries_.end(), [&](const Entry& old) {
    return old.error == entry.error && old.api_key == entry.api_key && old.node == entry.node &&
           old.client_id == entry.client_id;
  });
  if (same != entries_.end()) {
    entry.count += same->count;
    entries_.erase(same);
  }
  entries_.push_back(std::move(entry));
  if (entries_.size() > limits::kClientErrorsMax) entries_.pop_front();
}

}  // namespace ottla::intercept
