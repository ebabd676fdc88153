#include "capi/src/record_arrays.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/utf8.h"

namespace ottla::capi {
namespace {

std::unique_ptr<ArrayParts> parts_of(std::shared_ptr<const void> owner, std::vector<const void*> buffers = {nullptr}) {
  auto parts = std::make_unique<ArrayParts>();
  parts->owner = std::move(owner);
  parts->buffers = std::move(buffers);
  return parts;
}

// Brokers do not check that the name of a header is UTF-8.
ArrowArray array_of_header_names(const SharedRecords& records) {
  const BytesColumn& names = records->header_names;
  const auto is_ascii = [](auto byte) { return static_cast<unsigned char>(byte) < 0x80; };
  if (std::ranges::all_of(names.bytes, is_ascii)) return array_of_bytes(records, names);
  const auto valid = std::make_shared<BytesColumn>();
  for (size_t at = 0; at < names.size(); ++at) {
    const std::string name = as_utf8(names.cell(at).value_or(""));
    valid->add(BytesView::of(name));
  }
  return array_of_bytes(valid, *valid);
}

}  // namespace

std::string as_utf8(std::string_view text) {
  std::string valid;
  while (!text.empty()) {
    const Utf8Step step = utf8_step(text);
    valid += step.valid ? text.substr(0, step.size) : "\xef\xbf\xbd";
    text.remove_prefix(step.size);
  }
  return valid;
}

ArrowSchema schema_of_records(ArrowSchema key, ArrowSchema value, const std::vector<ArrowSchema>& more) {
  std::vector<ArrowSchema> header = {make_schema("name", kArrowText), make_schema("value", kArrowBytes, {}, true)};
  std::vector<ArrowSchema> headers = {make_schema("header", "+s", std::move(header))};
  std::vector<ArrowSchema> columns = {make_schema("partition", "i"),
                                      make_schema("offset", "l"),
                                      make_schema("timestamp", "tsm:UTC"),
                                      key,
                                      value,
                                      make_schema("headers", "+L", std::move(headers))};
  columns.insert(columns.end(), more.begin(), more.end());
  return make_schema("", "+s", std::move(columns));
}

ArrowArray array_of_bytes(std::shared_ptr<const void> owner, const BytesColumn& column) {
  // Arrow wants an address even for no bytes.
  const void* bytes = column.bytes.empty() ? static_cast<const void*>("") : column.bytes.data();
  auto parts = parts_of(std::move(owner), {nullptr, column.bounds.data(), bytes});
  const int64_t null_count = mark_nulls(column.is_set, *parts);
  return make_array(column.size(), null_count, std::move(parts));
}

ArrowArray array_of_records(const SharedRecords& records, ArrowArray keys, ArrowArray values,
                            const std::vector<ArrowArray>& more) {
  const size_t count = records->size();
  auto partitions = parts_of(records);
  partitions->partitions.assign(count, records->partition.partition.value());
  partitions->buffers.push_back(partitions->partitions.data());
  auto header = parts_of(records);
  header->children = {array_of_header_names(records), array_of_bytes(records, records->header_values)};
  auto headers = parts_of(records, {nullptr, records->header_bounds.data()});
  headers->children = {make_array(records->header_names.size(), 0, std::move(header))};
  auto all = parts_of(records);
  all->children = {make_array(count, 0, std::move(partitions)),
                   make_array(count, 0, parts_of(records, {nullptr, records->offsets.data()})),
                   make_array(count, 0, parts_of(records, {nullptr, records->timestamps.data()})),
                   keys,
                   values,
                   make_array(count, 0, std::move(headers))};
  all->children.insert(all->children.end(), more.begin(), more.end());
  return make_array(count, 0, std::move(all));
}

Result<std::unique_ptr<DecodedColumn>, ClientError> DecodedColumn::make(const ottla_decoder& decoder, bool of_keys,
                                                                        bool is_strict) {
  if (!decoder.options.reader) {
    return Failure(
        ClientError{ErrorCode::invalid_argument, "a decoder needs a reader schema, which gives the column its type"});
  }
  const auto type = decoder.options.reader->codec->data_type(decoder.options.message);
  if (!type.ok()) return Failure(ClientError{ErrorCode::invalid_argument, type.error()});
  return std::unique_ptr<DecodedColumn>(new DecodedColumn(decoder, **type, of_keys, is_strict));
}

DecodedColumn::DecodedColumn(const ottla_decoder& decoder, const DataType& type, bool of_keys, bool is_strict)
    : of_keys_(of_keys),
      reader_(decoder.options.reader),
      cells_(type, is_strict),
      deserializer_(decoder.registry, decoder.options) {}

Result<void, ClientError> DecodedColumn::add(const RecordColumns& records, size_t index, Instant deadline) {
  cells_.begin_row();
  Result<void, ClientError> decoded;
  const auto cell = (of_keys_ ? records.keys : records.values).cell(index);
  if (cell) {
    decoded = deserializer_.decode(BytesView::of(*cell), schema_header(records, index, of_keys_), cells_, deadline);
    if (decoded.ok() && !cells_.error().empty())
      decoded = Failure(ClientError{ErrorCode::invalid_record, cells_.error()});
  }
  if (cell && decoded.ok()) {
    cells_.keep_row();
  } else {
    cells_.null_row();
  }
  return decoded;
}

SharedRecords copy_records(const RecordColumns& all, size_t first, size_t end) {
  const auto copy = [](const BytesColumn& from, size_t index, BytesColumn& to) {
    const auto cell = from.cell(index);
    to.add(cell ? std::optional(BytesView::of(*cell)) : std::nullopt);
  };
  RecordColumns part;
  part.partition = all.partition;
  for (size_t at = first; at < end; ++at) {
    part.offsets.push_back(all.offsets[at]);
    part.timestamps.push_back(all.timestamps[at]);
    copy(all.keys, at, part.keys);
    copy(all.values, at, part.values);
    for (int64_t header = all.header_bounds[at]; header < all.header_bounds[at + 1]; ++header) {
      copy(all.header_names, static_cast<size_t>(header), part.header_names);
      copy(all.header_values, static_cast<size_t>(header), part.header_values);
    }
    part.header_bounds.push_back(static_cast<int64_t>(part.header_names.size()));
  }
  return std::make_shared<RecordColumns>(std::move(part));
}

}  // namespace ottla::capi
