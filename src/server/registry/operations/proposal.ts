/** The schema of a request, and the search for versions that are the same schema. */

import type { Fingerprint, Spellings, TypedSource } from '../checker/jobs.ts';
import { inBatches, type SchemaChecker } from '../checker/schema-checker.ts';
import type { SchemaContent, SchemaVersion } from '../store/registry-state.ts';
import { hasGivenParts } from './data-contracts.ts';
import { pinReferences, referencedSubject, sourceOf, storedSourceOf } from './references.ts';
import type { RegistryConfig } from './settings.ts';
import type { StateView } from './state-view.ts';

/** Each stored version is parsed once. An entry ends with its version. */
const fingerprints = new WeakMap<SchemaVersion, Fingerprint | null>();

export interface ProposalOptions {
  readonly view: StateView;
  readonly checker: SchemaChecker;
  readonly subject: string;
  readonly content: SchemaContent;
  /** Undefined leaves it to the config. */
  readonly normalize?: boolean | undefined;
  /** Whether the policy is LENIENT if the config names none. */
  readonly lenient?: boolean | undefined;
}

export class Proposal {
  readonly view: StateView;
  readonly checker: SchemaChecker;
  readonly subject: string;
  readonly content: SchemaContent;
  readonly config: RegistryConfig;
  readonly normalize: boolean;
  readonly isLenient: boolean;
  #spellings: Promise<Spellings> | undefined;

  /** Throws if a reference does not exist. */
  constructor({ view, checker, subject, content, normalize, lenient = false }: ProposalOptions) {
    this.view = view;
    this.checker = checker;
    this.subject = subject;
    this.content = { ...content, references: pinReferences(view, subject, content.references, true) };
    this.config = view.config(subject);
    // Clients send normalize=false unless they are told otherwise, so that must not switch the config off.
    this.normalize = normalize === true || this.config.normalize === true;
    const policy = this.config.compatibilityPolicy;
    this.isLenient = policy === undefined ? lenient : policy === 'LENIENT';
  }

  source(): TypedSource {
    return sourceOf(this.view, this.subject, this.content);
  }

  /** Rejects if the schema is invalid. */
  spellings(): Promise<Spellings> {
    this.#spellings ??= this.checker.run(this.subject, 'spell', this.source());
    return this.#spellings;
  }

  /** The latest of the versions that are this schema and have the metadata and rules that the request gives. */
  find(versions: readonly SchemaVersion[]): Promise<SchemaVersion | undefined> {
    return this.findSchema(versions.filter((each) => hasGivenParts(each, this.content.otherFields, this.config)));
  }

  /** Like `find`, but ignores metadata and rules. Equal text decides first, because that needs no parsing. */
  async findSchema(versions: readonly SchemaVersion[]): Promise<SchemaVersion | undefined> {
    const candidates = versions.filter((each) => this.hasTypeAndReferencesOf(each));
    const exact = candidates.findLast(({ schema }) => schema === this.content.schema);
    if (exact !== undefined || candidates.length === 0) return exact;
    const own = await this.spellings();
    for (const text of this.textsOf(own)) {
      const found = candidates.findLast(({ schema }) => schema === text);
      if (found !== undefined) return found;
    }
    await this.#fingerprint(candidates);
    return candidates.findLast((each) => {
      const other = fingerprints.get(each);
      if (!other) return false;
      // Another registry may have changed the order of properties, so the spelling of its texts means nothing.
      if (this.normalize || !other.isOwnForm) return other.normalizedHash === own.normalizedHash;
      return other.canonicalHash === own.canonicalHash;
    });
  }

  /** For requests that cannot add a version: the same schema with `map<K, V>` where the request has a message for the entry. */
  async findWithShortMaps(versions: readonly SchemaVersion[]): Promise<SchemaVersion | undefined> {
    const { schemaType, otherFields } = this.content;
    const candidates = versions.filter(
      (each) => this.hasTypeAndReferencesOf(each) && hasGivenParts(each, otherFields, this.config),
    );
    if (schemaType !== 'PROTOBUF' || candidates.length === 0) return undefined;
    const { withShortMaps } = await this.spellings();
    return candidates.findLast(({ schema }) => withShortMaps.includes(schema));
  }

  /** The texts under which a registry may have stored the schema. Sluice stores the first. */
  textsOf({ canonical, normalized, sorted }: Spellings): string[] {
    return this.normalize ? [normalized] : [...new Set([canonical, this.content.schema, sorted ?? canonical])];
  }

  /** The order of references changes nothing in a schema. */
  hasTypeAndReferencesOf({ schemaType, references, subject }: SchemaVersion): boolean {
    const own = this.content.references;
    if (schemaType !== this.content.schemaType || references.length !== own.length) return false;
    if (own.length === 0) return true;
    const byName = new Map(references.map((each) => [each.name, each]));
    return own.every((each) => {
      const other = byName.get(each.name);
      return (
        other?.version === each.version && referencedSubject(subject, other) === referencedSubject(this.subject, each)
      );
    });
  }

  async #fingerprint(versions: readonly SchemaVersion[]): Promise<void> {
    const unknown = versions.filter((each) => !fingerprints.has(each));
    for (const { items, sources } of inBatches(unknown, (each) => storedSourceOf(this.view, each))) {
      const results = await this.checker.run(this.subject, 'fingerprint', sources);
      for (const [index, version] of items.entries()) fingerprints.set(version, results[index]!);
    }
  }
}
