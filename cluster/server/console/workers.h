// The threads on which the console's operations run. A thread starts when it is needed, and ends when it has been idle
// for a while. So a console that nobody uses has none.
#pragma once

#include <condition_variable>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "cluster/transport/net/thread.h"
#include "core/foundation/base/fair_queue.h"

namespace ottla::console {

class Workers {
 public:
  // Owners take turns. At most `owner_max` jobs of one run at a time, so that one user cannot take all threads.
  Workers(size_t threads_max, size_t owner_max) : threads_max_(threads_max), owner_max_(owner_max) {}
  ~Workers();  // it runs the jobs that wait, and waits for all
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  // Throws an admin::Error if there is no thread, and the system has none left.
  void post(const std::string& owner, std::function<void()> job);
  // Destroys an object on one of the threads, if this is its last owner. A client waits for its own thread then.
  void release(std::shared_ptr<void> object);

 private:
  struct Job {
    std::string owner;
    std::function<void()> run;
  };
  struct Worker {
    Thread thread;
    bool has_ended = false;
  };
  void work(Worker& self);

  const size_t threads_max_;
  const size_t owner_max_;
  std::mutex mutex_;  // guards everything below
  std::condition_variable posted_;
  FairQueue<Job> jobs_;
  size_t waiting_count_ = 0;
  std::map<std::string, size_t> running_;  // by owner
  std::list<Worker> threads_;
  size_t idle_count_ = 0;
  bool is_stopping_ = false;
};

}  // namespace ottla::console
