/*
 * Changes producer id, epoch and sequence number of a record batch without reading its records. A CRC is linear: if a byte
 * changes, the checksum changes by a value that depends only on the changed bits and on their distance from the end.
 */
#include "wire.h"

#define PRODUCER_FIELDS_AT 43
#define PRODUCER_FIELDS_BYTES 14

static uint32_t checksum_changes[PRODUCER_FIELDS_BYTES][256];

static uint32_t after_zero_byte(uint32_t crc) {
  for (int bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >> 1) ^ 0x82f63b78 : crc >> 1;
  return crc;
}

/* Call it once. All batches must have this size. */
static void prepare_producer_fields(size_t batch_bytes) {
  uint32_t step[256];
  for (int i = 0; i < 256; i++) step[i] = after_zero_byte(i);
  for (int bit = 1; bit < 256; bit <<= 1) {
    uint32_t change = bit;
    for (size_t at = batch_bytes - 1; at >= PRODUCER_FIELDS_AT; at--) {
      change = step[change & 0xff] ^ (change >> 8);
      if (at >= PRODUCER_FIELDS_AT + PRODUCER_FIELDS_BYTES) continue;
      uint32_t *changes = checksum_changes[at - PRODUCER_FIELDS_AT];
      for (int lower = 0; lower < bit; lower++) changes[bit | lower] = change ^ changes[lower];
    }
  }
}

static void set_producer_fields(char *batch, int64_t producer_id, int32_t sequence) {
  char fields[PRODUCER_FIELDS_BYTES], *old = batch + PRODUCER_FIELDS_AT;
  put32(put16(put64(fields, producer_id), 0), sequence);
  uint32_t crc = get32(batch + BATCH_CRC_AT);
  for (int i = 0; i < PRODUCER_FIELDS_BYTES; i++) crc ^= checksum_changes[i][(uint8_t)(fields[i] ^ old[i])];
  memcpy(old, fields, sizeof fields);
  put32(batch + BATCH_CRC_AT, crc);
}
