// Reads, copies and walks wire messages of any type, by their tables (core/protocol/wire/schema.h).
#pragma once

#include <functional>
#include <initializer_list>
#include <span>
#include <string_view>
#include <vector>

#include "core/broker/connection/request_context.h"

namespace ottla::intercept {

// The first of these fields that the struct has in this version, or null.
const wire::Field* find_field(const wire::Schema& schema, wire::Version version,
                              std::initializer_list<std::string_view> names);
// A null string is empty.
std::string_view text_at(const void* member);

// A struct with its defaults.
void* make_struct(const wire::Schema& schema, wire::Arena& arena);
// The elements of an array in a message that the caller may change. A null array has none.
std::vector<void*> elements_of(const wire::Field& array, void* parent);
// Replaces the array with copies of these elements.
void set_elements(const wire::Field& array, void* parent, std::span<void* const> elements, wire::Arena& arena);

// Visits all members that are not null, at any depth and in the order of the encoding. A member comes before its parts.
using MemberVisitor = std::function<void(const wire::Field& field, void* member)>;
void for_each_member(const wire::Schema& schema, void* structure, wire::Version version, const MemberVisitor& visit);

// A deep copy in the request's arena. Records that are in files stay there. Null if there is no response, or if its
// body is too large to decode.
void* copy_response(RequestContext& context, const OutgoingResponse& response);
// The distinct error codes of such a copy.
std::vector<ErrorCode> errors_in(const RequestContext& context, void* response);

}  // namespace ottla::intercept
