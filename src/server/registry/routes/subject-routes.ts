/** `/subjects` and `/compatibility`. */
import { compareText } from '../../../common/base/text/compare-text.ts';
import { Operation } from '../../../common/security/operations.ts';
import { sendCommand } from '../commands.ts';
import { invalidSchema, schemaNotFound } from '../errors.ts';
import { findIncompatibilities, findWarnings, versionsToCompare } from '../operations/compatibility.ts';
import { metadataProperty } from '../operations/data-contracts.ts';
import { Proposal } from '../operations/proposal.ts';
import { pinReferences } from '../operations/references.ts';
import { StateView } from '../operations/state-view.ts';
import { liveOf, pickVersion, visibleVersions } from '../operations/versions.ts';
import type { SchemaVersion } from '../store/registry-state.ts';
import { contextOf, DEFAULT_CONTEXT, qualify } from '../store/subjects.ts';
import { contentOf, givenNumber } from './bodies.ts';
import { bareSchema, formattedText, versionEntity } from './entities.ts';
import { checkSubject, flag, pageOf, prefixFilter, versionOf } from './parameters.ts';
import { type Call, checkPermission, type Route } from './route.ts';

const SUBJECT = '/subjects/:subject';
const VERSION = `${SUBJECT}/versions/:version`;
const GUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

export const SUBJECT_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/subjects',
    permission: { operation: Operation.describe, on: 'results' },
    handle: listSubjects,
  },
  ofSubject('POST', SUBJECT, Operation.read, lookUp),
  ofSubject('DELETE', SUBJECT, Operation.delete, deleteSubject),
  ofSubject('GET', `${SUBJECT}/versions`, Operation.describe, listVersions),
  ofSubject('POST', `${SUBJECT}/versions`, Operation.write, register),
  ofSubject('GET', `${SUBJECT}/metadata`, Operation.read, findByMetadata),
  ofSubject('GET', VERSION, Operation.read, (call) => show(call, namedVersion(call))),
  ofSubject('DELETE', VERSION, Operation.delete, deleteVersion),
  ofSubject('GET', `${VERSION}/schema`, Operation.read, (call) => bareSchema(call, namedVersion(call))),
  ofSubject('GET', `${VERSION}/referencedby`, Operation.read, listReferrers),
  ofSubject('POST', `/compatibility${SUBJECT}/versions`, Operation.read, checkCompatibility),
  ofSubject('POST', `/compatibility${VERSION}`, Operation.read, checkCompatibility),
];

function ofSubject(method: Route['method'], path: string, operation: Operation, handle: Route['handle']): Route {
  return { method, path, permission: { operation, on: 'target' }, isOfSubject: true, handle };
}

function listSubjects(call: Call): string[] {
  const { state, allowed } = call;
  const hasPrefix = prefixFilter(call);
  const isListed = deletionFilter(call);
  const subjects = [...state.subjects()].filter(
    (subject) =>
      hasPrefix(subject) && isListed(state.versions(subject).every(({ deleted }) => deleted)) && allowed(subject),
  );
  return pageOf(call, subjects.sort(compareText));
}

function listVersions(call: Call): number[] {
  const { state, subject } = call;
  const isListed = deletionFilter(call);
  const versions = visibleVersions(subject, state.versions(subject), isListed(true)).filter(({ deleted }) =>
    isListed(deleted),
  );
  return pageOf(call, versions).map(({ version }) => version);
}

function deletionFilter(call: Call): (isDeleted: boolean) => boolean {
  // Python's client spells it with an underscore.
  if (flag(call, 'deletedOnly') || flag(call, 'deleted_only')) return (isDeleted) => isDeleted;
  const withDeleted = flag(call, 'deleted');
  return (isDeleted) => withDeleted || !isDeleted;
}

function register(call: Call): Promise<unknown> {
  const { store, state, subject, access, body } = call;
  if (state.versions(subject).length === 0) checkSubject(subject);
  const id = givenNumber(call, 'id');
  // An explicit ID uses up all lower IDs in the context. Exempt existing IDs, which clients echo from versions they
  // have read.
  if (id !== undefined && !liveOf(state.versions(subject)).some((each) => each.id === id)) {
    checkPermission(access, Operation.alterConfigs, null);
  }
  return sendCommand(store, {
    type: 'register',
    subject,
    content: contentOf(call),
    normalize: flag(call, 'normalize'),
    lenient: flag(call, 'lenient'),
    version: givenNumber(call, 'version'),
    id,
    guid: typeof body.guid === 'string' && GUID.test(body.guid) ? body.guid.toLowerCase() : undefined,
    force: flag(call, 'force'),
  });
}

async function lookUp(call: Call): Promise<object> {
  const { state, subject } = call;
  const versions = visibleVersions(subject, state.versions(subject), flag(call, 'deleted'));
  const proposal = proposalOf(call);
  const found = (await proposal.find(versions)) ?? (await proposal.findWithShortMaps(versions));
  if (found === undefined) throw schemaNotFound();
  return show(call, found);
}

function proposalOf(call: Call): Proposal {
  const { state, checker, subject } = call;
  const content = contentOf(call);
  if (content.schema === '') throw invalidSchema('Empty schema');
  const flags = { normalize: flag(call, 'normalize'), lenient: flag(call, 'lenient') };
  return new Proposal({ view: new StateView(state), checker, subject, content, ...flags });
}

/**
 * A subject's first schema is always compatible, so that a CI build can run the check before anything is registered.
 */
async function checkCompatibility(call: Call): Promise<object> {
  const { state, subject, params } = call;
  const name = params.version === undefined ? undefined : versionOf(call);
  const live = liveOf(state.versions(subject));
  const named = typeof name === 'number' ? [pickVersion(visibleVersions(subject, live, false), name)] : live.slice(-1);
  const proposal = proposalOf(call);
  pinReferences(state, subject, proposal.content.references, false);
  const messages = await findIncompatibilities(proposal, name === undefined ? versionsToCompare(proposal) : named);
  if (!flag(call, 'verbose')) return { is_compatible: messages.length === 0 };
  return { is_compatible: messages.length === 0, messages, ...(await findWarnings(proposal, named[0])) };
}

function findByMetadata(call: Call): Promise<object> {
  const { state, subject, query } = call;
  const values = query.getAll('value');
  const found = visibleVersions(subject, state.versions(subject), flag(call, 'deleted')).findLast((each) =>
    query.getAll('key').every((key, index) => metadataProperty(each, key) === (values[index] ?? '')),
  );
  if (found === undefined) throw schemaNotFound();
  return show(call, found);
}

function listReferrers(call: Call): number[] {
  const { state, subject, allowed } = call;
  const { version } = pickVersion(visibleVersions(subject, state.versions(subject), true), versionOf(call));
  const users = liveOf(state.referencedBy(subject, version)).filter((user) => allowed(user.subject));
  return pageOf(
    call,
    [...new Set(users.map(({ id }) => id))].sort((left, right) => left - right),
  );
}

function namedVersion(call: Call): SchemaVersion {
  const { state, subject } = call;
  const name = versionOf(call);
  const versions = state.versions(subject);
  const elsewhere = versions.length === 0 && name !== 'latest' ? referenceInOtherContext(call, name) : undefined;
  return elsewhere ?? pickVersion(visibleVersions(subject, versions, flag(call, 'deleted')), name);
}

/** Most clients request a reference exactly as it is written, without the referring schema's context. */
function referenceInOtherContext(
  { state, subject, context, allowed }: Call,
  version: number,
): SchemaVersion | undefined {
  if (context !== undefined || contextOf(subject) !== DEFAULT_CONTEXT) return undefined;
  const found = state.contexts().flatMap((each) => {
    const qualified = qualify(each, subject);
    const isReferenced = state.referencedBy(qualified, version).length > 0;
    return (isReferenced && allowed(qualified) && state.version(qualified, version)) || [];
  });
  return found.length === 1 ? found[0] : undefined;
}

async function show(call: Call, stored: SchemaVersion): Promise<object> {
  return versionEntity(call, stored, await formattedText(call, stored));
}

function deleteSubject(call: Call): Promise<unknown> {
  return sendCommand(call.store, { type: 'deleteSubject', subject: call.subject, permanent: flag(call, 'permanent') });
}

function deleteVersion(call: Call): Promise<unknown> {
  const { store, subject } = call;
  return sendCommand(store, {
    type: 'deleteVersion',
    subject,
    version: versionOf(call),
    permanent: flag(call, 'permanent'),
  });
}
