import { successorSuite } from '../harness/clients/successor-suite.ts';
import { clientSuite } from '../harness/clients/suite.ts';

await successorSuite('platformatic');
clientSuite('platformatic-2');
