/**
 * What the client of a request is authorized to do. The node that opens the listener supplies the user and the ACLs.
 */
import { Operation } from '../../common/security/operations.ts';

/**
 * A subject outside the default context is qualified, as in `:.test:orders-value`. Undefined means the whole registry.
 */
export interface RegistryAccess {
  /** Checks a permission that the request requires. A denial is logged, so that the log explains the client's error. */
  allows(operation: Operation, subject: string | undefined): boolean;
  /** Like `allows`, but does not log denials. Used to filter responses. */
  has(operation: Operation, subject: string | undefined): boolean;
  /** Describes the ACL that grants a permission, as in `Write on the topic orders`. */
  aclFor?(operation: Operation, subject: string | undefined): string;
}

/** Without access control. */
export const OPEN_ACCESS: RegistryAccess = { allows: () => true, has: () => true };

/** The permission that a route requires. */
export interface RegistryPermission {
  readonly operation: Operation;
  /**
   * `target`: required on the subject in the path, or on the whole registry if the path has no subject. `results`: the
   * response is filtered to the subjects on which the client has the permission.
   */
  readonly on: 'target' | 'results';
}

/** The operation's name as Kafka's tools spell it, for example `AlterConfigs`. */
export function titleOf(operation: Operation): string {
  const [name] = Object.entries(Operation).find(([, code]) => code === operation)!;
  return name[0]!.toUpperCase() + name.slice(1);
}

/**
 * The topic whose ACLs apply to a subject.
 *
 * Serializers append `-key`, `-value`, or `-` and a record name, which contains no hyphen. Each subject maps to exactly
 * one resource, so that no other rule can bypass a denial. The context stays part of the name, because its topics may
 * belong to another cluster.
 */
export function topicOfSubject(subject: string): string {
  const start = subject.startsWith(':.') ? subject.indexOf(':', 2) + 1 : 0;
  const hyphen = subject.lastIndexOf('-');
  return hyphen > start ? subject.slice(0, hyphen) : subject;
}
