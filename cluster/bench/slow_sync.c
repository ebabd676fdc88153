/* With LD_PRELOAD, makes every sync of a process take 2 ms longer, as on a network volume. */
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <unistd.h>

static int slowly(long call, int fd) {
  usleep(2000);
  return (int)syscall(call, fd);
}

int fsync(int fd) { return slowly(SYS_fsync, fd); }
int fdatasync(int fd) { return slowly(SYS_fdatasync, fd); }
int syncfs(int fd) { return slowly(SYS_syncfs, fd); }
