/*
 * Produces records to one partition with librdkafka as fast as possible.
 *
 * usage: produce BOOTSTRAP TOPIC COUNT BYTES [PROPERTY=VALUE]...
 * prints: records seconds (from the first record to the last acknowledgement)
 */
#include "wire.h"
#include "client.h"

#define TIMEOUT_MS 120000

static long acknowledged, failed;

static void delivered(rd_kafka_t *producer, const rd_kafka_message_t *message, void *opaque) {
  (void)producer;
  (void)opaque;
  if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) acknowledged++;
  else failed++;
}

int main(int argc, char **argv) {
  if (argc < 5) {
    fprintf(stderr, "usage: produce BOOTSTRAP TOPIC COUNT BYTES [PROPERTY=VALUE]...\n");
    return 2;
  }
  long count = atol(argv[3]);
  size_t bytes = atol(argv[4]);
  char error[256], *value = malloc(bytes);
  for (size_t i = 0; i < bytes; i++) value[i] = 'a' + i % 26;
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", argv[1]);
  set_all(conf, argv + 5);
  rd_kafka_conf_set_dr_msg_cb(conf, delivered);
  rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
  if (producer == NULL) {
    fprintf(stderr, "%s\n", error);
    return 2;
  }
  rd_kafka_topic_t *topic = rd_kafka_topic_new(producer, argv[2], NULL);
  double started = now();
  for (long sent = 0; sent < count;) {
    if (rd_kafka_produce(topic, 0, RD_KAFKA_MSG_F_COPY, value, bytes, NULL, 0, NULL) == 0) {
      if (++sent % 1000 == 0) rd_kafka_poll(producer, 0);
    } else {
      rd_kafka_poll(producer, 10);
    }
  }
  rd_kafka_flush(producer, TIMEOUT_MS);
  double seconds = now() - started;
  if (acknowledged != count) {
    fprintf(stderr, "%ld of %ld records acknowledged, %ld failed\n", acknowledged, count, failed);
    return 1;
  }
  printf("%ld %.6f\n", count, seconds);
  fflush(stdout);
  _Exit(0);
}
