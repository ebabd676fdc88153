// Runs a plan (plan.h) on payloads.
#pragma once

#include "cluster/schema/avro/types.h"
#include "cluster/schema/codec.h"

namespace ottla::avro {

// An error: the two types have nothing in common. If they differ further inside, the payloads that lead there fail.
Result<std::unique_ptr<Decoder>, std::string> make_decoder(const Type& reader, const Type& writer);

}  // namespace ottla::avro
