import { successorSuite } from '../harness/clients/successor-suite.ts';

await successorSuite('confluent');
