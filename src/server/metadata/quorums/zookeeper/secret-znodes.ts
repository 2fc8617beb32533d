/** With zookeeper.set.acl, only brokers can read the znodes with SCRAM keys, delegation tokens and passwords. */
import type { Logger } from '../../../../common/base/logging/logger.ts';
import { failedWith } from '../../../zookeeper/errors.ts';
import { type Acl, CREATOR_AND_READERS, CREATOR_ONLY, type ZooKeeper } from '../../../zookeeper/zookeeper.ts';
import { TOKENS, USERS } from './store/security-znodes.ts';
import { SECURITY_RECORDS } from './store/znodes.ts';

/** The sensitive paths of Kafka 3.9 (ZkData.sensitivePath), plus the records of Sluice's first release. */
const SECRET_ROOTS: readonly string[] = [USERS, '/config/brokers', TOKENS, SECURITY_RECORDS];
const MAX_CONCURRENT_ZNODES = 100;

/** The ACL of a new znode. */
export function aclOf(path: string): readonly Acl[] {
  return SECRET_ROOTS.some((root) => path === root || path.startsWith(`${root}/`)) ? CREATOR_ONLY : CREATOR_AND_READERS;
}

/** Revokes all `world` permissions from the znodes with secrets, which earlier releases left readable. */
export async function protectSecretZnodes(zooKeeper: ZooKeeper, logger: Logger): Promise<void> {
  const pending = [...SECRET_ROOTS];
  const rejected: string[] = [];
  const visit = async (path: string): Promise<void> => {
    try {
      const { acl, stat } = await zooKeeper.getAcl(path);
      if (stat.children > 0)
        for (const name of (await zooKeeper.getChildren(path)).children) pending.push(`${path}/${name}`);
      const owners = acl.filter(({ scheme }) => scheme !== 'world');
      if (owners.length < acl.length) await zooKeeper.setAcl(path, owners.length > 0 ? owners : CREATOR_ONLY);
    } catch (error) {
      // ZooKeeper masks an ACL's hashes for users who may not change it, and then rejects that ACL as invalid.
      if (failedWith(error, 'NO_AUTH') || failedWith(error, 'INVALID_ACL')) rejected.push(path);
      else if (!failedWith(error, 'NO_NODE')) throw error;
    }
  };
  while (pending.length > 0) await Promise.all(pending.splice(-MAX_CONCURRENT_ZNODES).map(visit));
  if (rejected.length === 0) return;
  logger.warn('Cannot protect znodes with secrets, because they belong to another user', {
    znodes: rejected.length,
    example: rejected[0]!,
    remedy: 'Give all brokers the same ZooKeeper credentials.',
  });
}
