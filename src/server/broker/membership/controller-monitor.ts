import type { Clock, Timer } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';

export interface ControllerMonitorDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The time since the controller last responded; undefined if there is no controller. */
  readonly silentMs: () => number | undefined;
  readonly onLost: () => void;
  readonly onRestored: () => void;
}

const CHECK_INTERVAL_MS = 500;

/**
 * Detects that this broker cannot reach the controller, although ZooKeeper shows that the controller is alive. After the
 * broker's session timeout the controller fences this broker, which therefore must stop serving clients: it does not know the
 * new leaders. If there is no controller at all, brokers keep serving with the metadata that they have.
 */
export class ControllerMonitor {
  readonly #maxSilentMs: number;
  readonly #dependencies: ControllerMonitorDependencies;
  readonly #timer: Timer;
  /** The last time without a controller. Earlier silence does not count. */
  #noControllerMs: number;
  #isLost = false;

  constructor(options: { readonly maxSilentMs: number }, dependencies: ControllerMonitorDependencies) {
    this.#maxSilentMs = options.maxSilentMs;
    this.#dependencies = dependencies;
    this.#noControllerMs = dependencies.clock.monotonicMs();
    this.#timer = dependencies.clock.every(CHECK_INTERVAL_MS, () => this.#check());
  }

  #check(): void {
    const { clock, logger, silentMs, onLost, onRestored } = this.#dependencies;
    const nowMs = clock.monotonicMs();
    const silent = silentMs();
    if (silent === undefined) this.#noControllerMs = nowMs;
    const isLost = Math.min(silent ?? 0, nowMs - this.#noControllerMs) > this.#maxSilentMs;
    if (isLost === this.#isLost) return;
    this.#isLost = isLost;
    if (isLost) {
      logger.warn('Controller does not respond; clients are disconnected until it does', {
        silentMs: Math.round(silent ?? 0),
      });
      onLost();
    } else {
      logger.info('Controller responds again, or there is none; clients are served');
      onRestored();
    }
  }

  close(): void {
    this.#timer.cancel();
  }
}
