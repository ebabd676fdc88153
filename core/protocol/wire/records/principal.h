// The form in which a Kafka node forwards a principal to another one. Only our tools use it, because our nodes use
// another form.
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct DefaultPrincipalData {
  static constexpr Record kRecord{RecordFamily::versioned, -1, only(0), always};

  String type;
  String name;
  bool token_authenticated = false;

  static constexpr auto fields() {
    using M = DefaultPrincipalData;
    return wire::fields(field<&M::type>(), field<&M::name>(), field<&M::token_authenticated>());
  }
};

}  // namespace ottla::wire
