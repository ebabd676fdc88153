// How many Avro records a second one core validates, and decodes into plain columns and into JSON.
#include <cstdio>
#include <ctime>

#include "cluster/schema/codec.h"
#include "cluster/schema/json_sink.h"

namespace {

using namespace ottla;

constexpr size_t kRecordCount = 10'000;
constexpr int kRoundCount = 200;

constexpr std::string_view kFields = R"({"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"}, {"name": "customer", "type": "string"},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
    {"name": "count", "type": "int"}, {"name": "price", "type": "double"},
    {"name": "note", "type": ["null", "string"]})";

// A buffer of values and one of offsets for each field of a flat record.
class ColumnSink final : public ValueSink {
 public:
  void clear() {
    for (Column& column : columns_) column.values.clear(), column.offsets.clear();
  }
  void null() override { text(""); }
  void boolean(bool value) override { put(column_->values, value); }
  void integer(int64_t value) override { put(column_->values, value); }
  void unsigned_integer(uint64_t value) override { put(column_->values, value); }
  void real(double value) override { put(column_->values, value); }
  void text(std::string_view value) override { bytes(BytesView::of(value)); }
  void bytes(BytesView value) override {
    column_->values.append(value);
    put(column_->offsets, column_->values.size());
  }
  void begin_list() override {}
  void end_list() override {}
  void begin_map() override {}
  void end_map() override {}
  void begin_record() override {}
  void field(size_t index) override { column_ = &columns_[index]; }
  void end_record() override {}
  void branch(size_t) override {}

 private:
  struct Column {
    BytesBuffer values;
    BytesBuffer offsets;
  };
  static void put(BytesBuffer& buffer, auto value) { std::memcpy(buffer.extend(sizeof value), &value, sizeof value); }

  Column columns_[8];
  Column* column_ = nullptr;
};

void measure(const char* name, const std::vector<BytesBuffer>& payloads, const auto& clear, const auto& work) {
  const std::clock_t start = std::clock();
  for (int round = 0; round < kRoundCount; ++round) {
    clear();
    for (const BytesBuffer& payload : payloads) OTTLA_ASSERT(work(payload.view()).ok());
  }
  const double seconds = static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
  std::printf("%-36s %6.1f M records/s\n", name, kRecordCount * kRoundCount / seconds / 1e6);
}

}  // namespace

int main() {
  const CodecPtr writer = parse_schema(SchemaType::avro, std::string(kFields) + "]}").value();
  const CodecPtr later =
      parse_schema(SchemaType::avro,
                   std::string(kFields) + R"(, {"name": "shop", "type": "string", "default": "web"}]})")
          .value();
  std::vector<BytesBuffer> payloads(kRecordCount);
  for (size_t at = 0; at < kRecordCount; ++at) {
    const std::string number = std::to_string(at * 7919);
    const std::string json =
        R"({"id": )" + number + R"(, "customer": "customer-)" + number +
        R"(", "at": "2026-01-31T23:59:00Z", "state": "PAID", "count": 3, "price": 12.5, "note": )" +
        (at % 3 == 0 ? R"("leave it at the door"})" : "null}");
    OTTLA_ASSERT(writer->encode(parse_json(json).value(), "", payloads[at]).ok());
  }
  const auto same = writer->decoder(*writer, "").value();
  const auto resolving = later->decoder(*writer, "").value();
  ColumnSink columns;
  JsonSink sink;
  std::string json;
  const auto clear = [&] { columns.clear(), json.clear(); };
  measure("validate", payloads, clear, [&](BytesView payload) { return writer->validate(payload); });
  measure("into columns", payloads, clear, [&](BytesView payload) { return same->decode(payload, columns); });
  measure("into columns of a later version", payloads, clear,
          [&](BytesView payload) { return resolving->decode(payload, columns); });
  const DataType& type = *writer->data_type("").value();
  measure("into JSON", payloads, clear, [&](BytesView payload) {
    sink.begin(type, json);
    return same->decode(payload, sink);
  });
}
