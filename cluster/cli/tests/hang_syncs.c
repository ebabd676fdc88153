/* With LD_PRELOAD, no sync of a process returns while the file $HANG_SYNCS exists. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int when_allowed(long call, int fd) {
  while (access(getenv("HANG_SYNCS"), F_OK) == 0) usleep(10000);
  return (int)syscall(call, fd);
}

int fsync(int fd) { return when_allowed(SYS_fsync, fd); }
int fdatasync(int fd) { return when_allowed(SYS_fdatasync, fd); }
int syncfs(int fd) { return when_allowed(SYS_syncfs, fd); }
