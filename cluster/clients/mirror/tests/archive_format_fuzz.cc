// The files of an archive come from a store that others may write to. What is read must be written and read again.
#include "cluster/clients/mirror/archive/format.h"

namespace {

template <class File>
void read_as(std::string_view text) {
  File file;
  try {
    ottla::mirror::decode(text, file);
  } catch (const ottla::mirror::Error&) {
    return;
  }
  File again;
  ottla::mirror::decode(ottla::mirror::encode(file), again);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text = ottla::BytesView(data, size).text();
  read_as<ottla::mirror::Manifest>(text);
  read_as<ottla::mirror::ArchivedState>(text);
  read_as<ottla::mirror::Index>(text);
  return 0;
}
