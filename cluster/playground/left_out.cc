// Stands in for the sources that .cmake/playground.cmake leaves out to keep the download small.
#include "cluster/playground/give_up.h"
#include "core/protocol/record/compression_codecs.h"
#include "core/sim/world/workloads/workloads.h"

namespace ottla::compression_codecs {
namespace {

[[noreturn]] void refuse_compression() {
  playground::give_up("This page cannot compress records. Remove the setting that asks for a codec.");
}

}  // namespace

std::unique_ptr<Decompressor> make_gzip_decompressor() { refuse_compression(); }
std::unique_ptr<Decompressor> make_snappy_decompressor() { refuse_compression(); }
std::unique_ptr<Decompressor> make_lz4_decompressor() { refuse_compression(); }
std::unique_ptr<Decompressor> make_zstd_decompressor() { refuse_compression(); }

std::unique_ptr<Compressor> make_gzip_compressor() { refuse_compression(); }
std::unique_ptr<Compressor> make_snappy_compressor() { refuse_compression(); }
std::unique_ptr<Compressor> make_lz4_compressor() { refuse_compression(); }
std::unique_ptr<Compressor> make_zstd_compressor() { refuse_compression(); }

}  // namespace ottla::compression_codecs

// A script cannot have the step `workload`, so nothing calls these.
namespace ottla::sim {

std::span<const Workload> all_workloads() { return {}; }
RunFunction find_workload(std::string_view) { return nullptr; }
std::string RunOutcome::text() const { return {}; }

}  // namespace ottla::sim
