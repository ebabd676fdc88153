#include "cluster/schema/data_type.h"

namespace ottla {

namespace {

// A bit for each kind of JSON value that a type may have.
unsigned json_kinds(const DataType& type) {
  enum : unsigned { kNull = 1, kBoolean = 2, kNumber = 4, kString = 8, kArray = 16, kObject = 32 };
  using Kind = DataType::Kind;
  switch (type.kind) {
    case Kind::null: return kNull;
    case Kind::boolean: return kBoolean;
    case Kind::int32:
    case Kind::int64:
    case Kind::uint32:
    case Kind::uint64:
    case Kind::decimal: return kNumber;
    case Kind::float32:
    case Kind::float64:
    case Kind::date:
    case Kind::time:
    case Kind::timestamp: return kNumber | kString;
    case Kind::string:
    case Kind::uuid:
    case Kind::enumeration:
    case Kind::bytes: return kString;
    case Kind::list: return kArray;
    case Kind::map:
    case Kind::record: return kObject;
    case Kind::choice:
    case Kind::json: break;
  }
  return ~unsigned{kNull};  // a null in JSON means the same in either branch
}

}  // namespace

bool is_ambiguous(const DataType& choice) {
  unsigned seen = 0;
  for (const DataType::Child& branch : choice.children) {
    const unsigned kinds = json_kinds(*branch.type);
    if ((seen & kinds) != 0) return true;
    seen |= kinds;
  }
  return false;
}

}  // namespace ottla
