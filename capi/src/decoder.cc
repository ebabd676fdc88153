#include <algorithm>
#include <map>
#include <utility>

#include "capi/src/batch.h"
#include "capi/src/client.h"
#include "capi/src/registry.h"

using ottla::BytesView;
using ottla::Deserializer;

struct ottla_decoded : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_decoded";

  std::string json;
  std::vector<int64_t> bounds{0};
  std::vector<uint8_t> is_set;
  std::vector<int32_t> types;
  std::vector<std::shared_ptr<const std::string>> descriptions;
  std::map<size_t, std::string> errors;  // by row
};

namespace {

// Fills a result, with one of the decoder's deserializers.
class DecodedBuilder {
 public:
  DecodedBuilder(ottla_decoder& decoder, int64_t wait_ms)
      : decoder_(decoder), deadline_(ottla::capi::deadline_after(wait_ms)) {
    const std::lock_guard lock(decoder.mutex);
    if (decoder.idle.empty()) decoder.idle.push_back(std::make_unique<Deserializer>(decoder.registry, decoder.options));
    deserializer_ = std::move(decoder.idle.back());
    decoder.idle.pop_back();
  }
  ~DecodedBuilder() {
    const std::lock_guard lock(decoder_.mutex);
    decoder_.idle.push_back(std::move(deserializer_));
  }
  DecodedBuilder(const DecodedBuilder&) = delete;
  DecodedBuilder& operator=(const DecodedBuilder&) = delete;

  // A bad record gets its row. Any other error is returned.
  ottla_error* add(std::optional<std::string_view> bytes, std::optional<BytesView> header) {
    int32_t type = -1;
    if (bytes) {
      const auto description = deserializer_->to_json(BytesView::of(*bytes), header, made_->json, deadline_);
      if (description.ok()) {
        auto& known = made_->descriptions;
        type = static_cast<int32_t>(std::ranges::find(known, **description) - known.begin());
        if (static_cast<size_t>(type) == known.size()) known.push_back(**description);
      } else if (description.error().code == ErrorCode::invalid_record) {
        made_->errors.emplace(made_->types.size(), description.error().text);
      } else {
        return fail(description.error());
      }
    }
    made_->types.push_back(type);
    made_->is_set.push_back(type >= 0 ? 1 : 0);
    made_->bounds.push_back(static_cast<int64_t>(made_->json.size()));
    return nullptr;
  }
  std::unique_ptr<ottla_decoded> take() { return std::move(made_); }

 private:
  ottla_decoder& decoder_;
  const ottla::Instant deadline_;
  std::unique_ptr<Deserializer> deserializer_;
  std::unique_ptr<ottla_decoded> made_ = std::make_unique<ottla_decoded>();
};

}  // namespace

ottla_error* ottla_decoder_open(ottla_registry* registry, const char* subject, const ottla_schema* reader,
                                const char* message, ottla_decoder** decoder) noexcept {
  if (ottla_error* error = clear_output(decoder, __func__, "the decoder")) return error;
  if (ottla_error* error = ottla::capi::check_open(registry, __func__)) return error;
  Deserializer::Options options{.subject = subject == nullptr ? "" : subject};
  if (reader != nullptr) {
    if (ottla_error* error = check(reader, __func__)) return error;
    options.reader = reader->schema;
    options.message = message == nullptr ? "" : message;
    const auto type = options.reader->codec->data_type(options.message);
    if (!type.ok()) return fail(ErrorCode::invalid_argument, type.error());
  }
  *decoder = new ottla_decoder(registry->client, std::move(options));
  return nullptr;
}

ottla_error* ottla_decoder_decode(ottla_decoder* decoder, const void* data, size_t size, const void* header,
                                  size_t header_size, int64_t wait_ms, ottla_decoded** decoded) noexcept {
  if (ottla_error* error = clear_output(decoded, __func__, "the result")) return error;
  if (ottla_error* error = check(decoder, __func__)) return error;
  std::optional<std::string_view> bytes;
  if (data != nullptr) bytes.emplace(static_cast<const char*>(data), size);
  std::optional<BytesView> named;
  if (header != nullptr) named.emplace(static_cast<const uint8_t*>(header), header_size);
  DecodedBuilder builder(*decoder, wait_ms);
  if (ottla_error* error = builder.add(bytes, named)) return error;
  std::unique_ptr<ottla_decoded> made = builder.take();
  if (!made->errors.empty()) return fail(ErrorCode::invalid_record, made->errors.begin()->second);
  *decoded = made.release();
  return nullptr;
}

ottla_error* ottla_decoder_decode_batch(ottla_decoder* decoder, const ottla_batch* batch, bool keys, int64_t wait_ms,
                                        ottla_decoded** decoded) noexcept {
  if (ottla_error* error = clear_output(decoded, __func__, "the result")) return error;
  if (ottla_error* error = check(decoder, __func__)) return error;
  if (ottla_error* error = check(batch, __func__)) return error;
  const ottla::RecordColumns& records = *batch->records.columns;
  const ottla::BytesColumn& column = keys ? records.keys : records.values;
  DecodedBuilder builder(*decoder, wait_ms);
  for (size_t i = batch->records.first; i < batch->records.first + batch->records.count; ++i) {
    if (ottla_error* error = builder.add(column.cell(i), ottla::schema_header(records, i, keys))) return error;
  }
  *decoded = builder.take().release();
  return nullptr;
}

void ottla_decoder_destroy(ottla_decoder* decoder) noexcept { ottla::capi::destroy(decoder, __func__); }

void ottla_decoded_json(const ottla_decoded* decoded, const int64_t** bounds, const uint8_t** bytes,
                        const uint8_t** is_set) noexcept {
  static constexpr int64_t kNoBounds[] = {0};
  const bool has = decoded != nullptr;
  if (bounds != nullptr) *bounds = has ? decoded->bounds.data() : kNoBounds;
  if (bytes != nullptr) *bytes = has ? reinterpret_cast<const uint8_t*>(decoded->json.data()) : nullptr;
  if (is_set != nullptr) *is_set = has ? decoded->is_set.data() : nullptr;
}

const char* ottla_decoded_error(const ottla_decoded* decoded, size_t index) noexcept {
  if (decoded == nullptr) return nullptr;
  const auto found = decoded->errors.find(index);
  return found == decoded->errors.end() ? nullptr : found->second.c_str();
}

const int32_t* ottla_decoded_types(const ottla_decoded* decoded) noexcept {
  return decoded == nullptr ? nullptr : decoded->types.data();
}

const char* ottla_decoded_description(const ottla_decoded* decoded, int32_t type) noexcept {
  if (decoded == nullptr || type < 0 || static_cast<size_t>(type) >= decoded->descriptions.size()) return nullptr;
  return decoded->descriptions[static_cast<size_t>(type)]->c_str();
}

void ottla_decoded_destroy(ottla_decoded* decoded) noexcept { ottla::capi::destroy(decoded, __func__); }
