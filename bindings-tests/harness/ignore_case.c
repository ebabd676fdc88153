/* With LD_PRELOAD, the file system ignores the case of names and keeps it, as that of a Mac does. This holds for the
   paths that are relative to a descriptor, which all of a data directory are. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int exists(int root, const char* path) {
  struct stat status;
  return syscall(SYS_newfstatat, root, path, &status, AT_SYMLINK_NOFOLLOW) == 0;
}

/* `name` is the last part of `path`. If its folder has it in another spelling, it gets that one. */
static void respell(int root, char* path, char* name) {
  char parent[PATH_MAX] = "./";
  strncat(parent, path, (size_t)(name - path));
  DIR* folder = fdopendir((int)syscall(SYS_openat, root, parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder == NULL) return;
  for (struct dirent* entry; (entry = readdir(folder)) != NULL;) {
    if (strcasecmp(entry->d_name, name) == 0) strcpy(name, entry->d_name);
  }
  closedir(folder);
}

static const char* stored(int root, const char* path, char* copy) {
  if (root == AT_FDCWD || path[0] == '/' || strlen(path) > PATH_MAX - 3) return path;
  const int error = errno;
  const int is_exact = exists(root, strcpy(copy, path));
  for (char *name = copy, *end; !is_exact && *name != '\0'; name = end + (*end == '/')) {
    end = strchrnul(name, '/');
    const char next = *end;
    *end = '\0';
    if (!exists(root, copy)) respell(root, copy, name);
    *end = next;
  }
  errno = error;
  return copy;
}

#define STORED(root, path) root, stored(root, path, (char[PATH_MAX]){0})

int openat(int root, const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const int mode = (flags & O_CREAT) != 0 ? va_arg(rest, int) : 0;
  va_end(rest);
  return (int)syscall(SYS_openat, STORED(root, path), flags, mode);
}
int fstatat(int root, const char* path, struct stat* status, int flags) {
  return (int)syscall(SYS_newfstatat, STORED(root, path), status, flags);
}
int mkdirat(int root, const char* path, mode_t mode) { return (int)syscall(SYS_mkdirat, STORED(root, path), mode); }
int unlinkat(int root, const char* path, int flags) { return (int)syscall(SYS_unlinkat, STORED(root, path), flags); }
int renameat2(int from_root, const char* from, int to_root, const char* to, unsigned flags) {
  return (int)syscall(SYS_renameat2, STORED(from_root, from), STORED(to_root, to), flags);
}
int renameat(int from_root, const char* from, int to_root, const char* to) {
  return renameat2(from_root, from, to_root, to, 0);
}
