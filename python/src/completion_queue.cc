#include "python/src/completion_queue.h"

#include <cstdint>
#include <ottla/ottla.hpp>
#include <string>

#include "python/src/client.h"
#include "python/src/producer.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

constexpr size_t kAnswersMax = 1'000'000;

class Answers {
 public:
  Answers() : queue_(kAnswersMax) {}

  void call(const PythonClient& client, const std::string& api, const std::string& body, const std::string& to,
            int64_t timeout_ms, uint64_t tag) const {
    client.client()->call(api, body, to, timeout_ms, queue_, tag);
  }
  void announce_connection(const PythonClient& client, uint64_t tag) const { client.client()->announce(queue_, tag); }
  void announce_room(const py::object& writer, uint64_t tag) const { producer_in(writer).announce(queue_, tag); }
  void announce(const py::object& reader, uint64_t tag) const { reader_in(reader).announce(queue_, tag); }
  void announce_group(const py::object& consumer, uint64_t tag) const { consumer_in(consumer).announce(queue_, tag); }
  void commit(const py::object& consumer, uint64_t tag) const { consumer_in(consumer).begin_commit(queue_, tag); }
  void position(const py::object& consumer, const std::string& topic, int32_t partition, uint64_t tag) const {
    consumer_in(consumer).position(topic, partition, queue_, tag);
  }
  void commit_offset(const py::object& consumer, const std::string& topic, int32_t partition, int64_t next,
                     uint64_t tag) const {
    consumer_in(consumer).commit_offset(topic, partition, next, queue_, tag);
  }
  void close(const py::object& consumer, uint64_t tag) const { consumer_in(consumer).begin_close(queue_, tag); }

  // Tuples of (tag, code, text). If the answer is an offset, that is the text.
  [[nodiscard]] py::list take(int64_t wait_ms) const {
    Events events;
    wait_in_steps(wait_ms, [&](int64_t now) {
      events = queue_.take(now);
      return events.size() > 0;
    });
    py::list answers;
    for (size_t i = 0; i < events.size(); ++i) {
      const std::string offset = events.offset(i) < 0 ? "" : std::to_string(events.offset(i));
      answers.append(py::make_tuple(events.tag(i), events.code(i), offset.empty() ? events.text(i) : offset));
    }
    return answers;
  }
  [[nodiscard]] int32_t descriptor() const { return queue_.descriptor(); }

 private:
  Queue queue_;
};

}  // namespace

void add_answers(py::module_& module) {
  py::class_<Answers>(module, "Answers")
      .def(py::init<>())
      .def("call", &Answers::call, py::arg("client"), py::arg("api"), py::arg("body"), py::arg("to"),
           py::arg("timeout_ms"), py::arg("tag"))
      .def("announce_connection", &Answers::announce_connection, py::arg("client"), py::arg("tag"))
      .def("announce_room", &Answers::announce_room, py::arg("writer"), py::arg("tag"))
      .def("announce", &Answers::announce, py::arg("reader"), py::arg("tag"))
      .def("announce_group", &Answers::announce_group, py::arg("consumer"), py::arg("tag"))
      .def("commit", &Answers::commit, py::arg("consumer"), py::arg("tag"))
      .def("position", &Answers::position, py::arg("consumer"), py::arg("topic"), py::arg("partition"), py::arg("tag"))
      .def("commit_offset", &Answers::commit_offset, py::arg("consumer"), py::arg("topic"), py::arg("partition"),
           py::arg("next"), py::arg("tag"))
      .def("close", &Answers::close, py::arg("consumer"), py::arg("tag"))
      .def("take", &Answers::take, py::arg("wait_ms") = 0)
      .def("descriptor", &Answers::descriptor);
}

}  // namespace ottla::python
