/** DescribeConfigs (32), versions 1-4: the configs of topics, groups, client metrics and this broker. */

import {
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
  describeConfigs,
} from '../../../../common/protocol/apis/describe-configs.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import {
  describeBrokerConfigs,
  describeClientMetricsConfigs,
  describeClusterDefaults,
  describeGroupConfigs,
  describeLogLevels,
  describeTopicConfigs,
} from '../../../config/describe.ts';
import { topicNameProblem } from '../../../controller/topic-names.ts';
import { BROKER_LOGGER } from '../../../metadata/config-resource.ts';
import { configsOf, RESOURCE_TYPE, topicConfigsOf } from '../../../metadata/image.ts';
import { isClientBeforeQueues, withAssumedDelays } from '../../../state/earlier-releases/plain-queues.ts';
import { CLIENT_SOFTWARE } from '../../client-metrics/client-metrics.ts';
import type { BrokerServices } from '../../services.ts';
import { otherNodeProblem } from '../alter-log-levels.ts';
import { handler } from '../handler.ts';
import { onConfigs } from '../rights.ts';

type Resource = DescribeConfigsRequest['resources'][number];
type Result = DescribeConfigsResponse['results'][number];

export const handleDescribeConfigs = (services: BrokerServices) =>
  handler(describeConfigs, [onConfigs(Operation.describeConfigs)], (request, context): DescribeConfigsResponse => {
    const assumesDelays = isClientBeforeQueues(context.connection.state.get(CLIENT_SOFTWARE), request.knowsQueues);
    const includes = { includeSynonyms: request.includeSynonyms, includeDocumentation: request.includeDocumentation };
    const described = new Set<string>();
    return {
      results: request.resources.map((resource): Result => {
        // Reject duplicates. Otherwise a small request could cause a response of any size.
        const key = `${resource.resourceType}/${resource.resourceName}`;
        if (described.has(key))
          return failure(resource, ErrorCode.INVALID_REQUEST, 'the request contains this resource twice');
        described.add(key);
        const options = { ...includes, names: resource.configurationKeys };
        switch (resource.resourceType) {
          case RESOURCE_TYPE.TOPIC:
            return describeTopic(resource, options, services, assumesDelays);
          case RESOURCE_TYPE.BROKER:
            return describeBroker(resource, options, services);
          case BROKER_LOGGER:
            return describeLoggers(resource, options, services);
          case RESOURCE_TYPE.GROUP:
            return describeGroup(resource, options, services);
          case RESOURCE_TYPE.CLIENT_METRICS:
            return describeClientMetrics(resource, options, services);
          default:
            return failure(
              resource,
              ErrorCode.INVALID_REQUEST,
              'only topics, brokers, loggers, groups and client metrics have configs',
            );
        }
      }),
    };
  });

type Options = Parameters<typeof describeTopicConfigs>[2];

function describeTopic(resource: Resource, options: Options, services: BrokerServices, assumesDelays: boolean): Result {
  const image = services.quorum.image();
  const problem = topicNameProblem(resource.resourceName);
  if (problem !== undefined) return failure(resource, ErrorCode.INVALID_TOPIC_EXCEPTION, problem);
  if (!image.topics.byName.has(resource.resourceName)) {
    return failure(resource, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'the topic does not exist');
  }
  const overrides = topicConfigsOf(image, resource.resourceName);
  const entries = describeTopicConfigs(services.config(), overrides, options);
  return success(resource, assumesDelays ? withAssumedDelays(entries, overrides) : entries);
}

/** An empty name stands for the default configs of all brokers. */
function describeBroker(resource: Resource, options: Options, services: BrokerServices): Result {
  const { resourceName } = resource;
  if (resourceName === '') return success(resource, describeClusterDefaults(services.config(), options));
  if (resourceName !== String(services.brokerId)) {
    const message = `this is broker ${services.brokerId}: send the request to broker ${resourceName}`;
    return failure(resource, ErrorCode.INVALID_REQUEST, message);
  }
  return success(resource, describeBrokerConfigs(services.config(), options));
}

function describeLoggers(resource: Resource, options: Options, { brokerId, logLevels }: BrokerServices): Result {
  const problem = otherNodeProblem(resource.resourceName, brokerId);
  if (problem !== undefined) return failure(resource, ErrorCode.INVALID_REQUEST, problem);
  return success(resource, describeLogLevels(logLevels, options));
}

/** A group can have configs before it exists. */
function describeGroup(resource: Resource, options: Options, services: BrokerServices): Result {
  const { resourceName } = resource;
  if (resourceName === '') return failure(resource, ErrorCode.INVALID_REQUEST, 'the group id is empty');
  const overrides = configsOf(services.quorum.image(), RESOURCE_TYPE.GROUP, resourceName);
  return success(resource, describeGroupConfigs(services.config(), overrides, options));
}

/** A subscription that does not exist has the defaults. */
function describeClientMetrics(resource: Resource, options: Options, services: BrokerServices): Result {
  const { resourceName } = resource;
  if (resourceName === '') {
    return failure(resource, ErrorCode.INVALID_REQUEST, 'the name of the client metrics subscription is empty');
  }
  const own = configsOf(services.quorum.image(), RESOURCE_TYPE.CLIENT_METRICS, resourceName);
  return success(resource, describeClientMetricsConfigs(own, options));
}

function success(resource: Resource, configs: Result['configs']): Result {
  // For this API, Kafka sends an empty string if there is no error. Other APIs send null.
  return { ...identity(resource), errorCode: ErrorCode.NONE, errorMessage: '', configs };
}

function failure(resource: Resource, errorCode: Code, errorMessage: string): Result {
  return { ...identity(resource), errorCode, errorMessage, configs: [] };
}

function identity(resource: Resource): { readonly resourceType: number; readonly resourceName: string } {
  return { resourceType: resource.resourceType, resourceName: resource.resourceName };
}
