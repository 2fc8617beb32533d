import { JsonText } from '../../../http/responses.ts';
import type { ClusterSnapshot } from './cluster-snapshot.ts';

/**
 * Computes a response once for each snapshot. The pages ask for the same lists again and again, and writing 10,000 topics as text
 * takes longer than everything else.
 */
export function perSnapshot(compute: (snapshot: ClusterSnapshot) => unknown): (snapshot: ClusterSnapshot) => JsonText {
  const responses = new WeakMap<ClusterSnapshot, JsonText>();
  return (snapshot) => {
    let response = responses.get(snapshot);
    if (response === undefined) {
      response = new JsonText(JSON.stringify(compute(snapshot)));
      responses.set(snapshot, response);
    }
    return response;
  };
}
