// Lets a child of multiprocessing send its last records when its parent terminates it.
#pragma once

namespace ottla::python {

// The first SIGTERM writes a byte to the descriptor instead of ending the process. The reader must then end it with a
// second SIGTERM; otherwise SIGALRM does after `seconds`. False: the program handles or ignores SIGTERM itself.
//
// A handler in Python would not do: it runs only on the main thread, and not at all if the signal comes just before
// that thread begins to wait for a lock.
bool defer_sigterm(int fd, unsigned seconds);

}  // namespace ottla::python
