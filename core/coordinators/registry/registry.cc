#include "core/coordinators/registry/registry.h"

#include "core/coordinators/registry/guid.h"
#include "core/coordinators/registry/operation.h"
#include "core/coordinators/registry/subject.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/quoted.h"

namespace ottla::registry {

struct Route {
  std::string_view method;
  // S is a subject, which may be an alias. C is a scope, X a context, V a version, N an id, G a GUID, and * anything.
  std::string_view path;
  Call::Needs needs;
  // What the caller must be allowed to do with the subject or the scope. Nothing: the handler authorizes what it shows.
  std::optional<AclOperation> operation;
  Answer (*handle)(Operation&);
};

namespace {

constexpr std::string_view kRegistryMediaType = "application/vnd.schemaregistry.v1+json";

Answer get_root(Operation&) { return JsonValue::object(); }
Answer list_associations(Operation&) { return JsonValue::array(); }
Answer list_types(Operation&) { return verbatim_json(R"(["AVRO","JSON","PROTOBUF"])"); }
Answer get_server_version(Operation&) { return verbatim_json(R"({"version":")" OTTLA_VERSION R"(","commitId":""})"); }
Answer get_cluster_id(Operation& operation) {
  return verbatim_json(R"({"scope":{"path":[],"clusters":{"kafka-cluster":)" +
                       JsonValue::of_string(operation.cluster_id).dump() +
                       R"(,"schema-registry-cluster":"schema-registry"}}})");
}

constexpr auto kAnyState = Call::Needs::nothing;
constexpr auto kKnownSchema = Call::Needs::known_schema;
constexpr auto kCurrentState = Call::Needs::current_state;
constexpr auto kOnLeader = Call::Needs::leader;

constexpr Route kRegistryRoutes[] = {
    {"GET", "schemas/ids/N", kKnownSchema, {}, get_schema},
    {"GET", "schemas/ids/N/schema", kKnownSchema, {}, get_schema_text},
    {"GET", "schemas/ids/N/subjects", kCurrentState, {}, list_subjects_of_schema},
    {"GET", "schemas/ids/N/versions", kCurrentState, {}, list_versions_of_schema},
    {"GET", "schemas/guids/G", kKnownSchema, {}, get_schema},
    {"GET", "schemas/guids/G/ids", kCurrentState, {}, list_ids_of_guid},
    {"GET", "schemas/types", kAnyState, {}, list_types},
    {"GET", "schemas", kCurrentState, {}, list_schemas},
    {"GET", "contexts", kCurrentState, {}, list_contexts},
    {"DELETE", "contexts/X", kCurrentState, AclOperation::alter_configs, delete_context},
    {"GET", "subjects", kCurrentState, {}, list_subjects},
    {"GET", "subjects/S/versions", kCurrentState, AclOperation::describe, list_versions},
    {"GET", "subjects/S/versions/V", kCurrentState, {}, get_version},
    {"GET", "subjects/S/versions/V/schema", kCurrentState, {}, get_version_text},
    {"GET", "subjects/S/versions/V/referencedby", kCurrentState, AclOperation::describe, list_referrers},
    {"GET", "subjects/S/metadata", kCurrentState, AclOperation::describe, get_version_by_metadata},
    {"POST", "subjects/S", kCurrentState, AclOperation::describe, look_up_schema},
    {"POST", "subjects/S/versions", kOnLeader, AclOperation::write, register_schema},
    {"DELETE", "subjects/S", kOnLeader, AclOperation::remove, delete_subject},
    {"DELETE", "subjects/S/versions/V", kOnLeader, AclOperation::remove, delete_version},
    {"POST", "compatibility/subjects/S/versions", kCurrentState, AclOperation::describe, check_against_subject},
    {"POST", "compatibility/subjects/S/versions/V", kCurrentState, AclOperation::describe, check_against_version},
    {"GET", "config", kCurrentState, AclOperation::describe, get_config},
    {"GET", "config/C", kCurrentState, AclOperation::describe, get_config},
    {"PUT", "config", kOnLeader, AclOperation::alter_configs, put_config},
    {"PUT", "config/C", kOnLeader, AclOperation::alter_configs, put_config},
    {"DELETE", "config", kOnLeader, AclOperation::alter_configs, delete_config},
    {"DELETE", "config/C", kOnLeader, AclOperation::alter_configs, delete_config},
    {"GET", "mode", kCurrentState, AclOperation::describe, get_mode},
    {"GET", "mode/C", kCurrentState, AclOperation::describe, get_mode},
    {"PUT", "mode", kOnLeader, AclOperation::alter_configs, put_mode},
    {"PUT", "mode/C", kOnLeader, AclOperation::alter_configs, put_mode},
    {"DELETE", "mode", kOnLeader, AclOperation::alter_configs, delete_mode},
    {"DELETE", "mode/C", kOnLeader, AclOperation::alter_configs, delete_mode},
    {"GET", "ottla/id-floor", kCurrentState, AclOperation::describe, get_id_floor},
    {"PUT", "ottla/id-floor", kOnLeader, AclOperation::alter_configs, put_id_floor},
    {"GET", "associations/resources/*/*", kAnyState, {}, list_associations},
    {"GET", "v1/metadata/id", kAnyState, {}, get_cluster_id},
    {"GET", "v1/metadata/version", kAnyState, {}, get_server_version},
    {"GET", "", kAnyState, {}, get_root},
    {"POST", "", kAnyState, {}, get_root},
};

bool matches_path(std::string_view pattern, std::span<const std::string> path) {
  for (const std::string& given : path) {
    const std::string_view segment = take_token(pattern, '/');
    if (segment.size() != 1 && segment != given) return false;
  }
  return pattern.empty();
}

OrRefusal<std::string> read_scope(std::string_view text, std::string_view context, bool is_subject) {
  std::string scope = qualify(text, context);
  std::optional<std::string> why = check_scope_name(scope);
  if (is_subject && split_subject(scope).name.empty()) why = "expects a name after the context";
  if (why) return refuse(Code::invalid_subject, "The specified subject " + quoted(text) + " is not valid; " + *why);
  return scope;
}

OrRefusal<void> read_segment(std::string_view placeholder, const std::string& text, Arguments& arguments) {
  if (placeholder == "S" || placeholder == "C") {
    OTTLA_TRY(arguments.subject, read_scope(text, arguments.context, placeholder == "S"));
  } else if (placeholder == "X") {
    const std::string prefix = text.starts_with(":.") ? "" : text.starts_with('.') ? ":" : ":.";
    OTTLA_TRY(const std::string scope, read_scope(prefix + text, {}, false));
    arguments.context = context_of(scope);
    arguments.subject = qualify({}, arguments.context);
  } else if (placeholder == "V") {
    arguments.version = text == "latest" ? kLatestVersion : parse_integer<int32_t>(text).value_or(0);
    if (arguments.version < 1 && arguments.version != kLatestVersion) {
      return refuse(Code::invalid_version, "The specified version " + quoted(text) +
                                               " is not a valid version id; expects a positive number, or latest");
    }
  } else if (placeholder == "N") {
    const std::optional<int32_t> id = parse_integer<int32_t>(text);
    if (!id) return refuse(Code::no_schema, "Schema " + quoted(text) + " not found; expects a number as id");
    arguments.id = *id;
    if (const auto subject = arguments.target.parameter("subject"); subject && subject->starts_with(":.")) {
      OTTLA_TRY(const std::string scope, read_scope(qualify({}, context_of(*subject)), {}, false));
      arguments.context = context_of(scope);
    }
  } else if (placeholder == "G") {
    arguments.guid = parse_guid(text);
    if (!arguments.guid) return refuse(Code::no_schema, "Schema " + quoted(text) + " not found; expects a UUID");
  }
  return {};
}

// A negative number means the default.
OrRefusal<void> read_page_parameter(const HttpTarget& target, std::string_view name, size_t& value) {
  const std::string_view text = target.parameter(name).value_or("-1");
  const std::optional<int32_t> number = parse_integer<int32_t>(text);
  if (!number) return refuse(Code::bad_request, std::string(name) + " is " + quoted(text) + "; expects a number");
  if (*number >= 0) value = static_cast<size_t>(*number);
  return {};
}

OrRefusal<const Route*> find_route(const HttpRequest& request, Arguments& arguments) {
  std::optional<HttpTarget> target = HttpTarget::parse(request.target);
  if (!target) return refuse(Code::bad_request, "The path is malformed; expects UTF-8 with escapes such as %2F");
  arguments.target = std::move(*target);
  std::span<const std::string> path = arguments.target.path;
  if (path.size() > 2 && path[0] == "contexts") {
    OTTLA_TRY_DONE(read_segment("X", path[1], arguments));
    path = path.subspan(2);
  }
  std::string methods;
  for (const Route& route : kRegistryRoutes) {
    if (!matches_path(route.path, path)) continue;
    if (route.method != request.method) {
      methods.append(methods.empty() ? "" : " or ").append(route.method);
      continue;
    }
    std::string_view pattern = route.path;
    for (const std::string& text : path) OTTLA_TRY_DONE(read_segment(take_token(pattern, '/'), text, arguments));
    OTTLA_TRY_DONE(read_page_parameter(arguments.target, "offset", arguments.offset));
    OTTLA_TRY_DONE(read_page_parameter(arguments.target, "limit", arguments.limit));
    return &route;
  }
  if (methods.empty()) return refuse(Code::no_route, "The schema registry has no route " + quoted(request.target));
  return refuse(Code::wrong_method, "The method " + quoted(request.method) + " is not allowed; expects " + methods);
}

// A web page can send a form, plain text or a body without a type to any address, and the browser does not ask first.
OrRefusal<void> check_media_type(const HttpRequest& request) {
  const std::optional<std::string_view> header = request.header("content-type");
  const std::string type = lower_case(header.value_or("").substr(0, header.value_or("").find_first_of("; ")));
  const bool is_json = type == kRegistryMediaType || type == "application/vnd.schemaregistry+json" ||
                       type == "application/json" || type == "application/octet-stream";
  if (header ? is_json : !request.header("origin").has_value()) return {};
  return refuse(Code::wrong_media_type, "The Content-Type is " + quoted(type) + "; expects " +
                                            std::string(kRegistryMediaType) + " or application/json");
}

Answer read_body(std::string_view text) {
  auto body = parse_json(text, {.value_count_max = limits::kRegistryBodyValuesMax});
  if (!body.ok()) return refuse(Code::bad_request, "The body is not valid JSON: " + body.error());
  if (body->is_object()) return std::move(*body);
  return refuse(Code::bad_request, "The body is " + std::string(body->kind_name()) + "; expects a JSON object");
}

// Follows an alias, too. The caller needs the permission for both subjects.
OrRefusal<void> authorize_route(const Route& route, Operation& operation) {
  const std::string& named = operation.arguments.subject;
  if (route.path.find("/S") != std::string_view::npos) operation.subject = operation.state.follow_alias(named);
  if (!route.operation) return {};
  if (split_subject(named).name.empty()) {
    return route.operation == AclOperation::describe ? OrRefusal<void>() : operation.authorize_cluster();
  }
  OTTLA_TRY_DONE(operation.authorize(*route.operation, named));
  if (operation.subject != named) OTTLA_TRY_DONE(operation.authorize(*route.operation, operation.subject));
  return {};
}

HttpResponse response_of(const Answer& answer, size_t size_max = SIZE_MAX) {
  if (!answer.ok()) return error_response(static_cast<int32_t>(answer.error().code), answer.error().message);
  HttpResponse response{.content_type = std::string(kRegistryMediaType), .body = answer->dump()};
  if (response.body.size() <= size_max) return response;
  return error_response(static_cast<int32_t>(Code::too_large),
                        "The response has " + std::to_string(response.body.size()) + " bytes; ask for at most " +
                            std::to_string(size_max) + " with offset and limit");
}

}  // namespace

HttpResponse error_response(int32_t code, std::string_view message) {
  JsonValue object = JsonValue::object();
  object.add("error_code", JsonValue::of_integer(code));
  object.add("message", JsonValue::of_string(message));
  return {.status = code < 1000 ? code : code / 100,
          .content_type = std::string(kRegistryMediaType),
          .body = object.dump()};
}

size_t request_size(const HttpRequest& request) {
  constexpr size_t kBookkeepingSize = 1536;
  size_t size = kBookkeepingSize + heap_size(request.target) + heap_size(request.headers) + heap_size(request.body);
  for (const HttpField& header : request.headers) size += heap_size(header.name) + heap_size(header.value);
  return size;
}

struct Call::Data {
  HttpRequest request;
  std::string cluster_id;
  Arguments arguments{};
  OrRefusal<const Route*> route{nullptr};
  // A job fills it in if the body is large.
  std::shared_ptr<std::optional<Answer>> body{};
  Analysis analysis{};
  std::shared_ptr<HttpResponse> rendered{};  // by a job
  size_t rendered_size = 0;

  OrRefusal<const Route*> read_request() {
    OTTLA_TRY(const Route* found, find_route(request, arguments));
    if (found->handle == get_root || (request.method != "POST" && request.method != "PUT")) return found;
    OTTLA_TRY_DONE(check_media_type(request));
    body = std::make_shared<std::optional<Answer>>();
    if (request.body.size() > limits::kRegistryInlineBodySizeMax) return found;
    if (!body->emplace(read_body(request.body)).ok()) return Failure((*body)->error());
    return found;
  }
};

Call::Call(HttpRequest request, std::string cluster_id) : data_(new Data{std::move(request), std::move(cluster_id)}) {
  data_->route = data_->read_request();
}
Call::Call(Call&&) noexcept = default;
Call& Call::operator=(Call&&) noexcept = default;
Call::~Call() = default;

const HttpRequest& Call::request() const { return data_->request; }
Call::Needs Call::needs() const { return data_->route.ok() ? (*data_->route)->needs : Needs::nothing; }
bool Call::is_repeatable() const { return data_->request.method != "DELETE"; }

size_t Call::memory_size() const {
  const Data& data = *data_;
  const HttpTarget& target = data.arguments.target;
  const bool has_body = data.body != nullptr && data.body->has_value() && (*data.body)->ok();
  return request_size(data.request) + data.request.target.size() + heap_size(target.path) + heap_size(target.query) +
         (has_body ? heap_size((*data.body)->value()) : data.request.body.size()) + data.analysis.memory_size() +
         data.rendered_size;
}

Call::Step Call::advance(State& state, const Permissions& permissions) {
  Data& data = *data_;
  if (!data.route.ok()) return {.response = response_of(Failure(data.route.error()))};
  if (const auto rendered = std::exchange(data.rendered, nullptr)) return {.response = std::move(*rendered)};
  const Route& route = **data.route;
  const JsonValue no_body;
  const bool has_body = data.body != nullptr && data.body->has_value() && (*data.body)->ok();
  Operation operation{data.arguments,        has_body ? (*data.body)->value() : no_body,
                      data.cluster_id,       state,
                      permissions,           data.analysis,
                      data.arguments.subject};
  if (auto allowed = authorize_route(route, operation); !allowed.ok()) {
    return {.response = response_of(Failure(allowed.error()))};
  }
  if (data.body != nullptr && !has_body) {
    if (data.body->has_value()) return {.response = response_of(**data.body)};
    return {.work = [body = data.body, text = data.request.body](const std::atomic<bool>*) {
      body->emplace(read_body(text));
      return ParsedList();
    }};
  }

  const int64_t visits_before = state.visit_count();
  data.analysis.begin(state);
  const Answer answer = route.handle(operation);
  Step step;
  step.limit = operation.limit;
  const size_t size_max = state.environment().response_size_max;
  if (data.analysis.is_cut_short()) {
    step.limit = Limit::job_work;
    step.response = response_of(refuse(Code::too_large, "The request would follow references to more than " +
                                                            std::to_string(limits::kRegistryVisitsMax) +
                                                            " versions; use fewer references, or delete old versions"));
  } else if (operation.render) {
    data.rendered = std::make_shared<HttpResponse>();
    data.rendered_size = operation.rendered_size;
    step.work = [rendered = data.rendered, render = std::move(operation.render), size_max](const std::atomic<bool>*) {
      *rendered = response_of(render(), size_max);
      return ParsedList();
    };
  } else if (!answer.ok() && answer.error().code == Code::needs_work) {
    step.work = data.analysis.take_work();
  } else {
    step.response = response_of(answer, size_max);
    if (step.response.status == 200) step.records = std::move(operation.records);
  }
  constexpr int64_t kVisitsPerUnit = 8;
  constexpr size_t kCopiedBytesPerUnit = 128;
  constexpr size_t kAnalysedBytesPerUnit = 16;
  step.cost = 2 + operation.cost + (state.visit_count() - visits_before) / kVisitsPerUnit +
              static_cast<int64_t>((data.request.body.size() + step.response.body.size()) / kCopiedBytesPerUnit +
                                   data.analysis.inline_size() / kAnalysedBytesPerUnit);
  return step;
}

}  // namespace ottla::registry
