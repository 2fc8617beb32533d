/*
 * Each of several librdkafka producers sends the lines of a file in a loop, without keys, until the time is up. PARTITION -1 leaves
 * the choice to the partitioner.
 *
 * usage: orders BOOTSTRAP TOPIC PARTITION FILE PRODUCERS SECONDS [PROPERTY=VALUE]...
 * prints: begin, end, and then: records seconds (from the first record to the last acknowledgment)
 */
#include "wire.h"
#include "client.h"
#include <pthread.h>

#define MAX_PRODUCERS 64
#define MAX_LINES 100000
#define RECORDS_PER_POLL 100

static struct { char *text; size_t bytes; } lines[MAX_LINES];
static long line_count;
static int32_t partition;
static double deadline;

struct sender { rd_kafka_t *producer; rd_kafka_topic_t *topic; pthread_t thread; long sent; };

static void read_lines(const char *path) {
  FILE *file = fopen(path, "r");
  for (size_t capacity = 0; file != NULL && line_count < MAX_LINES; capacity = 0) {
    ssize_t bytes = getline(&lines[line_count].text, &capacity, file);
    if (bytes <= 0) break;
    lines[line_count++].bytes = bytes - 1;
  }
  if (line_count > 0) return;
  fprintf(stderr, "%s has no lines\n", path);
  exit(2);
}

/* The first record opens the connection and gets the producer ID. */
static void connect_sender(struct sender *sender, const char *bootstrap, const char *topic, char **properties) {
  char error[256];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", bootstrap);
  set(conf, "acks", "all");
  set_all(conf, properties);
  rd_kafka_conf_set_dr_msg_cb(conf, exit_unless_delivered);
  sender->producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
  if (sender->producer == NULL) {
    fprintf(stderr, "%s\n", error);
    exit(2);
  }
  sender->topic = rd_kafka_topic_new(sender->producer, topic, NULL);
  /* Without metadata, an idempotent producer waits half a second before it asks for its ID again. */
  const struct rd_kafka_metadata *metadata;
  exit_on_error(rd_kafka_metadata(sender->producer, 0, sender->topic, &metadata, 60000));
  if (rd_kafka_produce(sender->topic, 0, 0, lines[0].text, lines[0].bytes, NULL, 0, NULL) != 0) exit_on_error(rd_kafka_last_error());
  exit_on_error(rd_kafka_flush(sender->producer, -1));
}

static void *send_lines(void *argument) {
  struct sender *sender = argument;
  for (int timeout_ms = 0; now() < deadline; rd_kafka_poll(sender->producer, timeout_ms)) {
    timeout_ms = 0;
    for (int i = 0; i < RECORDS_PER_POLL && timeout_ms == 0; i++) {
      long line = sender->sent % line_count;
      if (rd_kafka_produce(sender->topic, partition, 0, lines[line].text, lines[line].bytes, NULL, 0, NULL) == 0) sender->sent++;
      else if (rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL) timeout_ms = 100;
      else exit_on_error(rd_kafka_last_error());
    }
  }
  exit_on_error(rd_kafka_flush(sender->producer, -1));
  return NULL;
}

int main(int argc, char **argv) {
  if (argc < 7 || atoi(argv[5]) > MAX_PRODUCERS) {
    fprintf(stderr, "usage: orders BOOTSTRAP TOPIC PARTITION FILE PRODUCERS SECONDS [PROPERTY=VALUE]...\n");
    return 2;
  }
  static struct sender senders[MAX_PRODUCERS];
  int producers = atoi(argv[5]);
  partition = atoi(argv[3]);
  read_lines(argv[4]);
  for (int i = 0; i < producers; i++) connect_sender(&senders[i], argv[1], argv[2], argv + 7);
  double started = begin_measuring();
  deadline = started + atof(argv[6]);
  for (int i = 0; i < producers; i++) pthread_create(&senders[i].thread, NULL, send_lines, &senders[i]);
  long sent = 0;
  for (int i = 0; i < producers; i++) {
    pthread_join(senders[i].thread, NULL);
    sent += senders[i].sent;
  }
  double seconds = now() - started;
  end_measuring();
  printf("%ld %.6f\n", sent, seconds);
  fflush(stdout);
  _Exit(0);
}
