#include "python/src/registry.h"

#include <pybind11/stl.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "python/src/client.h"
#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

using OptionalText = std::optional<std::string>;

// The last owner of a registry may also end its client's thread, which may wait for the GIL in order to log.
template <class T>
class SharedWithoutGil {
 public:
  explicit SharedWithoutGil(T made) : shared_(std::make_shared<const T>(std::move(made))) {}
  ~SharedWithoutGil() {
    const GilRelease gil_release;
    shared_.reset();
  }
  SharedWithoutGil(const SharedWithoutGil&) = delete;
  SharedWithoutGil& operator=(const SharedWithoutGil&) = delete;

  [[nodiscard]] const std::shared_ptr<const T>& get() const { return shared_; }

 private:
  std::shared_ptr<const T> shared_;
};

class PythonRegistry {
 public:
  PythonRegistry(const PythonClient& client, int64_t wait_ms)
      : registry_(Registry(*client.client())), wait_ms_(wait_ms) {}

  [[nodiscard]] py::tuple request(const std::string& method, const std::string& target, const std::string& body) const {
    const auto response = wait_for_value([=, registry = registry_.get(), wait_ms = wait_ms_] {
      return registry->request(method, target, body, wait_ms);
    });
    return py::make_tuple(response.status, py::bytes(response.body));
  }
  [[nodiscard]] Schema parse(int32_t type, const std::string& text, const std::string& references) const {
    return wait_for_value([=, registry = registry_.get(), wait_ms = wait_ms_] {
      return registry->parse(type, text, references, wait_ms);
    });
  }
  [[nodiscard]] Schema by_id(const std::string& subject, int32_t id) const {
    return wait_for_value(
        [=, registry = registry_.get(), wait_ms = wait_ms_] { return registry->get_id(subject, id, wait_ms); });
  }
  void close() const {
    const GilRelease gil_release;
    registry().close();
  }

  [[nodiscard]] const Registry& registry() const { return *registry_.get(); }

 private:
  const SharedWithoutGil<Registry> registry_;
  const int64_t wait_ms_;
};

class PythonDecoder {
 public:
  PythonDecoder(const PythonRegistry& registry, const std::string& subject, const Schema* reader,
                const OptionalText& message)
      : decoder_(Decoder(registry.registry(), subject, reader, message.value_or(""))) {}

  // Returns the value in plain JSON, and the description of its type.
  py::tuple decode(std::string_view data, std::optional<std::string_view> header, int64_t wait_ms) {
    const Decoded decoded =
        wait_ms == 0 ? decoder().decode(data, header, 0)
                     : wait_for_value([shared = decoder_.get(), bytes = std::string(data), id = OptionalText(header),
                                       wait_ms] { return shared->decode(bytes, id, wait_ms); });
    const char* description = decoded.description(decoded.type(0));
    // The same object comes again, so Python need not hash it for each record.
    if (std::string_view(description_) != description) description_ = py::bytes(description);
    return py::make_tuple(py::str(decoded.json().value()), description_);
  }

  [[nodiscard]] const Decoder& decoder() const { return *decoder_.get(); }
  [[nodiscard]] const std::shared_ptr<const Decoder>& shared() const { return decoder_.get(); }

 private:
  const SharedWithoutGil<Decoder> decoder_;
  py::bytes description_;
};

}  // namespace

std::shared_ptr<const Decoder> unwrap_decoder(const py::handle& object) {
  return object.is_none() ? nullptr : object.cast<const PythonDecoder&>().shared();
}

void add_registry(py::module_& module) {
  py::class_<Schema>(module, "Codec")
      .def(py::init(&Schema::parse), py::arg("type"), py::arg("text"), py::arg("imports"))
      .def("id", [](const Schema& schema) { return schema.id(); })
      .def(
          "describe",
          [](const Schema& schema, const OptionalText& message) {
            return py::bytes(schema.describe(message.value_or("")));
          },
          py::arg("message"))
      .def(
          "encode",
          [](const Schema& schema, const OptionalText& message, std::string_view json) {
            return py::bytes(schema.encode(json, message.value_or("")));
          },
          py::arg("message"), py::arg("json"));
  py::class_<PythonRegistry>(module, "Registry")
      .def(py::init<const PythonClient&, int64_t>(), py::arg("client"), py::arg("wait_ms"))
      .def("request", &PythonRegistry::request, py::arg("method"), py::arg("target"), py::arg("body"))
      .def("parse", &PythonRegistry::parse, py::arg("type"), py::arg("text"), py::arg("references"))
      .def("by_id", &PythonRegistry::by_id, py::arg("subject"), py::arg("id"))
      .def("close", &PythonRegistry::close);
  py::class_<PythonDecoder>(module, "Decoder")
      .def(py::init<const PythonRegistry&, const std::string&, const Schema*, const OptionalText&>(),
           py::arg("registry"), py::arg("subject"), py::arg("reader"), py::arg("message"))
      .def("decode", &PythonDecoder::decode, py::arg("data"), py::arg("header"), py::arg("wait_ms"));
}

}  // namespace ottla::python
