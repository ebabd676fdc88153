#include "cluster/server/faults/requests/messages.h"

#include <algorithm>
#include <cstring>

namespace ottla::intercept {
namespace {

void* copy_memory(const void* from, size_t size, wire::Arena& arena) {
  return std::memcpy(arena.allocate(size), from, size);
}

void copy_view(void* member, size_t element_size, wire::Arena& arena) {
  const wire::View view = wire::view_at(member);
  if (view.data == nullptr || view.count == 0) return;
  wire::set_value(member, wire::View(copy_memory(view.data, view.count * element_size, arena), view.count));
}

// Copies what the member points to. The members of structs still point to the original.
void copy_pointee(const wire::Field& field, void* member, wire::Arena& arena) {
  if (field.is_pointer()) wire::set_value(member, copy_memory(wire::pointee_at(member), field.nested->size, arena));
  if (field.is_view()) copy_view(member, field.array ? wire::element_size(field) : 1, arena);
  if (!field.array || field.kind != wire::Kind::string) return;
  for (void* text : elements_of(field, static_cast<std::byte*>(member) - field.offset)) copy_view(text, 1, arena);
}

}  // namespace

const wire::Field* find_field(const wire::Schema& schema, wire::Version version,
                              std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    const wire::Field* field = schema.find(name);
    if (field != nullptr && field->versions.contains(version)) return field;
  }
  return nullptr;
}

std::string_view text_at(const void* member) { return wire::value_at<wire::Nullable<wire::String>>(member).or_empty(); }

void* make_struct(const wire::Schema& schema, wire::Arena& arena) {
  return copy_memory(schema.prototype, schema.size, arena);
}

std::vector<void*> elements_of(const wire::Field& array, void* parent) {
  const wire::View view = wire::view_at(array.in(parent));
  std::vector<void*> elements(array.null_in(parent) ? 0 : view.count);
  for (size_t i = 0; i < elements.size(); ++i)
    elements[i] = const_cast<void*>(wire::element_at(view, wire::element_size(array), i));
  return elements;
}

void set_elements(const wire::Field& array, void* parent, std::span<void* const> elements, wire::Arena& arena) {
  const size_t size = wire::element_size(array);
  auto* memory = static_cast<std::byte*>(arena.allocate(size * elements.size()));
  for (size_t i = 0; i < elements.size(); ++i) std::memcpy(memory + i * size, elements[i], size);
  wire::set_value(array.in(parent), wire::View(memory, elements.size()));
}

void for_each_member(const wire::Schema& schema, void* structure, wire::Version version, const MemberVisitor& visit) {
  for (const wire::Field& field : schema.all()) {
    if (!field.versions.contains(version) || field.null_in(structure)) continue;
    void* member = field.in(structure);
    visit(field, member);
    if (field.kind != wire::Kind::structure) continue;
    if (field.array) {
      for (void* element : elements_of(field, structure)) for_each_member(*field.nested, element, version, visit);
    } else {
      for_each_member(*field.nested, field.is_pointer() ? wire::value_at<void*>(member) : member, version, visit);
    }
  }
}

void* copy_response(RequestContext& context, const OutgoingResponse& response) {
  const wire::Message& message = context.api().response();
  wire::Arena& arena = context.arena();
  if (response.message != nullptr) {
    void* copy = copy_memory(response.response, message.schema->size, arena);
    for_each_member(*message.schema, copy, context.response_version(),
                    [&](const wire::Field& field, void* member) { copy_pointee(field, member, arena); });
    return copy;
  }
  if (response.body.empty()) return nullptr;
  BytesBuffer joined;
  for (const Bytes& piece : response.body) joined.append(piece);
  const BytesView body = BytesView::of(arena.copy(joined.view().text()).view());
  void* decoded = make_struct(*message.schema, arena);
  return wire::decode(message, body, context.response_version(), arena, decoded).ok() ? decoded : nullptr;
}

std::vector<ErrorCode> errors_in(const RequestContext& context, void* response) {
  std::vector<ErrorCode> found;
  const auto note = [&](const wire::Field& field, void* member) {
    if (field.kind != wire::Kind::int16 || !std::string_view(field.name).ends_with("rrorCode")) return;
    const auto error = wire::value_at<ErrorCode>(member);
    if (error != ErrorCode::none && std::ranges::count(found, error) == 0) found.push_back(error);
  };
  if (response != nullptr)
    for_each_member(*context.api().response().schema, response, context.response_version(), note);
  return found;
}

}  // namespace ottla::intercept
