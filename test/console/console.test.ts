/** Drives the web console as a user does. Another client checks each result in the cluster. */
import { after, afterEach, before, describe } from 'node:test';
import {
  ConsolePage,
  type Context,
  type SecureConsole,
  type ServedConsole,
  serveConsole,
  serveSecureConsole,
  skipReason,
} from '../harness/console/browser.ts';
import { testAcls, testLogout, testQuotas, testUsers } from './access.ts';
import { testBrokers } from './brokers.ts';
import { testClients } from './clients.ts';
import { testControls } from './controls.ts';
import { fillCluster } from './example-data.ts';
import { testExportOutcomes } from './export-outcomes.ts';
import { commitForeignGroups, testForeignText } from './foreign-text.ts';
import { testGroups, testGroupTabs, testRebalances, testResetTargets } from './groups.ts';
import { testMirrors } from './mirrors.ts';
import { testOverview } from './overview.ts';
import { testPhone } from './phone.ts';
import { testQueues } from './queues.ts';
import { testReassignments } from './reassignments.ts';
import { testRecordStarts, testStoppedSearch } from './record-browsing.ts';
import { testRecordDetails, testRetention } from './record-details.ts';
import { testExport, testImport } from './record-files.ts';
import { testBinaryValues, testRecordSearch, testSending } from './records.ts';
import { testRecordDeletion, testTopicChanges, testTopicList } from './topics.ts';
import { testHangingTransactions, testTransactions } from './transactions.ts';

describe('the web console in a browser', { skip: skipReason }, () => {
  let served: ServedConsole;
  let secure: SecureConsole;
  let page: ConsolePage;

  before(async () => {
    const opening = ConsolePage.open();
    served = await serveConsole(
      { orders: 3, payments: 2, 'stock-levels': 1, clicks: 6 },
      {
        'transaction.state.log.num.partitions': '1',
        // So that a test can leave a transaction open that no coordinator knows.
        'transaction.partition.verification.enable': false,
        // A fault that the overview has to show.
        'controlled.shutdown.enable': false,
      },
    );
    await fillCluster(served.client);
    await commitForeignGroups(served.client);
    secure = await serveSecureConsole();
    page = await opening;
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await secure?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });

  afterEach(() => page.checkFaults());

  const context: Context = () => ({ served, secure, page });
  testOverview(context);
  testTopicList(context);
  testTopicChanges(context);
  testRecordSearch(context);
  testSending(context);
  testGroups(context);
  testRebalances(context);
  testBrokers(context);
  testForeignText(context);
  testTransactions(context);
  testHangingTransactions(context);
  testClients(context);
  testUsers(context);
  testAcls(context);
  testQuotas(context);
  testLogout(context);
  testRecordStarts(context);
  testStoppedSearch(context);
  testBinaryValues(context);
  testExport(context);
  testExportOutcomes(context);
  testImport(context);
  testRecordDeletion(context);
  testGroupTabs(context);
  testResetTargets(context);
  testReassignments(context);
  testRecordDetails(context);
  testRetention(context);
  testControls(context);
  testQueues(context);
  testPhone(context);
  testMirrors(context);
});
