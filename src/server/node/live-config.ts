/**
 * A running node's configuration: its static values plus the dynamic ones in the metadata. Dynamic values go through
 * the startup checks three times: before they are stored, when they reach the node, and at its next startup.
 */

import { isDeepStrictEqual } from 'node:util';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import { type OutgoingSecurityDependencies, outgoingSecurity } from '../broker/authentication/outgoing-security.ts';
import { tlsChangeProblem } from '../broker/authentication/tls-change.ts';
import { listenerTls } from '../broker/authentication/tls-settings.ts';
import { connectionQuotaConfig } from '../broker/connection-limits.ts';
import { endpointsOf } from '../broker/served-endpoints.ts';
import type { BrokerConfig, DynamicValues } from '../config/broker-config.ts';
import { ofMissingListeners } from '../config/broker-rules.ts';
import { hasReference } from '../config/config-providers.ts';
import { interBrokerListener, parseListeners, usesSasl, usesTls } from '../config/listeners.ts';
import { ownerRemedy } from '../system/files/foreign-owner.ts';
import { checkListenerAuthentication } from './check-start.ts';

type Dependencies = Omit<OutgoingSecurityDependencies, 'tokenSources'> & { readonly logger: Logger };

const IGNORE_OPTION = 'sluice.dynamic.configs.ignore';
const ADDRESS_LIMITS = 'max.connections.per.ip.overrides';
const CONNECTION_ERRORS = /AUTH|SASL|TLS|CERTIFICATE|UNREACHABLE/;
const SECURITY_OPTION = /(?:^|\.)(?:ssl|sasl)\./;

export class LiveConfig {
  readonly #static: BrokerConfig;
  readonly #nodeId: number;
  readonly #dependencies: Dependencies;
  #current: BrokerConfig;
  /** As in the metadata, including values that do not apply. */
  #stored: DynamicValues;
  /** Why the stored TLS and SASL values are not applied. */
  #problem: SluiceError | undefined;
  #hasStarted = false;

  constructor(staticConfig: BrokerConfig, nodeId: number, dependencies: Dependencies) {
    this.#static = this.#current = staticConfig;
    this.#stored = staticConfig.dynamic;
    this.#nodeId = nodeId;
    this.#dependencies = dependencies;
  }

  get current(): BrokerConfig {
    return this.#current;
  }

  /** Applies the stored values. If the TLS and SASL values are invalid, the previous ones stay in effect. */
  apply(stored: DynamicValues): void {
    if (stored.perBroker === this.#stored.perBroker && stored.clusterDefault === this.#stored.clusterDefault) return;
    this.#warnOfMissingListeners(stored);
    this.#stored = stored;
    const wanted = this.#withoutIgnored(stored);
    const [before, after] = [securityValues(this.#current.dynamic), securityValues(wanted)];
    const next = this.#static.withDynamic(wanted);
    this.#problem = isDeepStrictEqual(before, after) ? undefined : this.#securityProblem(next);
    if (this.#problem === undefined) {
      this.#current = next;
      if (!this.#hasStarted && after.size > 0 && !isDeepStrictEqual(before, after)) this.#announce([...after.keys()]);
      return;
    }
    const others = [...wanted.perBroker].filter(([name]) => !after.has(name));
    this.#current = this.#static.withDynamic({ ...wanted, perBroker: new Map([...others, ...before]) });
    if (!this.#hasStarted) return;
    this.#dependencies.logger.error('The new security configs are invalid; keeping the previous ones', {
      reason: this.#problem.message,
      remedy: `Correct or delete them before the next restart: sluice config alter broker ${this.#nodeId} --set NAME=VALUE, or --reset NAME`,
    });
  }

  /** A mistyped name would leave the intended listener without the value. Brokers may differ, so defaults get no warning. */
  #warnOfMissingListeners({ perBroker }: DynamicValues): void {
    const added = [...perBroker.keys()].filter((name) => !this.#stored.perBroker.has(name));
    const options = ofMissingListeners(this.#static, added);
    if (options.length === 0) return;
    this.#dependencies.logger.warn('A dynamic config refers to an unknown listener', {
      options,
      remedy: `They apply when you add the listener. If its name is wrong, reset them: sluice config alter broker ${this.#nodeId} --reset NAME`,
    });
  }

  /** Logged because the config file would not explain why the node cannot reach the others. */
  #announce(options: readonly string[]): void {
    this.#dependencies.logger.info('Dynamic configs override security options in the config file', {
      options,
      remedy: this.#hint(options),
    });
  }

  /** Adds a remedy to a startup error that dynamic configs or the owner of a configured file may have caused. */
  withHint(error: unknown): unknown {
    const owner = ownerRemedy(error);
    if (error instanceof SluiceError && owner !== undefined)
      return new SluiceError(error.code, error.message, { remedy: owner, cause: error.cause });
    const names = [...securityValues(this.#current.dynamic).keys()];
    if (!(error instanceof SluiceError) || !CONNECTION_ERRORS.test(error.code) || names.length === 0) return error;
    const remedy = `Dynamic configs override this node's config file. ${this.#hint(names)} ${error.remedy ?? ''}`;
    return new SluiceError(error.code, error.message, { remedy: remedy.trimEnd(), cause: error });
  }

  /**
   * Call it once the metadata is current. Rejects with INVALID_CONFIG if the stored values are invalid, because falling
   * back to the config file might admit clients that they lock out.
   */
  async start(): Promise<void> {
    this.#hasStarted = true;
    const ignored = this.#static.get(IGNORE_OPTION);
    if (ignored.length > 0) {
      const remedy = `Correct or delete them with sluice config alter, then remove ${IGNORE_OPTION}.`;
      this.#dependencies.logger.warn('Ignoring the dynamic values of these options', { options: ignored, remedy });
    }
    if (this.#problem !== undefined) {
      throw this.#rejection(this.#problem, [...securityValues(this.#withoutIgnored(this.#stored)).keys()]);
    }
    if (!this.#current.sourceOf(ADDRESS_LIMITS).startsWith('dynamic')) return;
    await connectionQuotaConfig(this.#current).catch((error: unknown) => {
      throw this.#rejection(error, [ADDRESS_LIMITS]);
    });
  }

  /** Returns why this node cannot run with these values, or undefined if it can. `changed` lists the new ones. */
  async problemWith(
    stored: DynamicValues,
    { changed, hasPeers }: { readonly changed: readonly string[]; readonly hasPeers: boolean },
  ): Promise<string | undefined> {
    const next = this.#current.withDynamic(this.#withoutIgnored(stored, changed));
    if (changed.some((name) => SECURITY_OPTION.test(name))) {
      const problem =
        this.#securityProblem(next)?.message ?? (hasPeers ? await this.#problemForPeers(next) : undefined);
      if (problem !== undefined) return problem;
    }
    return changed.includes(ADDRESS_LIMITS) ? connectionQuotaConfig(next).then(() => undefined, messageOf) : undefined;
  }

  /** Assumes that other nodes connect with the same settings as this one currently does. */
  async #problemForPeers(after: BrokerConfig): Promise<string | undefined> {
    const before = this.#current;
    const controllerListeners = before.get('controller.listener.names');
    for (const endpoint of endpointsOf(parseListeners(after))) {
      const { listener, protocol } = endpoint;
      const isForControllers = controllerListeners.includes(listener);
      if (!isForControllers && listener !== interBrokerListener(after).toUpperCase()) continue;
      const option = isForControllers ? 'sasl.mechanism.controller.protocol' : 'sasl.mechanism.inter.broker.protocol';
      const acceptsOwn = (config: BrokerConfig): boolean =>
        config
          .getForListener(listener, 'sasl.enabled.mechanisms')
          .some((each) => each.toUpperCase() === config.getForListener(listener, option).toUpperCase());
      if (usesSasl(protocol) && acceptsOwn(before) && !acceptsOwn(after)) {
        return `sasl.enabled.mechanisms of listener ${listener} must include ${option}, which the nodes use to authenticate`;
      }
      const problem = usesTls(protocol)
        ? await tlsChangeProblem({ before, after }, endpoint, this.#dependencies.fileSystem)
        : undefined;
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  #withoutIgnored({ perBroker, clusterDefault }: DynamicValues, except: readonly string[] = []): DynamicValues {
    const ignored = this.#static.get(IGNORE_OPTION).filter((name) => !except.includes(name));
    const kept = (values: ReadonlyMap<string, string>) =>
      new Map([...values].filter(([name]) => !ignored.includes(name)));
    return { perBroker: kept(perBroker), clusterDefault: kept(clusterDefault) };
  }

  #securityProblem(config: BrokerConfig): SluiceError | undefined {
    const { fileSystem } = this.#dependencies;
    const controllerListener = config.get('controller.listener.names').slice(0, 1);
    const connect = (listener: string, by: BrokerConfig): unknown =>
      outgoingSecurity(by, listener.toUpperCase(), { ...this.#dependencies, tokenSources: new Map() });
    return problemOf(() => {
      const [unresolved] = [...securityValues(config.dynamic)].find(([, text]) => hasReference(text)) ?? [];
      if (unresolved !== undefined) {
        throw new SluiceError(
          'INVALID_CONFIG',
          `${unresolved}: refers to a config provider, but providers work only in the config file`,
        );
      }
      checkListenerAuthentication(config);
      for (const endpoint of endpointsOf(parseListeners(config))) {
        if (usesTls(endpoint.protocol)) listenerTls(config, endpoint, fileSystem);
      }
      for (const listener of [...controllerListener, interBrokerListener(config)]) {
        // A single node needs no settings for connections to others.
        if (problemOf(() => connect(listener, this.#current)) === undefined) connect(listener, config);
      }
    });
  }

  #rejection(cause: unknown, names: readonly string[]): SluiceError {
    const message = `a dynamic config of node ${this.#nodeId} is invalid: ${messageOf(cause)}`;
    const alternative = cause instanceof SluiceError && cause.remedy !== undefined ? ` Or: ${cause.remedy}` : '';
    const remedy = `${this.#hint(names)} Then correct or delete the stored ones with sluice config alter.${alternative}`;
    return new SluiceError('INVALID_CONFIG', message, { remedy, cause });
  }

  #hint(names: readonly string[]): string {
    const ignored = [...this.#static.get(IGNORE_OPTION), ...names].join(',');
    return `Start with --set ${IGNORE_OPTION}=${ignored} to use the values in the config file.`;
  }
}

/** Security configs can only be set per broker. */
function securityValues({ perBroker }: DynamicValues): ReadonlyMap<string, string> {
  return new Map([...perBroker].filter(([name]) => SECURITY_OPTION.test(name)));
}

function problemOf(check: () => unknown): SluiceError | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof SluiceError) return error;
    throw error;
  }
}
