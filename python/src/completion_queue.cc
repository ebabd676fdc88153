#include "python/src/completion_queue.h"

#include <cstdint>
#include <ottla/ottla.hpp>
#include <string>

#include "python/src/client.h"
#include "python/src/producer.h"
#include "python/src/worker.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

constexpr size_t kCompletionsMax = 1'000'000;

class CompletionQueue {
 public:
  CompletionQueue() : queue_(kCompletionsMax) {}

  void request(const PythonClient& client, const std::string& api, const std::string& body, const std::string& to,
               int64_t timeout_ms, uint64_t tag) const {
    client.client()->request(api, body, to, timeout_ms, queue_, tag);
  }
  void admin(const PythonClient& client, const std::string& operation, const std::string& arguments, int64_t timeout_ms,
             uint64_t tag) const {
    client.client()->admin(operation, arguments, timeout_ms, queue_, tag);
  }
  void notify_connected(const PythonClient& client, uint64_t tag) const {
    client.client()->notify_connected(queue_, tag);
  }
  void notify_writable(const py::object& producer, uint64_t tag) const {
    unwrap_producer(producer).notify_writable(queue_, tag);
  }
  void notify_reader_readable(const py::object& reader, uint64_t tag) const {
    unwrap_reader(reader).notify_readable(queue_, tag);
  }
  void notify_consumer_readable(const py::object& consumer, uint64_t tag) const {
    unwrap_consumer(consumer).notify_readable(queue_, tag);
  }
  void commit(const py::object& consumer, uint64_t tag) const { unwrap_consumer(consumer).commit_async(queue_, tag); }
  void position(const py::object& consumer, const std::string& topic, int32_t partition, uint64_t tag) const {
    unwrap_consumer(consumer).position(topic, partition, queue_, tag);
  }
  void commit_offset(const py::object& consumer, const std::string& topic, int32_t partition, int64_t next_offset,
                     uint64_t tag) const {
    unwrap_consumer(consumer).commit_offset(topic, partition, next_offset, queue_, tag);
  }
  void close(const py::object& consumer, uint64_t tag) const { unwrap_consumer(consumer).close_async(queue_, tag); }
  void notify_worker_readable(const py::object& worker, uint64_t tag) const {
    unwrap_worker(worker).notify_readable(queue_, tag);
  }
  void commit_worker(const py::object& worker, uint64_t tag) const { unwrap_worker(worker).commit_async(queue_, tag); }
  void close_worker(const py::object& worker, uint64_t tag) const { unwrap_worker(worker).close_async(queue_, tag); }

  // Tuples of (tag, code, text). If the result is an offset, that is the text.
  [[nodiscard]] py::list poll(int64_t wait_ms) const {
    Events events;
    poll_interruptibly(wait_ms, [&](int64_t slice_ms) {
      events = queue_.poll(slice_ms);
      return events.size() > 0;
    });
    py::list completions;
    for (size_t i = 0; i < events.size(); ++i) {
      const std::string offset = events.offset(i) < 0 ? "" : std::to_string(events.offset(i));
      completions.append(py::make_tuple(events.tag(i), events.code(i), offset.empty() ? events.text(i) : offset));
    }
    return completions;
  }
  [[nodiscard]] int32_t fd() const { return queue_.fd(); }

 private:
  Queue queue_;
};

}  // namespace

void add_completion_queue(py::module_& module) {
  py::class_<CompletionQueue>(module, "CompletionQueue")
      .def(py::init<>())
      .def("request", &CompletionQueue::request, py::arg("client"), py::arg("api"), py::arg("body"), py::arg("to"),
           py::arg("timeout_ms"), py::arg("tag"))
      .def("admin", &CompletionQueue::admin, py::arg("client"), py::arg("operation"), py::arg("arguments"),
           py::arg("timeout_ms"), py::arg("tag"))
      .def("notify_connected", &CompletionQueue::notify_connected, py::arg("client"), py::arg("tag"))
      .def("notify_writable", &CompletionQueue::notify_writable, py::arg("producer"), py::arg("tag"))
      .def("notify_reader_readable", &CompletionQueue::notify_reader_readable, py::arg("reader"), py::arg("tag"))
      .def("notify_consumer_readable", &CompletionQueue::notify_consumer_readable, py::arg("consumer"), py::arg("tag"))
      .def("commit", &CompletionQueue::commit, py::arg("consumer"), py::arg("tag"))
      .def("position", &CompletionQueue::position, py::arg("consumer"), py::arg("topic"), py::arg("partition"),
           py::arg("tag"))
      .def("commit_offset", &CompletionQueue::commit_offset, py::arg("consumer"), py::arg("topic"),
           py::arg("partition"), py::arg("next_offset"), py::arg("tag"))
      .def("close", &CompletionQueue::close, py::arg("consumer"), py::arg("tag"))
      .def("notify_worker_readable", &CompletionQueue::notify_worker_readable, py::arg("worker"), py::arg("tag"))
      .def("commit_worker", &CompletionQueue::commit_worker, py::arg("worker"), py::arg("tag"))
      .def("close_worker", &CompletionQueue::close_worker, py::arg("worker"), py::arg("tag"))
      .def("poll", &CompletionQueue::poll, py::arg("wait_ms") = 0)
      .def("fd", &CompletionQueue::fd);
}

}  // namespace ottla::python
