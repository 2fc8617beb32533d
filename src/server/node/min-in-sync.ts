/**
 * Makes `min.insync.replicas` in the config file take effect. With eligible leader replicas, the cluster stores one
 * value at creation, which overrides every config file (KIP-966). Each node therefore remembers its file's value. If an
 * operator edits the file while the cluster-wide value still equals the remembered one, the node propagates the change.
 */
import { join } from 'node:path';
import { messageOf } from '../../common/base/errors.ts';
import { incrementalAlterConfigs } from '../../common/protocol/apis/incremental-alter-configs.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import { logDirectories } from '../broker/log-options.ts';
import type { BrokerServices } from '../broker/services.ts';
import { ALTER_OPERATION } from '../config/alter.ts';
import { keepsEligibleLeaders } from '../controller/partition-rules.ts';
import { configsOf, RESOURCE_TYPE } from '../metadata/image.ts';
import type { NodeContext } from './node-context.ts';

const OPTION = 'min.insync.replicas';
const DEFAULT_VALUE = 1;
/** Stored in a log directory. Holds the config file's value at the last startup. */
const FILE_NAME = 'sluice-min-insync-replicas';
const TIMEOUT_MS = 5000;

/** Call it when the metadata is available. Never rejects. */
export async function applyMinInSync(
  node: NodeContext,
  services: Pick<BrokerServices, 'quorum' | 'controllerGateway'>,
  { isSoleVoter }: { readonly isSoleVoter: boolean },
): Promise<void> {
  const { staticConfig, fileSystem, logger } = node;
  const image = services.quorum.image();
  const stored = configsOf(image, RESOURCE_TYPE.BROKER, '').get(OPTION);
  if (stored === undefined || !keepsEligibleLeaders(image)) return;
  const configured = staticConfig.get(OPTION);
  const paths = logDirectories(staticConfig).map((directory) => join(directory, FILE_NAME));
  const remedy = `Run: sluice config alter broker --set ${OPTION}=${configured}`;
  try {
    const path = paths.find((each) => fileSystem.exists(each));
    const remembered = path === undefined ? undefined : Number(fileSystem.readFile(path).toString());
    // A new node of a cluster that is in use does not know where the cluster's value came from.
    const previous = remembered ?? (isSoleVoter || image.topics.byId.size === 0 ? DEFAULT_VALUE : undefined);
    if (staticConfig.hasExplicitValue(OPTION) && configured !== Number(stored)) {
      if (previous === Number(stored)) {
        await setForCluster(services, configured);
        logger.info(`Updated the cluster-wide ${OPTION} from this node's configuration`, {
          value: configured,
          previous,
        });
      } else {
        logger.warn(`Cluster config overrides the local value of ${OPTION}`, { value: stored, configured, remedy });
      }
    }
    // A single node with the default value writes nothing, which keeps startup fast.
    if (configured !== (isSoleVoter ? previous : remembered)) {
      fileSystem.replaceFile(path ?? paths[0]!, Buffer.from(`${configured}\n`));
    }
  } catch (error) {
    logger.warn(`Cannot apply ${OPTION} from this node's configuration`, { reason: messageOf(error), remedy });
  }
}

async function setForCluster(
  { controllerGateway }: Pick<BrokerServices, 'controllerGateway'>,
  value: number,
): Promise<void> {
  const configs = [{ name: OPTION, configOperation: ALTER_OPERATION.SET, value: String(value) }];
  const request = {
    resources: [{ resourceType: RESOURCE_TYPE.BROKER, resourceName: '', configs }],
    validateOnly: false,
  };
  const { responses } = await controllerGateway.request(incrementalAlterConfigs, request, { timeoutMs: TIMEOUT_MS });
  const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage } = responses[0] ?? {};
  if (errorCode !== ErrorCode.NONE) throw new Error(errorMessage ?? errorName(errorCode));
}
