// Requests that only the controller can serve. The broker forwards the body unchanged, and returns the controller's
// response unchanged when its own image has caught up with it. So a client that has created a topic can use it in its
// next request.
//
// When the controller cannot be reached, the broker refuses with the API's own function, `refuse`.
//
// An isolated broker refuses changes, because its metadata image does not catch up, for example while its disk syncs
// hang.
#pragma once

#include <string_view>

#include "core/broker/api/services.h"

namespace ottla {

// The broker waits at least this long for the controller, whatever the request's timeout. Some clients send 0 to mean
// "answer at once", and could not tell otherwise whether their request was carried out.
inline constexpr Duration kControllerWaitMin = Duration::from_s(1);
// This timeout applies to requests that have no timeout field.
inline constexpr int64_t kControllerWaitMs = 30'000;

inline constexpr std::string_view kNoAuthorizer = "No authorizer is configured on the broker.";

// Responds with `error` for every item of the request. `request` points to the decoded message in the request's arena.
using ForwardErrorResponder = void (*)(RequestContext& context, const void* request, ErrorCode error,
                                       std::string_view why);
void forward(Services& services, RequestContextPtr context, const void* request, int64_t timeout_ms,
             ForwardErrorResponder refuse);

// Refuses a request whose response has one error for all of it.
template <class Response, class Request>
void respond_with_top_level_error(RequestContext& context, const Request&, ErrorCode error, std::string_view why) {
  Response response;
  response.error_code = static_cast<int16_t>(error);
  response.error_message = why;
  context.respond(response);
}

// Refuses a request whose response has an error for each item, in the array `results`. `identify(result, item)` copies
// the fields that say which item a result belongs to.
template <class Response, class Entry, class Items, class Identify>
void refuse_each(RequestContext& context, wire::Array<Entry> Response::* results, const Items& items, ErrorCode error,
                 std::string_view why, Identify identify) {
  const std::span<Entry> entries = context.arena().array<Entry>(items.size());
  auto entry = entries.begin();
  for (const auto& item : items) {
    identify(*entry, item);
    entry->error_code = static_cast<int16_t>(error);
    entry++->error_message = why;
  }
  Response response;
  response.*results = entries;
  context.respond(response);
}

template <class Request, void (*refuse)(RequestContext&, const Request&, ErrorCode, std::string_view)>
void forward(Services& services, RequestContextPtr context, const Request& request, int64_t timeout_ms) {
  forward(services, std::move(context), &request, timeout_ms,
          [](RequestContext& refused, const void* what, ErrorCode error, std::string_view why) {
            refuse(refused, *static_cast<const Request*>(what), error, why);
          });
}

}  // namespace ottla
