/** Connects the catalog of remote segments to the cluster. */
import { SluiceError } from '../../common/base/errors.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../config/remote-log-topic.ts';
import { type CreateTopics, newTopic } from '../controller/internal-topics.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { ServedPartitions } from '../replication/served-partition.ts';
import type { Catalog } from '../tier/catalog/catalog.ts';
import { ClusterMetadataTopic } from '../tier/catalog/cluster-metadata-topic.ts';
import { TopicCatalog } from '../tier/catalog/topic-catalog.ts';
import type { NodeContext } from './node-context.ts';

interface Dependencies {
  readonly quorum: Pick<MetadataQuorum, 'image'>;
  readonly replicas: ServedPartitions;
  readonly createTopics: CreateTopics;
}

export function createCatalog(context: NodeContext, { quorum, replicas, createTopics }: Dependencies): Catalog {
  const { nodeId: brokerId, clock, logger, fileSystem, nodes, directories } = context;
  const topic = new ClusterMetadataTopic({
    brokerId,
    clock,
    replicas,
    brokers: nodes.brokers,
    image: () => quorum.image(),
    createTopic: () => createTopic(createTopics),
  });
  return new TopicCatalog({ brokerId, topic, clock, logger, fileSystem, directory: directories.metadataPath });
}

async function createTopic(createTopics: CreateTopics): Promise<void> {
  const { topics } = await createTopics([newTopic(REMOTE_LOG_METADATA_TOPIC)]);
  const { errorCode = ErrorCode.NONE, errorMessage } = topics[0] ?? {};
  if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return;
  throw new SluiceError(errorName(errorCode), errorMessage ?? errorName(errorCode));
}
