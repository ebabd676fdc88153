// Makes a node refuse Produce requests before it appends anything, with an error that producers retry.
#pragma once

#include <cstddef>
#include <memory>

namespace ottla {
class RequestInterceptor;
struct Services;
}  // namespace ottla

namespace ottla::sim {

// The interceptor refuses requests while `count` is above 0, and counts it down. Both arguments outlive it.
std::shared_ptr<RequestInterceptor> make_produce_refuser(Services& services, size_t& count);

}  // namespace ottla::sim
