#include "core/broker/api/audited_requests.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/access/credentials.h"
#include "core/broker/api/broker_loggers.h"
#include "core/broker/api/served.h"
#include "core/broker/security/security_module.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/audit.h"
#include "core/protocol/wire/json.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/secrets.h"

namespace ottla {
namespace {

constexpr int16_t kAlterConfigsKey = 33;
constexpr int16_t kIncrementalAlterConfigsKey = 44;
// Writing this many bytes of JSON costs one unit of TurnBudget.
constexpr size_t kAuditedPerUnit = 128;

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

// --- Messages as JSON

// A URL may contain credentials, even in a public setting.
bool may_show_setting(std::string_view name, std::string_view value) {
  if (value.find_first_of("@?", value.find("://")) != value.npos) return false;
  return wire::is_public_setting(name) || name == broker_loggers::kRoot;
}

// Returns the name of an enum value, or an empty string if the field is written as a plain number.
std::string_view name_of_number(const wire::Schema& schema, std::string_view field, int8_t number) {
  constexpr std::string_view kConfigOperations[] = {"SET", "DELETE", "APPEND", "SUBTRACT"};
  if (field == "configOperation") return number >= 0 && number < 4 ? kConfigOperations[number] : "";
  if (field == "mechanism") return number == 1 ? "SCRAM-SHA-256" : number == 2 ? "SCRAM-SHA-512" : "";
  if (field == "operation") return acl_operation_name(static_cast<AclOperation>(number));
  if (field == "permissionType") return acl_permission_name(static_cast<AclPermission>(number));
  if (is_one_of(field, {"resourcePatternType", "patternType", "patternTypeFilter"}))
    return pattern_type_name(static_cast<PatternType>(number));
  if (!field.starts_with("resourceType")) return {};
  if (schema.find("permissionType") != nullptr) return resource_type_name(static_cast<ResourceType>(number));
  return number == 2 ? "TOPIC" : number == 4 ? "BROKER" : number == 8 ? "BROKER_LOGGER" : number == 32 ? "GROUP" : "";
}

// Writes a message as JSON without its secrets. Arrays are cut short and strings are left out where the text would
// exceed `size_max`.
class RedactedMessage {
 public:
  RedactedMessage(const wire::Message& message, const void* structure, wire::Version version, size_t size_max)
      : message_(message), version_(version), size_max_(size_max) {
    write_struct(*message.schema, structure);
  }

  std::string text;
  bool is_truncated = false;

 private:
  void write_struct(const wire::Schema& schema, const void* structure) {
    wire::Message part = message_;
    part.schema = &schema;
    wire::write_json(part, structure, version_, json_,
                     [this](const wire::Schema& of, const wire::Field& field, const void* in) {
                       return write_member(of, field, in);
                     });
  }

  bool has_room(size_t size) { return !(is_truncated |= text.size() + size > size_max_); }

  // Returns true if the member was written or deliberately left out here, and false if the codec should write it.
  bool write_member(const wire::Schema& schema, const wire::Field& field, const void* structure) {
    const std::string_view name = field.name;
    if (field.secrecy == wire::Secrecy::secret) return true;
    // Binary data and free text are left out. That includes error messages, which may quote a secret value.
    if (field.kind == wire::Kind::bytes || field.kind == wire::Kind::records) return true;
    if (is_one_of(name, {"errorMessage", "committedMetadata", "timeoutMs", "throttleTimeMs"})) return true;
    // A CreateTopics response lists all settings of the new topic, which the audit entry does not need.
    if (name == "configs" && schema.find("errorCode") != nullptr) return true;
    if (field.null_in(structure)) return false;
    const void* member = field.in(structure);
    if (field.array) {
      write_array(field, wire::view_at(member));
      return true;
    }
    std::string_view shown;
    if (name == "errorCode") shown = error_name(error_from_wire(wire::value_at<int16_t>(member)));
    if (field.kind == wire::Kind::int8) shown = name_of_number(schema, name, wire::value_at<int8_t>(member));
    if (field.kind == wire::Kind::string) {
      const std::string_view value = wire::value_at<wire::String>(member).view();
      if (field.secrecy == wire::Secrecy::setting_value &&
          !may_show_setting(wire::setting_name_in(schema, structure), value))
        shown = "[hidden]";
      if (shown.empty()) return !has_room(value.size());
    }
    if (!shown.empty()) json_.key(name), json_.string(shown);
    return !shown.empty();
  }

  void write_array(const wire::Field& field, wire::View elements) {
    json_.key(field.name), json_.begin_array();
    for (size_t at = 0; at < elements.count && has_room(0); ++at) {
      const void* element = wire::element_at(elements, wire::element_size(field), at);
      if (field.kind == wire::Kind::structure) write_struct(*field.nested, element);
      if (field.kind == wire::Kind::int32) json_.number(wire::value_at<int32_t>(element));
      if (field.kind == wire::Kind::int64) json_.number(wire::value_at<int64_t>(element));
      if (field.kind == wire::Kind::uuid) json_.string(wire::value_at<Uuid>(element).text());
      if (field.kind == wire::Kind::string && has_room(wire::view_at(element).count))
        json_.string(wire::value_at<wire::String>(element).view());
    }
    json_.end_array();
  }

  const wire::Message& message_;
  const wire::Version version_;
  const size_t size_max_;
  JsonWriter json_{text};
};

// --- Outcomes

constexpr unsigned bit_of(AuditOutcome outcome) { return 1U << static_cast<int>(outcome); }

AuditOutcome outcome_of_error(ErrorCode error) {
  using enum ErrorCode;
  if (error_name(error).ends_with("AUTHORIZATION_FAILED")) return AuditOutcome::denied;
  // These errors may be returned even though the change was made, so the outcome is unknown.
  const bool is_open = error == request_timed_out || error == not_leader_or_follower || error == not_coordinator ||
                       error == coordinator_not_available || error == unknown_server_error;
  return is_open ? AuditOutcome::unknown : AuditOutcome::failure;
}

// Returns a bit mask of the outcomes of all items in a response. A struct without an error takes the outcomes of its
// nested items, if it has any.
unsigned outcomes_in(const wire::Schema& schema, const void* structure, wire::Version version) {
  unsigned of_items = 0;
  bool has_code = false;
  for (const wire::Field& field : schema.all()) {
    if (!field.versions.contains(version) || field.null_in(structure)) continue;
    if (std::string_view(field.name) == "errorCode") {
      const auto code = wire::value_at<int16_t>(field.in(structure));
      if (code != 0) return bit_of(outcome_of_error(error_from_wire(code)));
      has_code = true;
    }
    if (!field.array || field.kind != wire::Kind::structure) continue;
    const wire::View items = wire::view_at(field.in(structure));
    for (size_t at = 0; at < items.count; ++at)
      of_items |= outcomes_in(*field.nested, wire::element_at(items, field.nested->size, at), version);
  }
  return of_items == 0 && has_code ? bit_of(AuditOutcome::success) : of_items;
}

// Combines the outcomes of a request's items. A request without items counts as a failure, because it changed nothing.
AuditOutcome overall_outcome(unsigned outcomes) {
  using enum AuditOutcome;
  if ((outcomes & bit_of(success)) != 0) return outcomes == bit_of(success) ? success : partial;
  return (outcomes & bit_of(unknown)) != 0 ? unknown : (outcomes & bit_of(denied)) != 0 ? denied : failure;
}

// --- Entries

// Returns null if the bytes are malformed.
const void* decode_audited(const wire::Message& message, BytesView bytes, wire::Version version, wire::Arena& arena) {
  void* structure = arena.allocate(message.schema->size);
  message.schema->set_defaults(structure);
  return wire::decode(message, bytes, version, arena, structure).ok() ? structure : nullptr;
}

// Adds the request and the response to an audit entry. Without a response, the entry keeps its outcome.
void describe_exchange(AuditEntry& entry, const wire::ApiInfo& api, wire::Version version, const void* request,
                       const void* response) {
  if (response != nullptr) entry.outcome = overall_outcome(outcomes_in(*api.response().schema, response, version));
  const bool is_whole = entry.event == AuditEvent::change && entry.outcome < AuditOutcome::failure;
  const auto write = [&](std::string& text, const wire::Message& message, const void* structure, size_t size_max) {
    if (structure == nullptr) return;
    RedactedMessage redacted(message, structure, version, is_whole ? size_max : limits::kAuditExcerptSizeMax);
    text = std::move(redacted.text);
    entry.is_truncated |= redacted.is_truncated;
  };
  write(entry.request, api.request(), request, limits::kAuditRequestSizeMax);
  write(entry.response, api.response(), response, limits::kAuditResponseSizeMax);
}

AuditEntry entry_for(const Services& services, const RequestContext& context, AuditEvent event) {
  return {.event = event,
          .operation = context.api().name,
          .principal = context.principal(),
          .client = context.client_host(),
          .client_id = context.client_id(),
          .via = services.listener_of(context).name};
}

class AuditedRequest final : public RequestObserver {
 public:
  // `paid_size` is the number of bytes that this request was charged against the audit log's rate limit. It is 0 unless
  // the request was audited as a change to the cluster.
  AuditedRequest(Services& services, AuditEvent event, const void* request, size_t paid_size)
      : services_(services), event_(event), request_(request), paid_size_(paid_size) {}

  void on_end(RequestContext& context, const OutgoingResponse& outgoing) override {
    if (paid_size_ == 0 && !services_.security->audit.records(event_)) return;
    const wire::ApiInfo& api = context.api();
    const void* response = outgoing.response;
    if (outgoing.body.size() == 1)
      response = decode_audited(api.response(), outgoing.body[0], context.version(), context.arena());
    AuditEntry entry = entry_for(services_, context, event_);
    describe_exchange(entry, api, context.version(), request_, response);
    services_.budget.spend(static_cast<int64_t>((entry.request.size() + entry.response.size()) / kAuditedPerUnit));
    const wire::Field* dry_run = api.request().schema->find("validateOnly");
    if (dry_run != nullptr && wire::value_at<bool>(dry_run->in(request_)) && entry.outcome != AuditOutcome::denied)
      return services_.security->audit.refund(entry.principal, entry.client, paid_size_);
    paid_size_ > 0 ? services_.security->audit.add_admitted(entry, paid_size_) : services_.security->audit.add(entry);
  }

 private:
  Services& services_;
  const AuditEvent event_;
  const void* const request_;
  const size_t paid_size_;
};

class DelayedAdmission final : public DelayedOperation {
 public:
  using Resume = std::function<void(RequestContextPtr)>;

  DelayedAdmission(Services& services, RequestContextPtr context, Resume resume)
      : services_(services), context_(std::move(context)), resume_(std::move(resume)) {}

  // A request that waits for the audit log has changed nothing yet, so it counts as read-only and does not delay a
  // shutdown.
  [[nodiscard]] bool is_read_only() const override { return true; }
  [[nodiscard]] bool abandoned() const override { return !context_->open(); }
  bool wake(Wake why, LogNumber) override {
    // The request is dropped if its user's password changed while it waited, since the connection may have stayed open
    // (Connection::revoke_session()). It is also dropped after a half-close, because the client may have given up and
    // made other changes since.
    if (why == Wake::stopping || abandoned() || context_->is_half_closed() ||
        !has_same_password(*image_, *services_.image, context_->principal().name)) {
      context_->close_connection("its request timed out waiting for the audit log");
      return true;
    }
    resume_(std::move(context_));
    return true;
  }

 private:
  Services& services_;
  RequestContextPtr context_;
  const Resume resume_;
  const ImagePtr image_ = services_.image;
};

void begin_when_admitted(Services& services, RequestContextPtr context, const void* request, DecodedHandler handler,
                         const AuditLog::Admission& admission) {
  if (const auto next = services.security->audit.try_begin(context->principal(), context->client_host(), admission)) {
    report_limit(*services.sink, Limit::audit_rate, context->account_name());
    const auto resume = [&services, request, handler, admission](RequestContextPtr woken) {
      begin_when_admitted(services, std::move(woken), request, handler, admission);
    };
    services.purgatory->park(std::make_unique<DelayedAdmission>(services, std::move(context), resume), *next, {});
    return;
  }
  context->set_observer(std::make_unique<AuditedRequest>(services, AuditEvent::change, request, admission.paid_size));
  handler(services, std::move(context), request);
}

// Audits an automatic topic creation. It keeps its own copy of the entry, because the request that caused the creation
// may have ended before the controller responds.
class AuditedCreation final : public DelayedOperation {
 public:
  AuditedCreation(Services& services, const RequestContext& cause, ForwardedRequest creation,
                  std::unique_ptr<DelayedOperation> parked)
      : services_(services),
        entry_(entry_for(services, cause, AuditEvent::change)),
        creation_(std::move(creation)),
        parked_(std::move(parked)) {
    entry_.client = creation_.client_host;
    entry_.client_id = creation_.client_id;
  }

  [[nodiscard]] bool is_read_only() const override { return parked_->is_read_only(); }
  bool wake(Wake why, LogNumber log) override {
    add({});
    return parked_->wake(why, log);
  }
  bool on_response(const ControllerResponse& reply) override {
    if (reply.error != ErrorCode::none) entry_.outcome = outcome_of_error(reply.error);
    add(reply.body);
    return parked_->on_response(reply);
  }

 private:
  void add(BytesView response) {
    const wire::ApiInfo& api = *wire::find_api(creation_.api_key);
    const wire::Version version = creation_.api_version;
    wire::Arena arena;
    entry_.operation = api.name;
    describe_exchange(entry_, api, version, decode_audited(api.request(), creation_.body, version, arena),
                      decode_audited(api.response(), response, version, arena));
    services_.security->audit.add_admitted(entry_, paid_size_);
  }

  Services& services_;
  AuditEntry entry_;
  const ForwardedRequest creation_;
  const std::unique_ptr<DelayedOperation> parked_;
  const size_t paid_size_ =
      services_.security->audit.admit(creation_.principal, creation_.client_host, creation_.body.size());
};

}  // namespace

void handle_audited_change(Services& services, RequestContextPtr context, DecodedHandler handler) {
  AuditLog& log = services.security->audit;
  if (!services.security->audit.is_within_rate(context->principal(), context->client_host())) {
    const Instant admission = log.next_admission(context->principal(), context->client_host());
    const auto resume = [&services, handler](RequestContextPtr woken) {
      handle_audited_change(services, std::move(woken), handler);
    };
    services.purgatory->park(std::make_unique<DelayedAdmission>(services, std::move(context), resume), admission, {});
    return;
  }
  const void* request = decode_body(*context, services);
  if (request == nullptr) return;
  if (!log.records(AuditEvent::change)) {
    // AlterConfigs and IncrementalAlterConfigs are observed even while auditing is off, because they may turn it on.
    if (const int16_t key = context->header().api_key; key == kAlterConfigsKey || key == kIncrementalAlterConfigsKey)
      context->set_observer(std::make_unique<AuditedRequest>(services, AuditEvent::change, request, 0));
    return handler(services, std::move(context), request);
  }
  const RedactedMessage whole(context->api().request(), request, context->version(), limits::kAuditRequestSizeMax);
  services.budget.spend(static_cast<int64_t>(whole.text.size() / kAuditedPerUnit));
  // A request that does not fit into an audit entry is refused. If the entry were truncated, a client could hide a
  // change behind padding.
  if (whole.is_truncated) {
    AuditEntry entry = entry_for(services, *context, AuditEvent::change);
    entry.outcome = AuditOutcome::failure;
    describe_exchange(entry, context->api(), context->version(), request, nullptr);
    log.add_admitted(entry, log.admit(context->principal(), context->client_host(), whole.text.size()));
    report_limit(*services.sink, Limit::request_size, context->account_name(), limits::kAuditRequestSizeMax);
    return context->close_connection("a request that is too large for the audit log");
  }
  const AuditLog::Admission admission =
      log.request_admission(context->principal(), context->client_host(), whole.text.size());
  begin_when_admitted(services, std::move(context), request, handler, admission);
}

const void* begin_audited_commit(Services& services, RequestContextPtr& context) {
  const auto* request = static_cast<const wire::OffsetCommitRequest*>(decode_body(*context, services));
  if (request != nullptr && services.security->audit.records(AuditEvent::offsets) &&
      request->generation_id_or_member_epoch < 0)
    context->set_observer(std::make_unique<AuditedRequest>(services, AuditEvent::offsets, request, 0));
  return request;
}

void send_audited_creation(Services& services, const RequestContext& cause, ForwardedRequest creation,
                           std::unique_ptr<DelayedOperation> parked, Instant deadline) {
  if (services.security->audit.records(AuditEvent::change))
    parked = std::make_unique<AuditedCreation>(services, cause, creation, std::move(parked));
  services.purgatory->send_to_controller({std::move(creation)}, std::move(parked), deadline);
}

}  // namespace ottla
