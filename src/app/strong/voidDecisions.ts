/** `wn anchors void`: reads the decisions that a recovery has made void, and commits them again. */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { decodeLedgerRecord } from '../../consensus/ledger/records.js';
import { lostEntriesPath } from '../../consensus/ledger/succession.js';
import { fieldAddressKey, isLowering, type NumberWrite } from '../../consensus/strong/draws.js';
import { decodeEntryData } from '../../consensus/strong/entry.js';
import {
  createdNodeId,
  nullIfInvalid,
  parseSignedRequest,
} from '../../consensus/strong/request.js';
import type { Request } from '../../consensus/strong/types.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { payloadsIn } from '../../core/model/frame.js';
import { showTime } from '../../core/model/hlc.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { asValue } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import { checkStrongChange } from '../../tree/commit/hookPoints.js';
import { keyOfField, StrongDraft } from '../../tree/commit/strongDraft.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath } from '../../tree/paths/names.js';
import { highestNumbers } from '../anchors/settleFork.js';
import type { ConsensusClient } from '../group/client.js';
import { isCounter } from '../group/counters.js';
import { newNonce } from '../group/requests/requests.js';
import {
  currentValue,
  recommittedDecisions,
  unreviewedBranches,
  voidBranches,
} from '../group/void/voidState.js';
import { deviceIdAndName, deviceLabel, type DeviceIdAndName } from '../results/authorship.js';
import { fieldName, fieldValueForJson } from '../results/operations.js';
import { commitVoidNotes, ownVoidBranches, ownVoidNotes } from '../workspace/voidRecord.js';
import { guardWrites, sendWrites } from './sendWrites.js';
import { applyPastChanges, type PastChange } from '../../tree/conflicts/decideDisputes.js';
import { StrongCommitter } from './strongCommit.js';
import { isContentWrite, mergeVoidContent, type VoidRequest } from './voidTexts.js';

export const VOID_ID_CHARS = 10;

const ONLY_DRAWS = 'it has only draws';
const NOTHING_TO_REPEAT = `a draw needs no repeat, because ${commandName('sync')} raises its counter`;
const COPY_BY_HAND = 'copy what you need into that file, but leave its counters as they are';

export interface VoidChange {
  readonly change: 'set' | 'create' | 'delete' | 'claim' | 'members';
  readonly path?: string;
  readonly field?: string;
  /** Absent if the decision removes the field. */
  readonly value?: unknown;
}

export interface VoidDecisionResult extends DeviceIdAndName {
  readonly id: string;
  readonly time: string;
  readonly changes: readonly VoidChange[];
  /** `open` if `--recommit` has something to send. `manual` if only the original command can repeat it. */
  readonly state: 'open' | 'recommitted' | 'draw' | 'manual';
}

export interface VoidDecision extends VoidRequest {
  readonly id: string;
  /** One decision is in several branches if this copy has lost it more than once. */
  readonly branches: readonly string[];
}

/** Oldest first. Leaves out what a purge has erased. */
export async function ownVoidDecisions(replica: Replica): Promise<readonly VoidDecision[]> {
  const found = new Map<string, VoidDecision>();
  for (const { branch, from, indexes } of ownVoidBranches(replica)) {
    const entries = payloadsIn(await replica.ports.storage.read(lostEntriesPath(from, branch)))
      .map((payload) => decodeLedgerRecord(payload))
      .filter((record) => record.record === 'entry');
    for (const index of indexes) {
      const data = entries[index - from]?.data;
      const read = data && nullIfInvalid(() => parseSignedRequest(decodeEntryData(data).signed));
      if (!read?.request) continue;
      const branches = [...(found.get(read.id)?.branches ?? []), branch];
      found.set(read.id, { id: showId(read.id), branches, request: read.request, firstLost: from });
    }
  }
  return [...found.values()];
}

export function unreviewedDecisions(
  replica: Replica,
  all: readonly VoidDecision[],
): readonly VoidDecision[] {
  const open = unreviewedBranches(replica);
  return all.filter(({ branches }) => branches.some((branch) => open.has(branch)));
}

/** Throws `not_found`. */
export function findVoidDecision(all: readonly VoidDecision[], prefix: string): VoidDecision {
  const [found, other] = all.filter(({ id }) => id.startsWith(prefix));
  if (found !== undefined && other === undefined) return found;
  const what = found === undefined ? 'no void decision here has' : 'several void decisions have';
  throw new WnError('not_found', `${what} the id ${prefix}`, {
    safe: 'nothing was changed',
    hint: say`to list them, and the devices that have others: ${wn('anchors void')}`,
  });
}

/** The paths of the worknodes that these decisions have created, which the view no longer has. */
export function createdPaths({ view }: Replica, all: readonly VoidDecision[]): Map<NodeId, string> {
  const paths = new Map<NodeId, string>();
  for (const { request } of all) {
    request.actions.forEach((action, at) => {
      if (action.action !== 'create') return;
      const folder = paths.get(action.parent) ?? lastKnownPath(view, action.parent);
      paths.set(createdNodeId(request, at, action.parent), joinPath(folder, action.name));
    });
  }
  return paths;
}

/** The writes that users see: no marks, names, tags or steps of jobs. */
function shownWrites({ actions }: Request): readonly (readonly [StrongWrite, at: number])[] {
  const hidden: readonly unknown[] = [ATTRIBUTE.name, ATTRIBUTE.record];
  return actions.flatMap((action, at): (readonly [StrongWrite, number])[] => {
    if (action.action === 'create' || action.action === 'delete') return [[action, at]];
    const isOfField = action.action === 'set' || action.action === 'release';
    return isOfField && !hidden.includes(action.path[0]) ? [[action, at]] : [];
  });
}

/** The highest number that this copy's void decisions have drawn from each field, by `fieldAddressKey`. */
function voidDraws(replica: Replica): ReadonlyMap<string, NumberWrite> {
  const numbers = ownVoidNotes(replica).filter((note) => note.note === 'number');
  return new Map(highestNumbers(numbers).map((number) => [fieldAddressKey(number), number]));
}

export function voidDecisionResults(
  replica: Replica,
  decisions: readonly VoidDecision[],
  created: ReadonlyMap<NodeId, string>,
): readonly VoidDecisionResult[] {
  const [draws, recommitted] = [voidDraws(replica), recommittedDecisions(replica)];
  return decisions.map(({ id, request }) => ({
    id,
    ...deviceIdAndName(replica, request.author),
    time: showTime(request.hlc),
    changes: changesOf(replica, request, created),
    state: recommitted.has(id) ? 'recommitted' : stateOf(request, draws),
  }));
}

function stateOf(
  request: Request,
  draws: ReadonlyMap<string, NumberWrite>,
): VoidDecisionResult['state'] {
  const writes = shownWrites(request).filter(([{ action }]) => action !== 'release');
  if (writes.length === 0 || request.transactions !== undefined) return 'manual';
  const isDrawn = ([write]: (typeof writes)[number]): boolean =>
    write.action === 'set' &&
    typeof write.value === 'number' &&
    write.value <= (draws.get(fieldAddressKey(write))?.value ?? -Infinity);
  return writes.every(isDrawn) ? 'draw' : 'open';
}

function changesOf(
  replica: Replica,
  request: Request,
  created: ReadonlyMap<NodeId, string>,
): readonly VoidChange[] {
  const pathOf = (node: NodeId): string => created.get(node) ?? lastKnownPath(replica.view, node);
  const changes = shownWrites(request).flatMap(([write, at]): VoidChange | [] => {
    if (write.action === 'release') return [];
    if (write.action === 'create')
      return { change: 'create', path: pathOf(createdNodeId(request, at, write.parent)) };
    if (write.action === 'delete') return { change: 'delete', path: pathOf(write.node) };
    const value = write.value === undefined ? undefined : fieldValueForJson(asValue(write.value));
    return { change: 'set', path: pathOf(write.node), field: fieldName(write.path), value };
  });
  for (const action of request.actions) {
    if (action.action === 'roster') changes.push({ change: 'members' });
    if (action.action === 'claim')
      changes.push({ change: 'claim', path: action.nodes.map(pathOf).join(' or ') });
  }
  return changes;
}

/**
 * Sends a void decision's writes again, over what the fields have now. A text gets only the
 * decision's change, and if that is disputed, the rest is sent before it throws `conflict`.
 * Leaves out those that would turn
 * a counter back, and gives a file's counters their highest void numbers. Returns the new entry's index. Throws `invalid`, and like `sendWrites`.
 */
export async function recommitVoidDecision(
  group: ConsensusClient,
  decision: VoidDecision,
  all: readonly VoidDecision[],
  timeoutMs: number,
): Promise<number> {
  const { replica, signer, own } = group.repository;
  const { id, request } = decision;
  const created = createdPaths(replica, all);
  const earlier = all.slice(0, all.indexOf(decision));
  const edits: PastChange[] = [];
  const draws = voidDraws(replica);
  const state = stateOf(request, draws);
  if (state === 'draw') throw cannotRecommit(id, ONLY_DRAWS, NOTHING_TO_REPEAT);
  if (state === 'manual')
    throw cannotRecommit(id, 'it has no write to send', 'run its original command again');
  await group.refresh(timeoutMs);
  const ledger = await group.ledger();
  const draft = new StrongDraft(replica, newNonce(replica));
  const remade = new Map<NodeId, NodeId>();
  // A file that an earlier void decision has created gets a new id when that one is committed again.
  const nodeNow = (node: NodeId): NodeId => {
    const path = created.get(node) ?? replica.view.pathOf(node);
    const now = remade.get(node) ?? (path === '' ? node : replica.view.entry(path ?? '/')?.node);
    if (now !== undefined) return now;
    const why = `${path ?? lastKnownPath(replica.view, node)} doesn’t exist now`;
    throw cannotRecommit(id, why, 'first bring that back, with --recommit if it is void, too');
  };
  const [written, releases] = [new Set<string>(), [] as StrongWrite[]];
  const guarded = await group.write(async () => {
    for (const [write, at] of shownWrites(request)) {
      if (write.action === 'create') {
        const node = createdNodeId(request, at, write.parent);
        if (replica.view.entry(created.get(node)!) !== null)
          throw cannotRecommit(id, `${created.get(node)} exists already`, COPY_BY_HAND);
        remade.set(node, draft.create(nodeNow(write.parent), write.name, write.type));
        continue;
      }
      const node = nodeNow(write.node);
      if (write.action === 'delete') draft.add({ op: 'delete', node });
      else if (write.action === 'release') {
        if (written.has(keyOfField(write))) releases.push({ ...write, node });
      } else if (isContentWrite(write) && !remade.has(write.node)) {
        const merged = mergeVoidContent(own, decision, earlier, write, node);
        if ('to' in merged) edits.push(merged);
        else {
          written.add(keyOfField(write));
          draft.put({ ...write, node, ...merged });
        }
      } else {
        const drawn = draws.get(fieldAddressKey(write))?.value;
        const value = isLowering(drawn, write.value) ? drawn : write.value;
        if (isPassedDraw(replica, ledger, { ...write, node, value }, drawn !== undefined)) continue;
        written.add(keyOfField(write));
        draft.put({ ...write, node, value });
      }
    }
    // The first draw may have added the field.
    for (const { node, path, type, value } of draws.values()) {
      if (remade.has(node) && !written.has(keyOfField({ node, path })))
        draft.put({ node: remade.get(node)!, path, type, value });
    }
    if (draft.size + edits.length === 0) throw cannotRecommit(id, ONLY_DRAWS, NOTHING_TO_REPEAT);
    return guardWrites(replica, draft, [...draft.writes, ...releases]);
  });
  await group.write(() => checkStrongChange(own, { nonce: draft.nonce, writes: draft.writes }));
  const under = edits.length === 0 ? [] : await applyPastChanges(own, edits);
  const stored = { purpose: 'commit', message: null } as const;
  const sent = { ...guarded, nonce: draft.nonce, about: id, stored };
  const accepted = draft.size === 0 ? null : await sendWrites(group, sent, timeoutMs);
  await group.updateFiles();
  const note = { note: 'recommitted', decision: id } as const;
  // The decision counts, so a missing mark must not fail the command.
  await group.write(() => commitVoidNotes(replica, signer, [note])).catch(rethrowIfBug);
  const committer = new StrongCommitter(group, { expect: [], token: undefined, timeoutMs });
  const rest =
    under.length === 0
      ? null
      : await committer.commit({ message: null, under, allowedSecrets: new Set(under) });
  return rest?.strong?.index ?? accepted?.settled.index ?? replica.strong.index;
}

function isPassedDraw(
  replica: Replica,
  ledger: Ledger,
  write: Extract<StrongWrite, { readonly action: 'set' }>,
  wasDrawn: boolean,
): boolean {
  const now = currentValue(replica, ledger, write);
  const isPassed = now === write.value || isLowering(now, write.value);
  return isPassed && (wasDrawn || isCounter(replica, ledger, write));
}

function cannotRecommit(id: string, why: string, next: string): WnError {
  const short = id.slice(0, VOID_ID_CHARS);
  return new WnError('invalid', `${short} can’t be committed again: ${why}`, {
    safe: 'nothing was changed',
    hint: say`${next}; to read this decision: ${wn('anchors void', [short])}`,
  });
}

/**
 * Dismisses the decisions that this copy can read, and returns their number. Their content stays
 * readable. `force` also ends the findings about other copies' decisions. Throws `conflict` or `denied`.
 */
export async function dismissVoidDecisions(
  { repository: { replica, signer } }: ConsensusClient,
  all: readonly VoidDecision[],
  force: boolean,
): Promise<number> {
  const own = unreviewedBranches(replica);
  const count = unreviewedDecisions(replica, all).length;
  const others = voidBranches(replica).filter(({ branch }) => !own.has(branch));
  if (own.size === 0 && others.length > 0 && !force) {
    const holders = [...new Set(others.map(({ by }) => deviceLabel(replica, by)))].join(', ');
    throw new WnError('conflict', `this copy can’t read the void decisions of ${holders}`, {
      safe: 'nothing was changed',
      hint: say`dismiss them there; for an anchor or a lost device: ${wn('anchors void', { dismiss: true, force: true })}`,
    });
  }
  const branches = [...own, ...(force ? others.map(({ branch }) => branch) : [])];
  const notes = branches.map((branch) => ({ note: 'dismissed', branch }) as const);
  await commitVoidNotes(replica, signer, notes);
  if (!force || voidBranches(replica).length === 0) return count;
  throw new WnError('denied', 'this device may dismiss only its own void decisions', {
    hint: 'those are dismissed; for the others, run this on a device with the right strong',
  });
}
