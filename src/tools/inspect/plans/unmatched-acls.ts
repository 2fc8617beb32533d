/** Detects ACLs whose host or principal matches no client. Brokers still store such ACLs, as Kafka does. */
import type { Acl } from '../../../client/admin/acls.ts';
import { canMatchHost } from '../../../common/security/acl-hosts.ts';
import { aclNameWarnings } from '../../../common/security/acl-names.ts';

export function unmatchedWarnings({ host, principal }: Acl): string[] {
  const warnings = canMatchHost(host)
    ? []
    : [
        `The host "${host}" matches no client, so this ACL never applies. Use an IP address, a CIDR range such as 10.0.0.0/24, or *.`,
      ];
  const problem = principalProblem(principal);
  return problem === undefined ? warnings : [...warnings, problem];
}

/** An allow ACL that matches nothing is noticed at once, but such a deny ACL leaves the data open. */
export function denialProblem(acl: Acl): string | undefined {
  if (acl.permission !== 'deny') return undefined;
  return [...aclNameWarnings([acl]), ...(matchesNoClient(acl) ? unmatchedWarnings(acl) : [])][0];
}

/** Whether that is certain. A name can contain a `*`, and Kafka's plugins have principal types of their own. */
function matchesNoClient({ host, principal }: Acl): boolean {
  return !canMatchHost(host) || (/^\s*user\s*:/i.test(principal) && !principal.startsWith('User:'));
}

export function canMatchPrincipal(principal: string): boolean {
  return principalProblem(principal) === undefined;
}

function principalProblem(principal: string): string | undefined {
  const [, type, name = ''] = /^([^:]*):(.*)$/s.exec(principal) ?? [];
  // Brokers reject a principal without a type.
  if (type === undefined) return undefined;
  if (type === 'User') {
    // A distinguished name can have a wildcard certificate's *.
    if (name === '*' || !name.includes('*') || name.includes('=')) return undefined;
    return `The * in "${principal}" matches only a literal *, so this ACL applies to no other user. Create an ACL for each user, or one for User:*.`;
  }
  if (type.trim().toLowerCase() === 'user')
    return `The principal "${principal}" matches no client, so this ACL never applies. Its type is case-sensitive: use User:${name}.`;
  return `The principal "${principal}" matches no client of Sluice, where every principal has the type User. Only a Kafka cluster with custom plugins has other types.`;
}
