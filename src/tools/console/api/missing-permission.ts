/** A broker's authorization error names only the type of resource. Pages also say which permission to ask for. */
import { SluiceError } from '../../../common/base/errors.ts';

type Resource = 'cluster' | 'topic' | 'group' | 'transactional ID';

/** The permissions that a route needs other than Describe. */
export type NeededPermissions = Readonly<Partial<Record<Resource, string>>>;

export const READS_TOPIC: NeededPermissions = { topic: 'Read' };
export const READS_CONFIGS: NeededPermissions = {
  cluster: 'DescribeConfigs',
  topic: 'DescribeConfigs',
  group: 'DescribeConfigs',
};

const RESOURCES: Readonly<Record<string, Resource>> = {
  CLUSTER_AUTHORIZATION_FAILED: 'cluster',
  TOPIC_AUTHORIZATION_FAILED: 'topic',
  GROUP_AUTHORIZATION_FAILED: 'group',
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 'transactional ID',
};

/** Returns any other error unchanged. */
export function namingPermission(error: unknown, needs: NeededPermissions = {}): unknown {
  const resource = error instanceof SluiceError ? RESOURCES[error.code] : undefined;
  if (!(error instanceof SluiceError) || resource === undefined) return error;
  const remedy = `Ask an administrator for ${needs[resource] ?? 'Describe'} permission on the ${resource}.`;
  return new SluiceError(error.code, error.message, { remedy, cause: error });
}
