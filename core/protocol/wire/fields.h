// The way to declare a message: a plain struct that also lists its members.
//
// A request or a response (the struct is named as Kafka names it; members are Kafka's names in snake_case):
//
//   struct DeleteTopicsRequest {
//     static constexpr Api kApi{20, between(0, 6), since(4)};      // key, versions, flexible versions
//
//     struct Topic {
//       Nullable<String> name;                                     // starts as null
//       Uuid topic_id;
//
//       static constexpr auto fields() {
//         using M = Topic;
//         return wire::fields(field<&M::name>(since(6)).nullable(),
//                             field<&M::topic_id>(since(6)));
//       }
//     };
//
//     Array<Topic> topics;
//     int32_t timeout_ms = 0;                                      // the initializer is the protocol's default
//     ...
//   };
//
// A record of a coordinator, of the metadata log or of another file differs only in its second line:
//
//   struct OffsetCommitValue {
//     static constexpr Record kRecord{RecordFamily::group_value, 1, between(0, 4), since(4)};   // family, type, ...
//
// The rules. If you break one, the name in the compiler's error says which:
//
//   * the list has every member, in the order of the members, and so have the lists of nested structs;
//   * .nullable() stands exactly at Nullable members. With .nullable(since(1)), null is malformed before version 1;
//   * .tagged(n) fields come last and in the order of n, wherever Kafka's definition has them.
//
// A field has the versions of Kafka's definition ("2+" is since(2)). Without any, it is in all versions. If a version
// lacks the field, a decoded message holds the default. A nullable field whose default is not null needs the
// initializer `= empty` or `= ""`.
//
// Mark a credential with .secret(), and the value of a setting with .setting_value(). The audit log and the request log
// hide fields by these marks.
//
// The struct's .cc is one line, OTTLA_WIRE_MESSAGE(DeleteTopicsRequest), from schema_builder.h, where the list becomes
// a Schema while compiling. The list itself is cheap to include.
#pragma once

#include <array>
#include <cstddef>

#include "core/protocol/wire/types.h"

namespace ottla::wire {

// Records may have tagged fields of our own, which Kafka skips. Their numbers begin here, far above Kafka's.
inline constexpr int16_t kFirstOttlaTag = 1000;
// The keys of our own APIs begin here. ApiVersions lists them only for our own client.
inline constexpr int16_t kFirstOttlaApi = 1000;

// The versions and options of one member in the list.
struct FieldSpec {
  Versions versions = always;
  Versions null_versions = never;
  bool nullable = false;
  int16_t tag = -1;
  Secrecy secrecy = Secrecy::none;
};

template <auto member>
struct FieldEntry : FieldSpec {
  // Null is allowed in `when`, among the versions that have the field.
  [[nodiscard]] constexpr FieldEntry nullable(Versions when = always) const {
    FieldEntry entry = *this;
    entry.FieldSpec::nullable = true;
    entry.null_versions = when;
    return entry;
  }
  [[nodiscard]] constexpr FieldEntry tagged(int16_t number) const {
    FieldEntry entry = *this;
    entry.tag = number;
    return entry;
  }
  [[nodiscard]] constexpr FieldEntry secret() const { return with(Secrecy::secret); }
  [[nodiscard]] constexpr FieldEntry setting_value() const { return with(Secrecy::setting_value); }

 private:
  [[nodiscard]] constexpr FieldEntry with(Secrecy mark) const {
    FieldEntry entry = *this;
    entry.secrecy = mark;
    return entry;
  }
};

template <auto... members>
struct FieldList {
  static constexpr size_t kCount = sizeof...(members);
  std::array<FieldSpec, kCount> rules;
};

template <auto member>
constexpr FieldEntry<member> field(Versions versions = always) {
  return {{.versions = versions}};
}

template <auto... members>
constexpr FieldList<members...> fields(FieldEntry<members>... entries) {
  return {{static_cast<FieldSpec>(entries)...}};
}

}  // namespace ottla::wire
