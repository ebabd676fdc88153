#include "python/src/worker.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "python/src/client.h"
#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"
#include "python/src/record.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

class TopicWorker {
 public:
  TopicWorker(const PythonClient& client, const std::string& group, std::string topic, bool follow)
      : topic_(std::move(topic)),
        worker_(std::make_shared<Worker>(*client.client(), group, std::vector{topic_}, follow)) {}
  ~TopicWorker() {
    const GilRelease gil_release;
    worker_.reset();
  }
  TopicWorker(const TopicWorker&) = delete;
  TopicWorker& operator=(const TopicWorker&) = delete;

  // Appends the next jobs to `into`, and returns whether the end is reached. They must be there before a signal handler
  // can raise, or nobody would finish them.
  [[nodiscard]] bool take(const py::object& type, const py::object& topic, size_t held_max, int64_t wait_ms,
                          const py::object& into) const {
    Batch batch;
    poll_interruptibly(wait_ms, [&](int64_t slice_ms) {
      batch = worker_->take(held_max, slice_ms);
      return batch.size() > 0 || worker_->at_end();
    });
    if (batch.size() == 0) return worker_->at_end();
    const py::list jobs = records_of(batch, type, topic);
    const py::str attempt("attempt");
    for (size_t i = 0; i < batch.size(); ++i) py::setattr(jobs[i], attempt, py::int_(batch.attempt(i)));
    into.attr("extend")(jobs);
    return false;
  }
  void finish(int32_t partition, int64_t offset, int32_t outcome) const {
    worker_->finish(topic_, partition, offset, static_cast<JobOutcome>(outcome));
  }
  void reject(int32_t partition, int64_t offset, const std::string& reason) const {
    worker_->reject(topic_, partition, offset, reason);
  }
  [[nodiscard]] bool holds(int32_t partition, int64_t offset) const {
    return worker_->holds(topic_, partition, offset);
  }
  void commit(int64_t wait_ms) const {
    wait_for([worker = worker_, wait_ms] { worker->commit(wait_ms); });
  }
  void close() const {
    wait_for([worker = worker_] { worker->close(); });
  }
  [[nodiscard]] const Worker& worker() const { return *worker_; }

 private:
  const std::string topic_;
  std::shared_ptr<Worker> worker_;
};

}  // namespace

const Worker& unwrap_worker(const py::handle& object) { return object.cast<const TopicWorker&>().worker(); }

void add_worker(py::module_& module) {
  py::class_<TopicWorker>(module, "Worker")
      .def(py::init<const PythonClient&, const std::string&, std::string, bool>(), py::arg("client"), py::arg("group"),
           py::arg("topic"), py::arg("follow"))
      .def("take", &TopicWorker::take, py::arg("type"), py::arg("topic"), py::arg("held_max"), py::arg("wait_ms"),
           py::arg("into"))
      .def("finish", &TopicWorker::finish, py::arg("partition"), py::arg("offset"), py::arg("outcome"))
      .def("reject", &TopicWorker::reject, py::arg("partition"), py::arg("offset"), py::arg("reason"))
      .def("holds", &TopicWorker::holds, py::arg("partition"), py::arg("offset"))
      .def("commit", &TopicWorker::commit, py::arg("wait_ms"))
      .def("close", &TopicWorker::close);
}

}  // namespace ottla::python
