/*
 * Simulates faults of a machine, loaded into a program with LD_PRELOAD: writes and syncs below one directory fail, are
 * short or take long, and the wall clock is wrong. The faults are read from a file of 32-bit numbers in shared memory,
 * so they can change while the program runs:
 *
 *   0  disk faults: the bits WRITE_FAILS, SYNC_FAILS, SHORT_WRITES, SLOW, SATURATED, HANGING and SLOW_SYNC
 *   1  how long a slow write or sync takes, in ms
 *   2  how far the wall clock is ahead, in seconds
 *   3  how many bytes a saturated disk writes in a second
 *
 * FAULTY_MACHINE_SWITCHES names that file, FAULTY_MACHINE_DIRECTORY the directory.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { WRITE_FAILS = 1, SYNC_FAILS = 2, SHORT_WRITES = 4, SLOW = 8, SATURATED = 16, HANGING = 32, SLOW_SYNC = 64 };
enum { FIELDS = 4 };

static const volatile int32_t no_faults[FIELDS];
static const volatile int32_t *fields = no_faults;
static const char *directory = "";

/* The original function. */
#define REAL(name)                                    \
  ({                                                  \
    static __typeof__(&name) real;                    \
    if (real == NULL) real = dlsym(RTLD_NEXT, #name); \
    real;                                             \
  })

__attribute__((constructor)) static void load_settings(void) {
  const char *path = getenv("FAULTY_MACHINE_SWITCHES");
  const char *directory_setting = getenv("FAULTY_MACHINE_DIRECTORY");
  if (path == NULL || directory_setting == NULL) return;
  int file = open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  void *shared = mmap(NULL, FIELDS * sizeof(int32_t), PROT_READ, MAP_SHARED, file, 0);
  close(file);
  if (shared == MAP_FAILED) return;
  directory = directory_setting;
  fields = shared;
}

/*
 * All threads share the disk's bandwidth, so a call returns only after its own bytes and those of all earlier calls are
 * written.
 */
static void wait_for_turn(size_t bytes) {
  static int64_t busy_until_us;
  int32_t rate = fields[3];
  if (rate <= 0) return;
  struct timespec now;
  REAL(clock_gettime)(CLOCK_MONOTONIC, &now);
  int64_t now_us = now.tv_sec * 1000000LL + now.tv_nsec / 1000, seen = busy_until_us, end;
  do end = (seen > now_us ? seen : now_us) + (int64_t)bytes * 1000000 / rate;
  while (!__atomic_compare_exchange_n(&busy_until_us, &seen, end, 0, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST));
  usleep(end - now_us);
}

static size_t bytes_in(const struct iovec *pieces, int count) {
  size_t bytes = 0;
  while (count-- > 0) bytes += pieces[count].iov_len;
  return bytes;
}

/* Returns the active disk faults if the file is below the directory, otherwise 0. Waits first if the disk is slow. */
static int32_t disk_faults_of(int file, size_t bytes) {
  int32_t faults = fields[0];
  if (faults == 0) return 0;
  char link[64];
  char path[PATH_MAX];
  snprintf(link, sizeof(link), "/proc/self/fd/%d", file);
  ssize_t length = readlink(link, path, sizeof(path) - 1);
  if (length <= 0) return 0;
  path[length] = 0;
  if (strncmp(path, directory, strlen(directory)) != 0) return 0;
  if (faults & SLOW) usleep((useconds_t)fields[1] * 1000);
  if (faults & SATURATED) wait_for_turn(bytes);
  while (fields[0] & HANGING) usleep(10000);
  return faults;
}

static int fails(int file, int32_t kind) {
  int32_t faults = disk_faults_of(file, 0);
  if (faults & SLOW_SYNC) usleep((useconds_t)fields[1] * 1000);
  if (!(faults & kind)) return 0;
  errno = EIO;
  return 1;
}

/* Returns one byte less than requested, or half of it. */
static size_t shortened(size_t length) {
  return length > 1 ? (length & 1 ? length / 2 + 1 : length - 1) : length;
}

#define WRITE_ONE(name, position_type)                                               \
  ssize_t name(int file, const void *bytes, size_t length, position_type position) { \
    int32_t faults = disk_faults_of(file, length);                                   \
    if (faults & WRITE_FAILS) return errno = EIO, -1;                                \
    size_t taken = faults & SHORT_WRITES ? shortened(length) : length;               \
    return REAL(name)(file, bytes, taken, position);                                 \
  }

WRITE_ONE(pwrite, off_t)
WRITE_ONE(pwrite64, off64_t)

ssize_t write(int file, const void *bytes, size_t length) {
  int32_t faults = disk_faults_of(file, length);
  if (faults & WRITE_FAILS) return errno = EIO, -1;
  return REAL(write)(file, bytes, faults & SHORT_WRITES ? shortened(length) : length);
}

/* Writes only a part of the first piece. */
ssize_t writev(int file, const struct iovec *pieces, int count) {
  int32_t faults = disk_faults_of(file, bytes_in(pieces, count));
  if (faults & WRITE_FAILS) return errno = EIO, -1;
  if (!(faults & SHORT_WRITES) || count == 0) return REAL(writev)(file, pieces, count);
  return REAL(write)(file, pieces[0].iov_base, shortened(pieces[0].iov_len));
}

#define WRITE_PIECES(name, single, position_type)                                                 \
  ssize_t name(int file, const struct iovec *pieces, int count, position_type position) {         \
    int32_t faults = disk_faults_of(file, bytes_in(pieces, count));                               \
    if (faults & WRITE_FAILS) return errno = EIO, -1;                                             \
    if (!(faults & SHORT_WRITES) || count == 0) return REAL(name)(file, pieces, count, position); \
    return REAL(single)(file, pieces[0].iov_base, shortened(pieces[0].iov_len), position);        \
  }

WRITE_PIECES(pwritev, pwrite, off_t)
WRITE_PIECES(pwritev64, pwrite64, off64_t)

int fsync(int file) {
  return fails(file, SYNC_FAILS) ? -1 : REAL(fsync)(file);
}

int fdatasync(int file) {
  return fails(file, SYNC_FAILS) ? -1 : REAL(fdatasync)(file);
}

int syncfs(int file) {
  return fails(file, SYNC_FAILS) ? -1 : REAL(syncfs)(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  int result = REAL(clock_gettime)(clock, now);
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += fields[2];
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  int result = REAL(gettimeofday)(now, zone);
  if (result == 0) now->tv_sec += fields[2];
  return result;
}

time_t time(time_t *result_out) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result_out != NULL) *result_out = now.tv_sec;
  return now.tv_sec;
}
