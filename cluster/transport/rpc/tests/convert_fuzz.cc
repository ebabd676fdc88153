// Reads any bytes as a message of a peer, and as the description of a node. What is accepted must come back the
// same when it is sent on.
#include <capnp/message.h>
#include <capnp/serialize.h>

#include <cstdlib>
#include <cstring>

#include "cluster/transport/rpc/convert.h"

using namespace ottla;

namespace {

template <class Struct, class Value>
kj::Array<capnp::word> sent(const Value& value) {
  capnp::MallocMessageBuilder builder;
  write(value, builder.initRoot<Struct>());
  return capnp::messageToFlatArray(builder);
}

template <class Struct>
void decode_as(kj::ArrayPtr<const capnp::word> words) {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = 1 << 16;
  const auto read_once = [&](kj::ArrayPtr<const capnp::word> from) {
    decltype(read(std::declval<typename Struct::Reader>())) value;
    (void)kj::runCatchingExceptions([&] {
      capnp::FlatArrayMessageReader reader(from, options);
      value = read(reader.getRoot<Struct>());
    });
    return value;
  };
  const auto value = read_once(words);
  if (!value.has_value()) return;
  const auto first = sent<Struct>(*value);
  const auto again = read_once(first);
  if (!again.has_value() || sent<Struct>(*again).asBytes() != first.asBytes()) abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  auto words = kj::heapArray<capnp::word>(size / sizeof(capnp::word));
  if (words.size() != 0) std::memcpy(words.begin(), data, words.asBytes().size());
  decode_as<peer::Message>(words);
  decode_as<peer::Node>(words);
  (void)read_one_way(Bytes::copy_of({data, size}));
  return 0;
}
