/**
 * Maps subject permissions to topic and cluster permissions, so that Kafka's ACLs and tools work for the registry too.
 */
import { clipText } from '../../../common/base/text/clip-text.ts';
import { type Access, FULL_ACCESS } from '../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import { OPEN_ACCESS, type RegistryAccess, titleOf, topicOfSubject } from '../../registry/permissions.ts';

const READS: ReadonlySet<Operation> = new Set([Operation.read, Operation.describe, Operation.describeConfigs]);
/** A context's config and mode apply to all its subjects. */
const WHOLE_CONTEXT = /^:\.[^:]*:?$/;

export function subjectAccess(access: Access): RegistryAccess {
  if (access === FULL_ACCESS) return OPEN_ACCESS;
  return {
    allows: (operation, subject) => access.allows(...permissionFor(operation, subject)),
    has: (operation, subject) => access.has(...permissionFor(operation, subject)),
    aclFor(operation, subject) {
      const [needed, type, name] = permissionFor(operation, subject);
      return `${titleOf(needed)} on the ${type === ResourceType.cluster ? 'cluster' : `topic ${clipText(name)}`}`;
    },
  };
}

function permissionFor(operation: Operation, subject: string | undefined): [Operation, ResourceType, string] {
  const isRead = READS.has(operation);
  if (subject === undefined || WHOLE_CONTEXT.test(subject))
    return [isRead ? Operation.describeConfigs : Operation.alterConfigs, ResourceType.cluster, CLUSTER_NAME];
  // Producers and consumers both read schemas, and both Write and Read imply Describe.
  return [isRead ? Operation.describe : operation, ResourceType.topic, topicOfSubject(subject)];
}
