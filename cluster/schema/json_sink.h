// Writes a decoder's values as plain JSON (data_type.h).
#pragma once

#include <string>
#include <vector>

#include "cluster/schema/data_type.h"

namespace ottla {

class JsonSink final : public ValueSink {
 public:
  // The next value has this type, and is appended to `out`. Both outlive it.
  void begin(const DataType& type, std::string& out, size_t size_max = SIZE_MAX);
  // Whether its text has grown far enough beyond `size_max` to be dropped. What was appended is no JSON then.
  [[nodiscard]] bool is_too_large() const { return is_too_large_; }
  // Whether that value is complete.
  [[nodiscard]] bool is_done() const { return next_ == nullptr && open_.empty(); }

  void null() override;
  void boolean(bool value) override;
  void integer(int64_t value) override;
  void unsigned_integer(uint64_t value) override;
  void real(double value) override;
  void text(std::string_view value) override;
  void bytes(BytesView value) override;
  void begin_list() override { open('['); }
  void end_list() override { close(']'); }
  void begin_map() override { open('{'); }
  void end_map() override { close('}'); }
  void begin_record() override { open('{'); }
  void field(size_t index) override;
  void end_record() override { close('}'); }
  void branch(size_t index) override;
  bool far_timestamp(int64_t seconds, int32_t nanos) override;

 private:
  struct Open {
    const DataType* type;
    // The number of values that the container has so far. A map's keys count too.
    size_t count = 0;
  };

  // Writes what comes before a value, and returns its type.
  const DataType& before_value();
  void after_value();
  void open(char bracket);
  void close(char bracket);

  std::string* out_ = nullptr;
  const DataType* next_ = nullptr;  // null: the innermost list or map says what comes
  std::vector<Open> open_;
  size_t value_start_ = 0;
  size_t start_ = 0;  // the size of `out_` at begin()
  size_t size_max_ = SIZE_MAX;
  bool is_too_large_ = false;
};

}  // namespace ottla
