/** DescribeConfigs (32), versions 1-4: the configs of topics, groups, client metrics and this broker. */

import {
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
  describeConfigs,
} from '../../../../common/protocol/apis/describe-configs.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import {
  type DescribeOptions,
  describeBrokerConfigs,
  describeClientMetricsConfigs,
  describeClusterDefaults,
  describeGroupConfigs,
  describeLogLevels,
  describeTopicConfigs,
} from '../../../config/describe.ts';
import { defaultReplicas } from '../../../controller/default-replication.ts';
import { ownReplicaCount } from '../../../controller/partition-rules.ts';
import { topicNameProblem } from '../../../controller/topic-names.ts';
import { BROKER_LOGGER } from '../../../metadata/config-resource.ts';
import { configsOf, RESOURCE_TYPE } from '../../../metadata/image.ts';
import type { BrokerServices } from '../../services.ts';
import { otherNodeProblem } from '../alter-log-levels.ts';
import { handler } from '../handler.ts';
import { onConfigs } from '../required-permissions.ts';

type Resource = DescribeConfigsRequest['resources'][number];
type Result = DescribeConfigsResponse['results'][number];
type Outcome = Omit<Result, 'resourceType' | 'resourceName'>;

export const handleDescribeConfigs = (services: BrokerServices) =>
  handler(describeConfigs, [onConfigs(Operation.describeConfigs)], (request): DescribeConfigsResponse => {
    const { includeSynonyms, includeDocumentation } = request;
    const described = new Set<string>();
    return {
      results: request.resources.map((resource): Result => {
        const { resourceType, resourceName, configurationKeys: names } = resource;
        // Reject duplicates. Otherwise a small request could cause a response of any size.
        const key = `${resourceType}/${resourceName}`;
        const outcome = described.has(key)
          ? invalid('the request contains this resource twice')
          : describe(resource, { includeSynonyms, includeDocumentation, names }, services);
        described.add(key);
        return { resourceType, resourceName, ...outcome };
      }),
    };
  });

function describe(
  { resourceType, resourceName }: Resource,
  options: DescribeOptions,
  services: BrokerServices,
): Outcome {
  const [image, config] = [services.quorum.image(), services.config()];
  const own = configsOf(image, resourceType, resourceName);
  switch (resourceType) {
    case RESOURCE_TYPE.TOPIC: {
      const problem = topicNameProblem(resourceName);
      if (problem !== undefined) return failure(ErrorCode.INVALID_TOPIC_EXCEPTION, problem);
      const topic = image.topics.byName.get(resourceName);
      if (topic === undefined) return failure(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'the topic does not exist');
      const replicas = topic.partitions.reduce((most, each) => Math.max(most, ownReplicaCount(each)), 1);
      return success(describeTopicConfigs(config, own, { ...options, replicas }));
    }
    case RESOURCE_TYPE.BROKER:
      // An empty name stands for the default configs of all brokers.
      if (resourceName === '') return success(describeClusterDefaults(config, options));
      if (resourceName === String(services.brokerId))
        return success(describeBrokerConfigs(config, { ...options, defaultReplicas: defaultReplicas(image, config) }));
      return invalid(`this is broker ${services.brokerId}: send the request to broker ${resourceName}`);
    case BROKER_LOGGER: {
      const problem = otherNodeProblem(resourceName, services.brokerId);
      return problem === undefined ? success(describeLogLevels(services.logLevels, options)) : invalid(problem);
    }
    case RESOURCE_TYPE.GROUP:
      // A group can have configs before it exists.
      if (resourceName === '') return invalid('the group id is empty');
      return success(describeGroupConfigs(config, own, options));
    case RESOURCE_TYPE.CLIENT_METRICS:
      // A subscription that does not exist has the defaults.
      if (resourceName === '') return invalid('the name of the client metrics subscription is empty');
      return success(describeClientMetricsConfigs(own, options));
    default:
      return invalid('only topics, brokers, loggers, groups and client metrics have configs');
  }
}

function success(configs: Result['configs']): Outcome {
  // For this API, Kafka sends an empty string if there is no error. Other APIs send null.
  return { errorCode: ErrorCode.NONE, errorMessage: '', configs };
}

function invalid(errorMessage: string): Outcome {
  return failure(ErrorCode.INVALID_REQUEST, errorMessage);
}

function failure(errorCode: Code, errorMessage: string): Outcome {
  return { errorCode, errorMessage, configs: [] };
}
