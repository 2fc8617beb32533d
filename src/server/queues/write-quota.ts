/**
 * The `producer_byte_rate` of a client, for writes whose connection must not be paused, or that have no connection. As with
 * Produce, the write comes first and the pause afterwards. So a busy producer of the same user cannot starve these writes.
 */
export interface WriteQuota {
  /** Counts written bytes, and begins a pause if the client is then above its quota. */
  charge(bytes: number): void;
  /** The rest of the pause, or 0. */
  readonly pauseMs: number;
}
