/** `sluice acls create` and `sluice acls delete` */
import type { Acl } from '../../../../client/admin/acls.ts';
import { Admin } from '../../../../client/admin/admin.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import {
  aclsOfRights,
  hasRights,
  nameProblem,
  RIGHT_NAMES,
  type Rights,
} from '../../../../common/security/user-rights.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { invalidArgument } from '../../input/arguments.ts';
import { printAcls } from './list.ts';
import { operationOf, principalOf, type ResourceOptions, requiredResource, resourceOf } from './resources.ts';

interface ChangeAclsOptions extends ResourceOptions, Rights {
  readonly operation: readonly string[];
  readonly prefixed: boolean;
  readonly deny: boolean;
  readonly host: string;
}

export async function createAcls(options: ChangeAclsOptions): Promise<void> {
  const acls = aclsOf(options);
  await using cluster = await openCluster(options, 'sluice-acls');
  allOrThrow(await new Admin(cluster).createAcls(acls));
  printAcls(acls, options.json);
}

export async function deleteAcls(options: ChangeAclsOptions): Promise<void> {
  const acls = aclsOf(options);
  await using cluster = await openCluster(options, 'sluice-acls');
  const outcomes = allOrThrow(await new Admin(cluster).deleteAcls(acls));
  const deleted = outcomes.flatMap((each) => each.deleted);
  if (deleted.length === 0) {
    throw new SluiceError('RESOURCE_NOT_FOUND', 'there is no such ACL', { remedy: 'sluice acls list shows them.' });
  }
  printAcls(deleted, options.json);
}

function aclsOf(options: ChangeAclsOptions): Acl[] {
  if (hasRights(options)) return aclsOfRightOptions(options);
  if (options.operation.length === 0) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      'give --operation, or --produce-to, --consume-from, --in-group or --work-on',
    );
  }
  return options.operation.map((operation) => ({
    ...requiredResource(options),
    patternType: options.prefixed ? 'prefixed' : 'literal',
    principal: principalOf(options),
    host: options.host,
    operation: operationOf(operation),
    permission: options.deny ? 'deny' : 'allow',
  }));
}

function aclsOfRightOptions(options: ChangeAclsOptions): Acl[] {
  if (options.operation.length > 0 || options.prefixed || options.deny || resourceOf(options) !== undefined) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      '--produce-to, --consume-from, --in-group and --work-on take no other resource, --operation, --prefixed or --deny',
      {
        remedy: "Name a group with --in-group, and a prefix as in 'orders.*'. Other ACLs need a command of their own.",
      },
    );
  }
  for (const right of RIGHT_NAMES) {
    const flag = `--${right.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)}`;
    for (const name of options[right]) {
      const problem = nameProblem(right, name);
      if (problem !== undefined) throw invalidArgument(flag, name, problem);
    }
  }
  return aclsOfRights(principalOf(options), options).map((acl) => ({ ...acl, host: options.host }));
}
