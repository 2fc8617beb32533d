/*
 * A FUSE file system with one file, `disk`, whose reads and writes have the latency, IOPS and bandwidth of a network volume.
 *
 * usage: cloud-volume BACKING_FILE LATENCY_US IOPS MB_PER_S MOUNT_POINT
 */
#define FUSE_USE_VERSION 312
#define _FILE_OFFSET_BITS 64
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse.h>
#include <math.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* An idle volume saves up this many seconds of its budget. */
static constexpr double BURST_SECONDS = 0.05;

static int backing;
static double latency, iops, bandwidth, busy_until;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Requests overlap, but each takes its turn in the volume's budget. */
static int after_turn(ssize_t count, size_t bytes) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  const double now = time.tv_sec + time.tv_nsec / 1e9;
  pthread_mutex_lock(&lock);
  busy_until = fmax(busy_until, now - BURST_SECONDS) + fmax(bytes / bandwidth, 1 / iops);
  const double done = fmax(busy_until, now) + latency;
  pthread_mutex_unlock(&lock);
  time = (struct timespec){.tv_sec = (time_t)done, .tv_nsec = (long)(fmod(done, 1) * 1e9)};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, nullptr) == EINTR) {}
  return count < 0 ? -EIO : count;
}

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *) {
  connection->max_background = connection->congestion_threshold = 256;
  return nullptr;
}

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *) {
  if (strcmp(path, "/disk") == 0) return fstat(backing, status);
  *status = (struct stat){.st_mode = S_IFDIR | 0700, .st_nlink = 2};
  return strcmp(path, "/") == 0 ? 0 : -ENOENT;
}

static int on_read(const char *, char *bytes, size_t size, off_t position, struct fuse_file_info *) {
  return after_turn(pread(backing, bytes, size, position), size);
}

static int on_write(const char *, const char *bytes, size_t size, off_t position, struct fuse_file_info *) {
  return after_turn(pwrite(backing, bytes, size, position), size);
}

int main(int, char **arguments) {
  backing = open(arguments[1], O_RDWR);
  latency = atof(arguments[2]) / 1e6, iops = atof(arguments[3]), bandwidth = atof(arguments[4]) * 1e6;
  const struct fuse_operations operations = {.init = on_init, .getattr = on_getattr, .read = on_read, .write = on_write};
  char *options[] = {arguments[0], "-f", "-o", "max_threads=128,max_idle_threads=128", arguments[5]};
  return fuse_main(5, options, &operations, nullptr);
}
