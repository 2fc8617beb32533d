import { clientSuite } from '../harness/clients/suite.ts';

clientSuite('kcat');
