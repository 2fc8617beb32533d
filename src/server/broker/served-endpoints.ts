import { SluiceError } from '../../common/base/errors.ts';
import type { Endpoint, ListenersResult } from '../config/listeners.ts';

export function endpointsOf(result: ListenersResult): readonly Endpoint[] {
  if (result.ok) return result.endpoints;
  throw new SluiceError('INVALID_CONFIG', result.error);
}
