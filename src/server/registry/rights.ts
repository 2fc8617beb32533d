/** What the client of a request may do. The node that opens the listener knows the user and the ACLs. */
import { Operation } from '../../common/security/operations.ts';

/** A subject outside the default context is qualified, as in `:.test:orders-value`. Undefined is the whole registry. */
export interface RegistryAccess {
  /** Checks a right that the request needs. A denial is reported, so that the log explains the client's error. */
  allows(operation: Operation, subject: string | undefined): boolean;
  /** Like `allows`, but reports no denial. It filters responses. */
  has(operation: Operation, subject: string | undefined): boolean;
  /** The ACL that gives a right, as in `Write on the topic orders`. */
  aclFor?(operation: Operation, subject: string | undefined): string;
}

/** Without access control. */
export const OPEN_ACCESS: RegistryAccess = { allows: () => true, has: () => true };

/** The right that a route needs. */
export interface Right {
  readonly operation: Operation;
  /**
   * `target`: on the subject in the path, or on the whole registry if the path has none. `results`: the response contains only
   * what belongs to subjects on which the client has the right.
   */
  readonly on: 'target' | 'results';
}

/** As Kafka's tools write it, for example `AlterConfigs`. */
export function titleOf(operation: Operation): string {
  const [name] = Object.entries(Operation).find(([, code]) => code === operation)!;
  return name[0]!.toUpperCase() + name.slice(1);
}
