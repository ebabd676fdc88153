#include "core/broker/api/served.h"

#include <algorithm>
#include <array>

#include "core/broker/api/handlers.h"
#include "core/broker/services.h"
#include "core/model/limit_report.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

template <class M, void (*handler)(Services&, RequestContextPtr, const M&)>
void decode_and_handle(Services& services, RequestContextPtr context) {
  const void* body = decode_body(*context, *services.sink);
  if (body != nullptr) handler(services, std::move(context), *static_cast<const M*>(body));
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
#define OTTLA_SERVED(key, Name, name, order)                                                            \
  {key, ApiOrder::order,                                                                                \
   (key) == SupportedApi::kApiVersionsKey ? decode_api_versions<wire::Name##Request, api::name::handle> \
                                          : decode_and_handle<wire::Name##Request, api::name::handle>},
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

// The APIs that Kafka's tools may send to a controller. Nodes use their own protocol among themselves (peers/).
constexpr int16_t kForControllers[] = {17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41,
                                       43, 44, 45, 46, 49, 50, 51, 55, 57, 60, 64, 80, 81, 94};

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

const void* decode_body(RequestContext& context, LogSink& sink) {
  const wire::Message& message = context.api().request();
  void* body = context.arena().allocate(message.schema->size);
  message.schema->set_defaults(body);
  const auto size = wire::decode_prefix(message, context.body(), context.version(), context.arena(), body,
                                        limits::kRequestElementsMax);
  if (!size.ok()) {
    if (size.error().code == wire::Error::Code::elements)
      report_limit(sink, Limit::request_elements, context.client_host());
    context.close_connection("a request that cannot be read");
    return nullptr;
  }
  // Bytes after the message are ignored, as in Kafka: librdkafka's request for all topics (Metadata 9 and later) is
  // three bytes too long.
  context.shorten_body(*size);
  return body;
}

}  // namespace ottla
