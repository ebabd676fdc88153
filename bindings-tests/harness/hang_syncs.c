/* With LD_PRELOAD, the syncs of a process hang while the file $HANG_SYNCS exists. Only those of paths that begin with
   $HANG_SYNCS_IN do, and each for at most $HANG_SYNCS_MS. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_in(const char* folder, int fd) {
  char link[32], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && strncmp(path, folder, strlen(folder)) == 0;
}

static int when_allowed(long call, int fd) {
  long left_ms = is_in(getenv("HANG_SYNCS_IN"), fd) ? atol(getenv("HANG_SYNCS_MS")) : 0;
  for (; left_ms > 0 && access(getenv("HANG_SYNCS"), F_OK) == 0; left_ms -= 10) usleep(10000);
  return (int)syscall(call, fd);
}

int fsync(int fd) { return when_allowed(SYS_fsync, fd); }
int fdatasync(int fd) { return when_allowed(SYS_fdatasync, fd); }
int syncfs(int fd) { return when_allowed(SYS_syncfs, fd); }
