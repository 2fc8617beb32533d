/** Turns rights on subjects into rights on topics and the cluster, so that Kafka's ACLs and tools serve the registry too. */
import { clipText } from '../../../common/base/text/clip-text.ts';
import { type Access, FULL_ACCESS } from '../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import { OPEN_ACCESS, type RegistryAccess, titleOf } from '../../registry/rights.ts';

const READS: ReadonlySet<Operation> = new Set([Operation.read, Operation.describe, Operation.describeConfigs]);
/** Its config and its mode apply to all subjects in it. */
const WHOLE_CONTEXT = /^:\.[^:]*:?$/;

export function subjectAccess(access: Access): RegistryAccess {
  if (access === FULL_ACCESS) return OPEN_ACCESS;
  return {
    allows: (operation, subject) => access.allows(...rightFor(operation, subject)),
    has: (operation, subject) => access.has(...rightFor(operation, subject)),
    aclFor(operation, subject) {
      const [needed, type, name] = rightFor(operation, subject);
      return `${titleOf(needed)} on the ${type === ResourceType.cluster ? 'cluster' : `topic ${clipText(name)}`}`;
    },
  };
}

function rightFor(operation: Operation, subject: string | undefined): [Operation, ResourceType, string] {
  const isRead = READS.has(operation);
  if (subject === undefined || WHOLE_CONTEXT.test(subject))
    return [isRead ? Operation.describeConfigs : Operation.alterConfigs, ResourceType.cluster, CLUSTER_NAME];
  // Producers and consumers both read schemas, and both Write and Read imply Describe.
  return [isRead ? Operation.describe : operation, ResourceType.topic, topicOfSubject(subject)];
}

/**
 * Serializers append `-key`, `-value` or `-` and the name of a record, which has no hyphen. A subject has exactly one resource,
 * so that no other rule gets around a denial. A context stays a part of the name, because its topics may be another cluster's.
 */
export function topicOfSubject(subject: string): string {
  const start = subject.startsWith(':.') ? subject.indexOf(':', 2) + 1 : 0;
  const hyphen = subject.lastIndexOf('-');
  return hyphen > start ? subject.slice(0, hyphen) : subject;
}
