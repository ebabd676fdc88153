#include "cluster/cli/tar_archive.h"

#include <numeric>

#include "core/protocol/record/compression.h"

namespace ottla::cli {
namespace {

constexpr size_t kTarBlockSize = 512;

// A field of a header: octal digits, and a zero byte at its end.
void put_octal(std::string& header, size_t at, size_t size, uint64_t number) {
  header[at + size - 1] = '\0';
  for (size_t i = size - 1; i-- > 0; number /= 8) header[at + i] = static_cast<char>('0' + number % 8);
  OTTLA_ASSERT(number == 0, at);
}

}  // namespace

void TarArchive::add(std::string_view name, std::string_view content) {
  OTTLA_ASSERT(name.size() <= kNameSizeMax, name.size());
  std::string header(name);
  header.resize(kTarBlockSize);
  put_octal(header, 100, 8, 0600);
  put_octal(header, 108, 8, 0);  // the user
  put_octal(header, 116, 8, 0);  // the group
  put_octal(header, 124, 12, content.size());
  put_octal(header, 136, 12, modified_.ms() / 1000);
  header.replace(148, 8, 8, ' ');  // the checksum counts itself as spaces
  header[156] = '0';               // a regular file
  header.replace(257, 5, "ustar").replace(263, 2, "00");
  const auto add_byte = [](uint64_t sum, char byte) { return sum + static_cast<uint8_t>(byte); };
  put_octal(header, 148, 7, std::accumulate(header.begin(), header.end(), uint64_t{0}, add_byte));
  blocks_.append(header).append(content).append(-content.size() % kTarBlockSize, '\0');
}

Bytes TarArchive::compress() && {
  blocks_.append(2 * kTarBlockSize, '\0');
  BytesBuffer compressed;
  make_compressor(CompressionType::gzip)->compress(BytesView::of(blocks_), std::nullopt, compressed);
  return compressed.freeze();
}

}  // namespace ottla::cli
