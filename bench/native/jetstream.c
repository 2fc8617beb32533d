/*
 * Publishes messages to new streams of NATS JetStream with file storage, over one connection, and waits for the acknowledgement
 * of each. The counterpart of replay.c: recorded bytes without a client library, a fixed number in flight, and the streams in
 * turn. Fails if an acknowledgement has an error. Deletes the streams at the end.
 *
 * usage: jetstream PORT STREAMS BYTES IN_FLIGHT PER_SEND SECONDS
 * prints: messages seconds
 */
#define _GNU_SOURCE
#include "wire.h"

#define BUFFER_BYTES (1 << 20)
#define WARM_UP_MESSAGES 1000

static int fd;
static char in[BUFFER_BYTES];
static size_t held;

static void send_all(const char *bytes, size_t length) {
  if (send(fd, bytes, length, MSG_NOSIGNAL) != (ssize_t)length) fail("send");
}

/* Reads once, and returns the number of responses. Each is a line MSG and a line of JSON. */
static int receive(void) {
  ssize_t got = recv(fd, in + held, sizeof in - held, 0);
  if (got <= 0) fail("recv");
  held += got;
  int responses = 0;
  char *line = in;
  for (char *end; (end = memchr(line, '\n', in + held - line)) != NULL; line = end + 1) {
    if (*line == 'P') send_all("PONG\r\n", 6);
    if (*line == '-' || (*line == '{' && memmem(line, end - line, "\"error\"", 7) != NULL)) {
      fprintf(stderr, "%.*s\n", (int)(end - line), line);
      exit(1);
    }
    if (*line == '{') responses++;
  }
  memmove(in, line, held -= line - in);
  return responses;
}

static void manage(const char *action, int stream, const char *body) {
  dprintf(fd, "PUB $JS.API.STREAM.%s.s%d r %zu\r\n%s\r\n", action, stream, strlen(body), body);
  while (receive() == 0) {
  }
}

int main(int argc, char **argv) {
  if (argc != 7 || atoi(argv[2]) > 10) {
    fprintf(stderr, "usage: jetstream PORT STREAMS BYTES IN_FLIGHT PER_SEND SECONDS (at most 10 streams)\n");
    return 2;
  }
  int streams = atoi(argv[2]), bytes = atoi(argv[3]), in_flight = atoi(argv[4]), per_send = atoi(argv[5]);
  fd = connect_to(atoi(argv[1]));
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 60}, sizeof(struct timeval));
  dprintf(fd, "CONNECT {\"verbose\":false}\r\nSUB r 1\r\n");
  for (int i = 0; i < streams; i++) {
    char config[128];
    snprintf(config, sizeof config, "{\"name\":\"s%d\",\"subjects\":[\"s%d\"],\"storage\":\"file\"}", i, i);
    manage("CREATE", i, config);
  }
  char *messages = malloc((per_send + streams) * (bytes + 32) + 1), *at = messages;
  for (int i = 0; i < per_send + streams; i++) at += sprintf(at, "PUB s%d r %d\r\n%0*d\r\n", i % streams, bytes, bytes, i);
  size_t message_bytes = (at - messages) / (per_send + streams);
  long sent = 0, acknowledged = 0, warm = 0;
  double measured_from = 0, max_seconds = atof(argv[6]);
  for (;;) {
    int is_over = measured_from > 0 && now() - measured_from > max_seconds;
    for (long room; !is_over && (room = in_flight - (sent - acknowledged)) > 0;) {
      long count = room < per_send ? room : per_send;
      send_all(messages + sent % streams * message_bytes, count * message_bytes);
      sent += count;
    }
    if (sent == acknowledged) break;
    acknowledged += receive();
    if (measured_from == 0 && acknowledged >= WARM_UP_MESSAGES) {
      warm = acknowledged;
      measured_from = begin_measuring();
    }
  }
  double seconds = now() - measured_from;
  end_measuring();
  for (int i = 0; i < streams; i++) manage("DELETE", i, "");
  printf("%ld %.6f\n", acknowledged - warm, seconds);
  return 0;
}
