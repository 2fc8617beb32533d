/*
 * A library for LD_PRELOAD. While the file SLOW_DISK_SWITCH exists, each call that writes to a file below the directory
 * SLOW_DISK takes SLOW_DISK_MS longer, in whichever thread makes it. That includes calls through `syscall`, and functions that
 * a program looks up in the C library with `dlsym`, as koffi and libuv do.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* The first parameter of each is the descriptor that it writes to. */
#define WRITES(X)                                                                                                     \
  X(write) X(writev) X(pwrite) X(pwrite64) X(pwritev) X(pwritev64) X(pwritev2) X(pwritev64v2) X(sendfile) X(sendfile64) \
  X(fsync) X(fdatasync) X(sync_file_range) X(ftruncate) X(ftruncate64) X(fallocate) X(fallocate64) X(posix_fallocate)  \
  X(posix_fallocate64)

/* No function here has more parameters, and all of them are integers or pointers. */
typedef long (*function)(long, long, long, long, long, long, long);

static void *real_dlsym(void *handle, const char *name) {
  static void *(*real)(void *, const char *);
  static const char *const versions[] = {"GLIBC_2.34", "GLIBC_2.17", "GLIBC_2.2.5"};
  for (int i = 0; real == NULL && i < 3; i++) real = dlvsym(RTLD_NEXT, "dlsym", versions[i]);
  return real(handle, name);
}

static void delay(int fd) {
  const char *directory = getenv("SLOW_DISK");
  if (directory == NULL) return;
  char link[32], path[4096];
  int saved = errno;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, sizeof path), prefix = strlen(directory);
  if (length >= prefix && memcmp(path, directory, prefix) == 0 && access(getenv("SLOW_DISK_SWITCH"), F_OK) == 0) {
    long ms = atol(getenv("SLOW_DISK_MS"));
    struct timespec left = {ms / 1000, ms % 1000 * 1000000};
    while (nanosleep(&left, &left) != 0) {
    }
  }
  errno = saved;
}

#define WRAP(name, before)                                                           \
  long slow_##name(long, long, long, long, long, long, long) __asm__(#name);         \
  long slow_##name(long a, long b, long c, long d, long e, long f, long g) {         \
    static function real;                                                            \
    if (real == NULL) real = (function)real_dlsym(RTLD_NEXT, #name);                 \
    before;                                                                          \
    return real(a, b, c, d, e, f, g);                                                \
  }
#define WRAP_WRITE(name) WRAP(name, delay(a))
WRITES(WRAP_WRITE)

static int is_write(long number) {
  static const long numbers[] = {SYS_write, SYS_writev,    SYS_pwrite64,  SYS_pwritev,   SYS_pwritev2,       SYS_sendfile,
                                 SYS_fsync, SYS_fdatasync, SYS_ftruncate, SYS_fallocate, SYS_sync_file_range};
  for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
    if (numbers[i] == number) return 1;
  return 0;
}
WRAP(syscall, if (is_write(a)) delay(b))

void *dlsym(void *handle, const char *name) {
#define FIND(wrapped) if (strcmp(name, #wrapped) == 0) return slow_##wrapped;
  WRITES(FIND)
  FIND(syscall)
  return real_dlsym(handle, name);
}
