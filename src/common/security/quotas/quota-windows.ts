/** The time over which a quota is measured: `quota.window.num` and `quota.window.size.seconds`. */
export interface QuotaWindows {
  /** Including the current window. */
  readonly count: number;
  readonly sizeMs: number;
}

/** The throttle time in a response is a signed 32-bit number. */
export const MAX_THROTTLE_MS = 2 ** 31 - 1;

/** How much of a quota a client can use at once if it has used nothing before, in seconds. */
export function burstSeconds({ count, sizeMs }: QuotaWindows): number {
  return ((count - 1) * sizeMs) / 1000;
}
