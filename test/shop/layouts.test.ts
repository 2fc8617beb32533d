/** One action on each layout that is not the default. `SLUICE_SHOP` runs all actions on one of them. */
import { bucketBackupRestored } from './actions/backups.ts';
import { disksReplaced } from './actions/disks.ts';
import { allKilled } from './actions/nodes.ts';
import { testAction } from './run-action.ts';

testAction(allKilled, 'single,several,open');
testAction(allKilled, 'dedicated,separate-metadata');
testAction(disksReplaced, 'zookeeper');
testAction(bucketBackupRestored, 'minio');
