#include "cluster/server/faults/requests/injected_errors.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "cluster/server/faults/requests/messages.h"
#include "core/broker/api/append_queue.h"
#include "core/broker/api/services.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/shares/share_module.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/78_share_fetch.h"

namespace ottla::intercept {
namespace {

// Errors about a session, a group, a coordinator or the cluster. Clients look for them in the outermost error code of a
// response, and for all others in the innermost.
constexpr ErrorCode kOutermostErrors[] = {
    ErrorCode::fetch_session_id_not_found,
    ErrorCode::invalid_fetch_session_epoch,
    ErrorCode::fetch_session_topic_id_error,
    ErrorCode::share_session_not_found,
    ErrorCode::invalid_share_session_epoch,
    ErrorCode::share_session_limit_reached,
    ErrorCode::group_authorization_failed,
    ErrorCode::group_id_not_found,
    ErrorCode::invalid_group_id,
    ErrorCode::non_empty_group,
    ErrorCode::unknown_member_id,
    ErrorCode::stale_member_epoch,
    ErrorCode::not_coordinator,
    ErrorCode::coordinator_not_available,
    ErrorCode::coordinator_load_in_progress,
    ErrorCode::not_controller,
    ErrorCode::cluster_authorization_failed,
    ErrorCode::rebootstrap_required,
};

// These numbers are -1 beside an error, although their default is 0.
constexpr std::string_view kUnknownNumbers[] = {"baseOffset",  "highWatermark", "lowWatermark", "committedOffset",
                                                "startOffset", "nodeId",        "port",         "leaderId",
                                                "leaderEpoch", "producerEpoch"};

// The handler has work even without targets: it counts the epoch of a session, or lists the brokers.
bool is_always_handled(const Request& request) {
  const int16_t key = request.api_key();
  return key == kFetch || key == kMetadata || key == kShareFetch || key == kShareAcknowledge;
}

bool has_only_errors(const Request& request) {
  return std::ranges::any_of(request.targets, &Target::fails_whole_request) ||
         (!is_always_handled(request) && std::ranges::all_of(request.targets, &Target::has_failed));
}

const wire::Field* error_field(const wire::Schema& schema, wire::Version version) {
  return find_field(schema, version, {"errorCode", "partitionErrorCode"});
}

// --- The request

// Returns true if that has emptied the array. Its parent must go then, since an empty list can mean "all".
bool remove_elements(RequestContext& context, std::span<const Level> levels, const wire::Schema* schema, void* parent,
                     const std::set<const void*>& removed) {
  if (levels.empty() || schema == nullptr) return false;
  const wire::Field* array = find_field(*schema, context.version(), {levels[0].request});
  if (array == nullptr) return false;
  std::vector<void*> kept = elements_of(*array, parent);
  const size_t count = std::erase_if(kept, [&](void* element) {
    return removed.contains(element) || remove_elements(context, levels.subspan(1), array->nested, element, removed);
  });
  if (count > 0) set_elements(*array, parent, kept, context.arena());
  return count > 0 && kept.empty();
}

// The failed partitions leave the session for this one request, so that it acquires none of their records.
void forget_failed_partitions(const Request& request, wire::ShareFetchRequest& fetch) {
  wire::Arena& arena = request.context->arena();
  const auto& before = fetch.forgotten_topics_data;
  const auto topics = arena.array<wire::ShareFetchRequest::ForgottenTopic>(before.size() + request.targets.size());
  auto end = std::copy(before.begin(), before.end(), topics.begin());
  for (const Target& target : request.targets) {
    if (target.is_withheld() && target.partition)
      *end++ = {target.keys[0].topic_id, std::span(arena.make(*target.partition), 1)};
  }
  fetch.forgotten_topics_data = std::span(topics.begin(), end);
}

// --- The response

void write_error(RequestContext& context, const wire::Schema& schema, void* entry, ErrorCode error) {
  schema.set_defaults(entry);
  for (const wire::Field& field : schema.all()) {
    const std::string_view name = field.name;
    void* member = field.in(entry);
    if (name == "errorCode" || name == "partitionErrorCode" || name == "acknowledgeErrorCode") {
      wire::set_value(member, error);
    } else if (name == "errorMessage") {
      wire::set_value(member, context.arena().copy(std::string(error_name(error)) + " was injected by a fault."));
    } else if (name == "records") {
      wire::set_value(member, wire::Records());  // librdkafka cannot read null here
    } else if (name == "currentLeader") {
      write_error(context, *field.nested, member, error);
    } else if (std::ranges::count(kUnknownNumbers, name) > 0) {
      std::memset(member, 0xff, wire::element_size(field));
    }
  }
}

using Targets = std::vector<const Target*>;

// Finds or appends the entry of each target. Returns the targets by the positions of their entries.
std::map<size_t, Targets> find_entries(const Request& request, const wire::Field& array, std::vector<void*>& entries,
                                       const Targets& failed, size_t depth) {
  const wire::Version version = request.context->version();
  const auto identity = [](const Key& key) {
    return std::tuple(key.name, key.name.empty() ? key.topic_id : Uuid(), key.number);
  };
  std::map<decltype(identity({})), size_t> positions;
  for (size_t at = 0; at < entries.size(); ++at)
    positions[identity(read_key(array, entries[at], version, *request.image))] = at;
  const bool is_keyed = has_key(*array.nested, version);
  std::map<size_t, Targets> found;
  for (const Target* target : failed) {
    const size_t end = entries.size();
    const size_t at = is_keyed ? positions.try_emplace(identity(target->keys[depth]), end).first->second : end;
    if (at == end) entries.push_back(make_struct(*array.nested, request.context->arena()));
    found[at].push_back(target);
  }
  return found;
}

// The paths of all these targets lead to `entry` after `depth` levels.
void write_errors(const Request& request, const wire::Schema& schema, void* entry, const Targets& failed,
                  size_t depth) {
  for (const Target* target : failed) {
    if (target->error_depth == depth) return write_error(*request.context, schema, entry, target->error);
  }
  const wire::Field* array = schema.find(failed[0]->layout->levels[depth].response);
  if (array == nullptr) return write_errors(request, schema, entry, failed, depth + 1);
  std::vector<void*> entries = elements_of(*array, entry);
  for (const auto& [at, targets] : find_entries(request, *array, entries, failed, depth)) {
    write_errors(request, *array->nested, entries[at], targets, depth + 1);
    write_key(*array->nested, entries[at], request.context->version(), targets[0]->keys[depth]);
  }
  set_elements(*array, entry, entries, request.context->arena());
}

bool is_in_file(const void* records) { return wire::value_at<wire::Records>(records).is_external(); }

}  // namespace

std::optional<size_t> find_error_depth(const Request& request, const Target& target, ErrorCode error) {
  const bool is_outermost = std::ranges::count(kOutermostErrors, error) > 0;
  const wire::Version version = request.context->version();
  const wire::Schema* schema = request.context->api().response().schema;
  std::optional<size_t> found;
  if (error_field(*schema, version) != nullptr && (is_outermost || !is_always_handled(request))) found = 0;
  for (size_t depth = 0; depth < target.depth && !(is_outermost && found); ++depth) {
    const wire::Field* array = schema->find(target.layout->levels[depth].response);
    if (array == nullptr) continue;
    schema = array->nested;
    if (error_field(*schema, version) != nullptr) found = depth + 1;
  }
  return found;
}

void note_rejected_batches(const Request& request, Services& services) {
  if (request.api_key() != kProduce) return;
  for (const Target& target : request.targets) {
    if (!target.is_withheld() || !target.partition || !is_retriable(target.error)) continue;
    services.append_queue->flush();  // an earlier batch that is appended later would clear the note
    const TopicImage* topic = services.image->find_topic(target.topic);
    const Replica* replica =
        services.partitions->lookup.access_leader(topic, PartitionIndex(*target.partition)).replica;
    const auto& partition = *static_cast<const wire::ProduceRequest::Partition*>(target.elements[1]);
    const auto batch = BatchView::only(partition.records.or_empty().view());
    if (replica != nullptr && batch.ok())
      services.partitions->rejected_batches.refused(replica->log(), *batch, target.error);
  }
}

bool needs_handler(const Request& request) {
  return !has_only_errors(request) || std::ranges::any_of(request.targets, &Target::is_applied);
}

// A fetch with an error does not wait. A fetch session must get all its partitions, and reading them does no harm.
Bytes remove_failed_targets(Request& request) {
  RequestContext& context = *request.context;
  std::set<const void*> removed;
  for (const Target& target : request.targets) {
    if (target.is_withheld() && target.error_depth > 0) removed.insert(target.elements[target.error_depth - 1]);
  }
  if (request.api_key() == kFetch) {
    auto& fetch = *static_cast<wire::FetchRequest*>(request.message);
    fetch.max_wait_ms = 0;
    if (fetch.session_epoch >= 0) removed.clear();
  } else if (request.api_key() == kShareFetch) {
    auto& fetch = *static_cast<wire::ShareFetchRequest*>(request.message);
    fetch.max_wait_ms = 0;
    forget_failed_partitions(request, fetch);
  }
  for (const Layout& layout : layouts_of(context.api()))
    remove_elements(context, layout.levels, context.api().request().schema, request.message, removed);
  BytesBuffer out;
  if (!wire::encode_request(context.api().request(), request.message, context.header(), out).ok()) return {};
  const size_t size = out.size() - wire::kFramePrefixSize;
  return out.freeze().slice(wire::kFramePrefixSize, size);
}

void restore_share_session(const Request& request, Services& services) {
  if (request.api_key() != kShareFetch) return;
  const auto& fetch = *static_cast<const wire::ShareFetchRequest*>(request.message);
  ShareSessions& sessions = services.shares->sessions();
  const ShareSessionPtr session = sessions.find(fetch.group_id.or_empty(), fetch.member_id.or_empty());
  if (session == nullptr || session->connection != request.context->connection()) return;
  for (const Target& target : request.targets) {
    if (!target.is_withheld() || !target.partition || target.is_forgotten) continue;
    if (!sessions.add(*session, {target.keys[0].topic_id, PartitionIndex(*target.partition)}))
      return sessions.end(session);
  }
}

void* add_errors(const Request& request, void* response, std::vector<FileSlice>& slices) {
  RequestContext& context = *request.context;
  const wire::Schema& schema = *context.api().response().schema;
  Targets failed;
  for (const Target& target : request.targets) {
    if (target.has_failed()) failed.push_back(&target);
  }
  if (response == nullptr || has_only_errors(request)) response = make_struct(schema, context.arena());
  if (request.api_key() == kMetadata && failed.size() == request.targets.size())
    static_cast<wire::MetadataResponse*>(response)->topics = {};  // in version 0, the emptied list has asked for all
  // An entry gets its error before it moves, so these members show afterwards which records are left.
  std::vector<const void*> records;
  for_each_member(schema, response, context.version(), [&](const wire::Field& field, void* member) {
    if (field.kind == wire::Kind::records && is_in_file(member)) records.push_back(member);
  });
  write_errors(request, schema, response, failed, 0);
  std::vector<FileSlice> all = std::exchange(slices, {});
  for (size_t i = 0; i < records.size(); ++i) {
    if (is_in_file(records[i])) slices.push_back(std::move(all[i]));
  }
  if (request.api_key() == SupportedApi::kApiVersionsKey && failed[0]->error == ErrorCode::unsupported_version)
    context.set_response_version(0);  // KIP-511
  return response;
}

}  // namespace ottla::intercept
