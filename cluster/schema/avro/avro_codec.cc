// Avro as a Codec. Confluent's serializers write a value of the schema "bytes" without its length, and so do we.
#include "cluster/schema/avro/decoder.h"
#include "cluster/schema/avro/encoder.h"
#include "cluster/schema/avro/parser.h"
#include "cluster/schema/avro/payload_reader.h"
#include "cluster/schema/avro/plan.h"
#include "cluster/schema/avro/printer.h"
#include "cluster/schema/formats.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::avro {

namespace {

class AvroCodec final : public Codec {
 public:
  AvroCodec(DocumentPtr document, std::string canonical)
      : document_(std::move(document)), root_(*document_->root), canonical_(std::move(canonical)) {}

  static const DocumentPtr& document_of(const Schema& schema) {
    OTTLA_ASSERT(schema.type() == SchemaType::avro);
    return static_cast<const AvroCodec&>(schema).document_;
  }

  [[nodiscard]] SchemaType type() const override { return SchemaType::avro; }
  [[nodiscard]] std::string canonical_text() const override { return canonical_; }
  [[nodiscard]] std::string normalized_text() const override { return print_normalized(*document_); }
  [[nodiscard]] std::string meaning() const override {
    return std::string(sha2(Sha2::sha256, BytesView::of(print_meaning(*document_))).view().text());
  }
  [[nodiscard]] std::string flaw() const override { return document_->flaw; }

  [[nodiscard]] std::vector<std::string> incompatibilities(const Schema& writer, SchemaBudget& budget) const override {
    auto plan = make_plan(root_, *document_of(writer)->root, &budget);
    if (!plan.ok()) return {plan.error()};
    return std::move((*plan)->incompatibilities);
  }

  [[nodiscard]] std::string_view record_name(BytesView payload) const override {
    const Type* named = &root_;
    if (root_.kind == Kind::choice) {
      Fault fault;
      size_t index = 0;
      if (PayloadReader(payload, fault).read_index(root_, index)) named = root_.children[index];
    }
    return named->kind == Kind::record ? std::string_view(named->name) : std::string_view();
  }

  [[nodiscard]] Result<void, std::string> validate(BytesView payload, SchemaBudget& budget) const override {
    Fault fault;
    PayloadReader in(payload, fault);
    in.charge_to(budget);
    if (root_.kind == Kind::bytes || (in.skip(root_) && in.finish())) return {};
    return Failure(fault.text());
  }

  [[nodiscard]] Result<const DataType*, std::string> data_type(std::string_view) const override { return &root_.data; }

  [[nodiscard]] Result<std::unique_ptr<Decoder>, std::string> decoder(const Codec& writer,
                                                                      std::string_view) const override {
    return make_decoder(root_, *document_of(writer)->root);
  }

  Result<void, std::string> encode(const JsonValue& value, std::string_view, BytesBuffer& out) const override {
    const size_t start = out.size();
    Encoder encoder(Encoder::Input::plain);
    if (!encoder.encode(root_, value, out)) return Failure(encoder.fault().text());
    if (root_.kind == Kind::bytes) {
      const size_t length_size = read_varlong(out.data() + start, out.size() - start).used;
      std::memmove(out.data() + start, out.data() + start + length_size, out.size() - start - length_size);
      out.resize(out.size() - length_size);
    }
    // Readers must take what we write, and a payload this small for its values may exceed their limit.
    if (encoder.step_count() > limits::kAvroValuesBase + limits::kAvroValuesPerByteMax * (out.size() - start)) {
      return Schema::validate(out.view().from(start));
    }
    return {};
  }

 private:
  DocumentPtr document_;
  const Type& root_;
  std::string canonical_;
};

}  // namespace

Result<CodecPtr, std::string> parse(std::string_view text, std::span<const ResolvedReference> references,
                                    SchemaBudget& budget) {
  std::vector<DocumentPtr> documents;
  for (const ResolvedReference& reference : references) documents.push_back(AvroCodec::document_of(*reference.schema));
  OTTLA_TRY(DocumentPtr document, parse_document(text, std::move(documents), budget));
  OTTLA_TRY(std::string canonical, print_canonical(*document));
  budget.keep(heap_size(canonical));
  return CodecPtr(std::make_shared<AvroCodec>(std::move(document), std::move(canonical)));
}

}  // namespace ottla::avro
