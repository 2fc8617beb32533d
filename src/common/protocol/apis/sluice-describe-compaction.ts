/** An API that Kafka does not have. docs/internals/storage.md describes its use. */
import { api, array, int16, int32, int64, message, uuid } from '../schema.ts';

const request = message('SluiceDescribeCompactionRequest', '0', '0+', {
  topicId: uuid('0+'),
  partition: int32('0+'),
});

const response = message('SluiceDescribeCompactionResponse', '0', '0+', {
  errorCode: int16('0+'),
  /** Everything below is compacted in this broker's replica. */
  cleanedTo: int64('0+', { default: 0 }),
  /** The assignment that this broker knows. */
  replicas: array('0+', { brokerId: int32('0+') }),
});

export const sluiceDescribeCompaction = api({ key: 0x5355, name: 'SluiceDescribeCompaction', request, response });
