/*
 * Sends recorded requests over one or more connections, at full speed or at a constant rate, and measures their latency. They
 * are Produce requests (version 7, one batch each) or OffsetCommit requests (version 7, one partition each). The requests of
 * the file are sent repeatedly. Fails if a response has an error.
 *
 * Each connection is an idempotent producer: a batch gets its producer id, sequence number and checksum when it is sent. A
 * producer has at most five batches in flight per partition, so a connection with more carries several producers.
 *
 * usage: replay ADDRESS:PORT FILE WARM COUNT CONNECTIONS IN_FLIGHT RATE PER_SEND SECONDS PRODUCER_ID
 *   WARM         requests of the warm-up, which do not count
 *   IN_FLIGHT    requests in flight on each connection
 *   RATE         requests per second, or 0 for full speed. The latency of a request begins when it was due
 *   PER_SEND     requests that one system call sends if they follow each other in the file and may be in flight
 *   SECONDS      ends the measurement before COUNT requests were sent; 0 for no limit
 *   PRODUCER_ID  the first one. At most CONNECTIONS * IN_FLIGHT are used
 * prints: requests bytes seconds p50 p99 (microseconds)
 */
#define _GNU_SOURCE
#include "wire.h"
#include "producer-fields.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define TIMEOUT_S 60.0
#define MAX_EVENTS 256
#define BUFFER_BYTES 65536
#define PRODUCE 0
#define MAX_IN_FLIGHT_PER_PARTITION 5

struct connection {
  int fd;
  int in_flight, first; /* ring buffer of the start times of requests */
  double *began;
  const char *out;
  size_t out_left;
  char *unsent;  /* a copy of what the socket did not take, because other connections change the recorded requests */
  long *batches; /* how many were sent, by partition */
  int wants_out;
  char *in;
  size_t in_held, in_capacity;
};

static char **frames;
static long frames_count, warm, count, sent, answered, measured_bytes, first_producer_id;
static int connections_count, max_in_flight, per_send, epoll_fd, is_produce, partitions_count, producers_per_connection;
static size_t batch_at;
static struct connection *connections;
static double rate, max_seconds, started, measured_from;
static uint32_t *times;

static void load(const char *path) {
  int fd = open(path, O_RDONLY);
  struct stat about;
  if (fd < 0 || fstat(fd, &about) != 0) fail(path);
  char *bytes = mmap(NULL, about.st_size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_POPULATE, fd, 0);
  if (bytes == MAP_FAILED) fail("mmap");
  for (const char *at = bytes; at < bytes + about.st_size; at += 4 + get32(at)) frames_count++;
  frames = malloc(frames_count * sizeof *frames);
  long index = 0;
  for (char *at = bytes; at < bytes + about.st_size; at += 4 + get32(at)) frames[index++] = at;
}

static int partition_of(const char *frame) { return get32(frame + batch_at - 8); }

/* All requests have the same layout and size: client id, transactional id, acks, timeout, [topic [partition, records]]. */
static void prepare_producers(void) {
  const char *at = frames[0] + 12;
  at += 2 + get16(at) + 2 + 2 + 4 + 4;
  at += 2 + get16(at) + 4 + 4 + 4;
  batch_at = at - frames[0];
  prepare_producer_fields(get32(at - 4));
  long used = 0;
  for (long i = 0; i < frames_count; i++) {
    if (partition_of(frames[i]) >= partitions_count) partitions_count = partition_of(frames[i]) + 1;
    if (used == i && (i == 0 || partition_of(frames[i]) != partition_of(frames[0]))) used++;
  }
  /* A single connection sends to the partitions in turn. One of several may get the same partition each time. */
  long per_producer = MAX_IN_FLIGHT_PER_PARTITION * (connections_count == 1 ? used : 1);
  producers_per_connection = (max_in_flight + per_producer - 1) / per_producer;
}

static void number_batch(struct connection *c, char *frame) {
  char *batch = frame + batch_at;
  long turn = c->batches[partition_of(frame)]++;
  long id = first_producer_id + (c - connections) * producers_per_connection + turn % producers_per_connection;
  set_producer_fields(batch, id, (turn / producers_per_connection * get32(batch + BATCH_COUNT_AT)) & INT32_MAX);
}

static void watch(struct connection *c, int wants_out) {
  if (c->wants_out == wants_out) return;
  c->wants_out = wants_out;
  struct epoll_event event = {.events = EPOLLIN | (wants_out ? EPOLLOUT : 0), .data.ptr = c};
  if (epoll_ctl(epoll_fd, EPOLL_CTL_MOD, c->fd, &event) != 0) fail("epoll_ctl");
}

/* Writes as much as the socket takes. Returns whether the request was written completely. */
static int push(struct connection *c) {
  while (c->out_left > 0) {
    ssize_t put = send(c->fd, c->out, c->out_left, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (put < 0 && errno != EAGAIN) fail("send");
    if (put < 0) {
      watch(c, 1);
      return 0;
    }
    c->out += put;
    c->out_left -= put;
  }
  watch(c, 0);
  return 1;
}

static int may_begin(const struct connection *c) {
  return sent < warm + count && c->out_left == 0 && c->in_flight < max_in_flight;
}

static int begin(struct connection *c, double since) {
  long index = sent % frames_count;
  c->out = frames[index];
  for (int put = 0; put < per_send && index < frames_count && c->in_flight < max_in_flight; put++, index++) {
    size_t bytes = 4 + get32(frames[index]);
    if (is_produce) number_batch(c, frames[index]);
    c->out_left += bytes;
    c->began[(c->first + c->in_flight++) % max_in_flight] = since;
    if (sent++ >= warm) measured_bytes += bytes;
    if (sent == warm + count) break;
  }
  if (push(c)) return 1;
  c->unsent = realloc(c->unsent, c->out_left);
  c->out = memcpy(c->unsent, c->out, c->out_left);
  return 0;
}

static void fill(struct connection *c) {
  while (rate == 0 && may_begin(c) && begin(c, now())) {
  }
}

/* Sends the requests that are due, each on the next free connection. Returns the seconds until the next one is due. */
static double begin_due(void) {
  static int next;
  for (;;) {
    if (sent >= warm + count) return 1;
    double due = started + sent / rate, wait = due - now();
    if (wait > 0) return wait;
    int tried = 0;
    while (tried < connections_count && !may_begin(&connections[next])) {
      next = (next + 1) % connections_count;
      tried++;
    }
    if (tried == connections_count) return 1;
    begin(&connections[next], due);
    next = (next + 1) % connections_count;
  }
}

/*
 * A Produce response ends with partition, error, base offset, append time, start offset and throttle time, an OffsetCommit
 * response with partition and error. The bare C program names no topics.
 */
static void check(const char *response) {
  const char *end = response + 4 + get32(response);
  if (is_produce && get32(response + 8) == 0) return;
  const char *partition = end - (is_produce ? 34 : 6);
  if (get16(partition + 4) == 0) return;
  fprintf(stderr, "partition %d: error %d\n", get32(partition), get16(partition + 4));
  exit(1);
}

static void finish(struct connection *c, const char *response, double at) {
  check(response);
  double took = (at - c->began[c->first]) * 1e6;
  c->first = (c->first + 1) % max_in_flight;
  c->in_flight--;
  if (answered >= warm) times[answered - warm] = took > 4e9 ? 4000000000u : (uint32_t)took;
  if (++answered == warm) measured_from = begin_measuring();
  if (max_seconds > 0 && answered > warm && at - measured_from > max_seconds) count = sent - warm;
}

static void receive(struct connection *c) {
  ssize_t got = recv(c->fd, c->in + c->in_held, c->in_capacity - c->in_held, MSG_DONTWAIT);
  if (got == 0 || (got < 0 && errno != EAGAIN)) fail("a connection ended");
  if (got < 0) return;
  c->in_held += got;
  size_t done = 0;
  double at = now();
  while (c->in_held - done >= 4 && c->in_held - done >= 4 + (size_t)get32(c->in + done)) {
    finish(c, c->in + done, at);
    done += 4 + get32(c->in + done);
  }
  memmove(c->in, c->in + done, c->in_held -= done);
  if (c->in_held >= 4 && 4 + (size_t)get32(c->in) > c->in_capacity) {
    c->in_capacity = 4 + get32(c->in);
    c->in = realloc(c->in, c->in_capacity);
  }
}

static void open_connections(const char *host, int port) {
  epoll_fd = epoll_create1(0);
  connections = calloc(connections_count, sizeof *connections);
  for (int i = 0; i < connections_count; i++) {
    struct connection *c = &connections[i];
    *c = (struct connection){.fd = connect_to_host(host, port), .in = malloc(BUFFER_BYTES), .in_capacity = BUFFER_BYTES};
    c->began = malloc(max_in_flight * sizeof *c->began);
    c->batches = calloc(partitions_count, sizeof *c->batches);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = c};
    if (epoll_ctl(epoll_fd, EPOLL_CTL_ADD, c->fd, &event) != 0) fail("epoll_ctl");
  }
}

static void run(void) {
  struct epoll_event events[MAX_EVENTS];
  double heard = started = now();
  if (warm == 0) measured_from = begin_measuring();
  for (int i = 0; i < connections_count; i++) fill(&connections[i]);
  while (answered < warm + count) {
    double wait = rate > 0 ? begin_due() : 1;
    struct timespec timeout = {(time_t)wait, (long)((wait - (time_t)wait) * 1e9)};
    int found = epoll_pwait2(epoll_fd, events, MAX_EVENTS, &timeout, NULL);
    if (found < 0) fail("epoll_pwait2");
    if (found > 0) heard = now();
    if (now() - heard > TIMEOUT_S) {
      fprintf(stderr, "only %ld of %ld responses arrived\n", answered, warm + count);
      exit(1);
    }
    for (int i = 0; i < found; i++) {
      struct connection *c = events[i].data.ptr;
      if (events[i].events & EPOLLOUT) push(c);
      if (events[i].events & ~EPOLLOUT) receive(c);
      fill(c);
    }
  }
}

int main(int argc, char **argv) {
  if (argc != 11 || atoi(argv[5]) < 1 || atoi(argv[6]) < 1 || atol(argv[4]) < 1) {
    fprintf(stderr, "usage: replay ADDRESS:PORT FILE WARM COUNT CONNECTIONS IN_FLIGHT RATE PER_SEND SECONDS PRODUCER_ID\n");
    return 2;
  }
  load(argv[2]);
  warm = atol(argv[3]);
  count = atol(argv[4]);
  connections_count = atoi(argv[5]);
  max_in_flight = atoi(argv[6]);
  rate = atof(argv[7]);
  per_send = atoi(argv[8]);
  max_seconds = atof(argv[9]);
  first_producer_id = atol(argv[10]);
  is_produce = get16(frames[0] + 4) == PRODUCE;
  if (is_produce) prepare_producers();
  times = malloc(count * sizeof *times);
  const char *host = strtok(argv[1], ":"), *port = strtok(NULL, ":");
  if (port == NULL) fail("the address has no port");
  open_connections(host, atoi(port));
  run();
  double seconds = now() - measured_from;
  end_measuring();
  sort_times(times, count);
  printf("%ld %ld %.6f %u %u\n", count, measured_bytes, seconds, quantile(times, count, 0.5), quantile(times, count, 0.99));
  return 0;
}
