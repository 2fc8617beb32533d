/** Checks whether a broker is alive: it responds, its host refuses the connection, or there is no response. */
import { SluiceError, systemErrorCode } from '../base/errors.ts';
import { apiVersions } from '../protocol/apis/api-versions.ts';
import type { Channel } from './channel.ts';

export type ProbeResult = 'alive' | 'gone' | 'unknown';

const RESPONSE_TIMEOUT_MS = 1000;
/** Version 0 has no fields for the client's name. */
const NO_NAME = { clientSoftwareName: '', clientSoftwareVersion: '' };

/**
 * Only a response proves that the broker is alive, because the kernel also accepts connections for a process that hangs
 * or exits. `connect` must reject with the same errors as `connect` in channel.ts. The probe itself never rejects.
 */
export async function probe(connect: () => Promise<Channel>): Promise<ProbeResult> {
  let channel: Channel | undefined;
  try {
    channel = await connect();
    await channel.request(apiVersions, 0, NO_NAME, { timeoutMs: RESPONSE_TIMEOUT_MS });
    return 'alive';
  } catch (error) {
    return error instanceof SluiceError && systemErrorCode(error.cause) === 'ECONNREFUSED' ? 'gone' : 'unknown';
  } finally {
    void channel?.close();
  }
}
