// Measures the processor time of a node's event loop between two calls of epoll_wait(), as an LD_PRELOAD. That is at
// least one turn. The node's own metric has the wall time, which also grows when other processes take the processor.
// Each new maximum is appended to the file LONGEST_TURN_FILE, in milliseconds, once that file exists.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

static double thread_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

int epoll_wait(int descriptor, struct epoll_event* events, int count, int timeout) {
  static double began = 0;
  static double longest = 0;
  if (gettid() != getpid()) return epoll_pwait(descriptor, events, count, timeout, NULL);
  const double took = thread_ms() - began;
  const int file = took > longest ? open(getenv("LONGEST_TURN_FILE"), O_WRONLY | O_APPEND) : -1;
  if (file >= 0) {
    dprintf(file, "%.1f\n", longest = took);
    close(file);
  }
  const int ready = epoll_pwait(descriptor, events, count, timeout, NULL);
  began = thread_ms();
  return ready;
}
