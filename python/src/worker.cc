// The worker of a queue.
#include <pybind11/pybind11.h>

#include <memory>
#include <string>

#include "python/src/client.h"
#include "python/src/gil_release.h"
#include "python/src/module.h"
#include "python/src/record.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

std::shared_ptr<Worker> open_worker(const PythonClient& client, const std::string& group, const std::string& topic,
                                    bool follow) {
  return client.adopt(Worker(*client.client(), group, {topic}, follow));
}

// Appends the next jobs to `into`, and returns whether there are any. They must be there before a signal handler can
// raise, or nobody would finish them.
bool take_jobs(Worker& worker, const py::object& type, const py::object& topic, size_t held_max, const py::object& into,
               int64_t wait_ms) {
  const Batch batch = without_gil([&] { return worker.take(held_max, wait_ms); });
  if (batch.size() == 0) return false;
  const py::list jobs = records_of(batch, type, topic);
  const py::str attempt("attempt");
  for (size_t i = 0; i < batch.size(); ++i) py::setattr(jobs[i], attempt, py::int_(batch.attempt(i)));
  into.attr("extend")(jobs);
  return true;
}

void finish_job(const Worker& worker, const std::string& topic, int32_t partition, int64_t offset, int32_t outcome) {
  worker.finish(topic, partition, offset, static_cast<JobOutcome>(outcome));
}

}  // namespace

void add_worker(py::module_& module) {
  py::class_<Worker, std::shared_ptr<Worker>>(module, "Worker")
      .def(py::init(&open_worker))
      .def("take", &take_jobs)
      .def("at_end", &Worker::at_end)
      .def("finish", &finish_job)
      .def("retry", &Worker::retry)
      .def("reject", &Worker::reject)
      .def("holds", &Worker::holds)
      .def("notify_readable", &Worker::notify_readable)
      .def("commit", &Worker::commit_async)
      .def("close", &Worker::close_async);
}

}  // namespace ottla::python
