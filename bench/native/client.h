/* Common code of the programs that use librdkafka. */
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>

static inline void set(rd_kafka_conf_t *conf, const char *name, const char *value) {
  char error[256];
  if (rd_kafka_conf_set(conf, name, value, error, sizeof error) != RD_KAFKA_CONF_OK) {
    fprintf(stderr, "%s\n", error);
    exit(2);
  }
}

/* Applies PROPERTY=VALUE arguments, up to the NULL that ends argv. */
static inline void set_all(rd_kafka_conf_t *conf, char **properties) {
  char name[128], value[128];
  for (; *properties != NULL && sscanf(*properties, "%127[^=]=%127s", name, value) == 2; properties++) set(conf, name, value);
}

static inline void exit_on_error(rd_kafka_resp_err_t error) {
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return;
  fprintf(stderr, "a record was not stored: %s\n", rd_kafka_err2str(error));
  _Exit(1);
}

static inline void exit_unless_delivered(rd_kafka_t *producer, const rd_kafka_message_t *message, void *opaque) {
  exit_on_error(message->err);
}

/* A producer that ends the program if a record is not stored within five minutes. */
static inline rd_kafka_t *checked_producer(const char *bootstrap, const char *linger_ms, const char *codec) {
  char error[256];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", bootstrap);
  set(conf, "socket.nagle.disable", "true");
  set(conf, "linger.ms", linger_ms);
  set(conf, "compression.type", codec);
  rd_kafka_conf_set_dr_msg_cb(conf, exit_unless_delivered);
  rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
  if (producer != NULL) return producer;
  fprintf(stderr, "%s\n", error);
  exit(2);
}
