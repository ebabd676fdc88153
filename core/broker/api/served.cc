#include "core/broker/api/served.h"

#include <algorithm>
#include <array>

#include "core/broker/api/audited_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/services.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/requests.h"

namespace ottla {
namespace {

// This says which requests of an API the audit log records.
enum class ApiAudit : uint8_t {
  // The API only reads, or is the routine work of producers, consumers and copiers.
  none,
  // The API changes the cluster, so each request gets an entry.
  change,
  // OffsetCommit gets an entry only when a tool resets offsets, because consumers commit all the time.
  commit,
};

template <class M, void (*handler)(Services&, RequestContextPtr, const M&), ApiAudit audit = ApiAudit::none>
void decode_and_handle(Services& services, RequestContextPtr context) {
  if constexpr (audit == ApiAudit::change) {
    handle_audited_change(services, std::move(context),
                          [](Services& all, RequestContextPtr admitted, const void* body) {
                            handler(all, std::move(admitted), *static_cast<const M*>(body));
                          });
  } else {
    const void* body =
        audit == ApiAudit::none ? decode_body(*context, services) : begin_audited_commit(services, context);
    if (body != nullptr) handler(services, std::move(context), *static_cast<const M*>(body));
  }
}

template <class M, void (*handler)(Services&, RequestContextPtr, const M&)>
void decode_api_versions(Services& services, RequestContextPtr context) {
  if (context->api().versions().contains(context->version())) {
    decode_and_handle<M, handler>(services, std::move(context));
  } else {
    api::api_versions::handle_unknown_version(services, std::move(context));
  }
}

constexpr SupportedApi kServed[] = {
#define OTTLA_SERVED(key, Name, name, order, audit)                  \
  {key, ApiOrder::order,                                             \
   (key) == SupportedApi::kApiVersionsKey                            \
       ? decode_api_versions<wire::Name##Request, api::name::handle> \
       : decode_and_handle<wire::Name##Request, api::name::handle, ApiAudit::audit>},
#include "core/broker/api/served.inc"
#undef OTTLA_SERVED
};

constexpr bool keys_ascend() {
  for (size_t i = 1; i < std::size(kServed); ++i) {
    if (kServed[i - 1].key >= kServed[i].key) return false;
  }
  return true;
}
static_assert(keys_ascend(), "served.inc is in the order of keys");

constexpr size_t kKeyCount = std::end(kServed)[-1].key + 1;
constexpr std::array<int8_t, kKeyCount> index_by_key() {
  std::array<int8_t, kKeyCount> index{};
  index.fill(-1);
  for (size_t i = 0; i < std::size(kServed); ++i) index[static_cast<size_t>(kServed[i].key)] = static_cast<int8_t>(i);
  return index;
}
constexpr auto kIndex = index_by_key();

// Kafka's tools may send these APIs to a controller. Nodes use their own protocol among themselves (peers/).
constexpr int16_t kForControllers[] = {17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41,
                                       43, 44, 45, 46, 49, 50, 51, 55, 57, 60, 64, 80, 81, 94, 1001};

// Subtracts the sizes of a struct's strings and byte fields, but not of its records, from `size_left`. Returns false if
// they exceed `size_left`, or if a string is longer than Kafka accepts.
bool has_text_within(const wire::Schema& schema, const void* structure, size_t& size_left) {
  for (const wire::Field& field : schema.all()) {
    const bool is_struct = field.kind == wire::Kind::structure;
    if ((!is_struct && field.kind != wire::Kind::string && field.kind != wire::Kind::bytes) || field.null_in(structure))
      continue;
    const void* member = field.is_pointer() ? wire::pointee_at(field.in(structure)) : field.in(structure);
    const wire::View values = field.array ? wire::view_at(member) : wire::View(member, 1);
    for (size_t at = 0; at < values.count; ++at) {
      const void* value = wire::element_at(values, wire::element_size(field), at);
      if (is_struct && !has_text_within(*field.nested, value, size_left)) return false;
      const size_t size = is_struct ? 0 : wire::view_at(value).count;
      if (size > size_left || (field.kind == wire::Kind::string && size > limits::kStringSizeMax)) return false;
      size_left -= size;
    }
  }
  return true;
}

}  // namespace

std::span<const SupportedApi> supported_apis() { return kServed; }

const SupportedApi* find_supported_api(int16_t key) {
  if (key < 0 || static_cast<size_t>(key) >= kKeyCount) return nullptr;
  const int8_t at = kIndex[static_cast<size_t>(key)];
  return at < 0 ? nullptr : &kServed[at];
}

bool is_controller_api(int16_t key) {
  return std::binary_search(std::begin(kForControllers), std::end(kForControllers), key);
}

const void* decode_body(RequestContext& context, const Services& services) {
  const wire::Message& message = context.api().request();
  void* body = context.arena().allocate(message.schema->size);
  message.schema->set_defaults(body);
  const size_t elements_max = limits::request_elements_max(services.image->partition_count());
  size_t text_left = limits::request_text_size_max(services.image->partition_count());
  const auto size =
      wire::decode_prefix(message, context.body(), context.version(), context.arena(), body, elements_max);
  if (!size.ok() || (*size > limits::kStringSizeMax && !has_text_within(*message.schema, body, text_left))) {
    if (size.ok() || size.error().code == wire::Error::Code::elements)
      report_limit(*services.sink, Limit::request_elements, context.account_name());
    context.close_connection("a request that cannot be read");
    return nullptr;
  }
  // Bytes after the message are ignored, as in Kafka: librdkafka's request for all topics (Metadata 9 and later) is
  // three bytes too long.
  context.shorten_body(*size);
  return body;
}

}  // namespace ottla
