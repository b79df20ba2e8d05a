/** Plans the orders of a purge, and has the consensus group decide them. */
import { hasRights, RIGHT_BITS } from '../../caps/acts.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { STRONG_ACTIONS_MAX, STRONG_REQUEST_BYTES_MAX } from '../../consensus/limits.js';
import { erasedEntries } from '../../consensus/purge/eraseLedger.js';
import { LINKS_CODEC, type Action } from '../../consensus/strong/actions.js';
import { mergeBases } from '../../consensus/strong/basis.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import { lastStrongWrite } from '../../consensus/strong/worknodes.js';
import { toHex } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import {
  encodePurgeOrder,
  groupKey,
  PURGE_ORDER_PATH,
  PURGE_PLACEHOLDER_NAME,
  PURGED_NAME,
  purgePlaceholderId,
  purgeScopeOf,
  saltWithRule,
  type PurgeOrder,
  type PurgeScope,
  type PurgeTargets,
  type StandInListing,
} from '../../core/model/purge.js';
import {
  MARKS_PLACEHOLDER_NAME,
  marksPlaceholderId,
  namePlaceholderId,
} from '../../core/model/strong.js';
import { register } from '../../crdt/register.js';
import { hasUnerasedCommits, listingsOfCommit, readableCommits } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ConsensusClient } from '../group/client.js';
import { newNonce, type Placeholder } from '../group/requests/requests.js';
import { genesisControlGroup } from '../group/requests/rights.js';
import { sendStrongRequest, type StrongRequestOptions } from '../group/send.js';
import { listingOfEntry } from '../workspace/purgeLedger.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { signedLinksOf } from '../../caps/attenuate.js';
import { encodeSignedCap } from '../../caps/cap.js';
import { linksFor } from '../../consensus/strong/deviceProof.js';
import { pathsInFileMessage } from '../../tree/paths/fileMessages.js';

/**
 * Orders are as large as a request allows, because an anchor builds its index again after each. The
 * rest of a request is for capabilities and the commits that it rests on.
 */
const ORDER_BYTES = STRONG_REQUEST_BYTES_MAX - 56 * 1024;
const RESETS_PER_ORDER = STRONG_ACTIONS_MAX - 1;
/** Upper bounds for the encoded parts. An action has a step for each folder above its worknode. */
const BYTES = { node: 17, message: 34, listing: 69, action: 64, step: 58 };
/** The most worknodes without a state in the ledger that a purge deletes there. */
const PRECAUTIONS_MAX = 50;
/** An anchor answers no request while it carries out the order before. */
const LATER_ORDER_TIMEOUT_MS = 60_000;

/** What a user wants to erase. */
export interface PurgeSelection extends Pick<PurgeTargets, 'nodes' | 'messages' | 'keeps'> {
  /** The names that the worknodes have had. */
  readonly names: readonly Placeholder[];
  /** True if the files that a `.wnignore` names stay on the disks. */
  readonly keepsIgnored?: boolean;
}

const NOTHING_NEW: PurgeSelection = { nodes: [], messages: [], keeps: false, names: [] };

/** One request. */
export interface PlannedOrder {
  readonly order: PurgeOrder;
  readonly actions: readonly Action[];
  readonly placeholders: readonly Placeholder[];
}

/** A write that leaves the same state in ledgers with and without the purged values. */
interface Reset {
  readonly action: Extract<Action, { readonly action: 'set' | 'delete' }>;
  readonly placeholder?: Placeholder;
}

/**
 * The orders for `selection`, and for all that earlier orders have missed. Empty if nothing is left.
 * Reads the whole history.
 */
export function planOrders(
  replica: Replica,
  ledger: Ledger,
  selection: PurgeSelection = NOTHING_NEW,
): readonly PlannedOrder[] {
  const { purges, history } = replica;
  const messages = [...new Set([...selection.messages, ...lateFileMessages(replica)])];
  const seen = seenOn(replica, selection.nodes);
  const first = { ...selection, messages: [...messages], salt: '', names: [], seen };
  const scopeWith = (names: readonly NodeId[]): PurgeScope =>
    purgeScopeOf([...purges.all, { index: Infinity, targets: { ...first, names } }]);
  const resets = resetsFor(replica, ledger, scopeWith([]), selection);
  const scope = scopeWith(namesIn(resets));
  const isNew = ({ original, standIn }: StandInListing): boolean =>
    !purges.listsHash(original, standIn);
  const groups: StandInListing[] = [];
  for (const commit of readableCommits(history))
    groups.push(...listingsOfCommit(replica, commit, scope).filter(isNew));
  const entries = [...erasedEntries(ledger, scope)].map(listingOfEntry).filter(isNew);
  const control = replica.authority.genesis()?.recovery ? genesisControlGroup(replica) : null;
  const links = linksOfPurger(replica);
  const orders: PlannedOrder[] = [];
  const isLeft = (): boolean =>
    [resets, messages, groups, entries].some(({ length }) => length > 0);
  while (isLeft() || (selection.nodes.length > 0 && orders.length === 0)) {
    const named = orders.length === 0 ? first : { ...NOTHING_NEW, seen: [] };
    let bytes = ORDER_BYTES - (links?.byteLength ?? 0) - named.nodes.length * BYTES.node;
    const own: Reset[] = [];
    while (resets.length > 0 && own.length < RESETS_PER_ORDER) {
      const size = bytesOfReset(replica, resets[0]!);
      if (size > bytes) break;
      bytes -= size;
      own.push(resets.shift()!);
    }
    const ownMessages = messages.splice(0, Math.floor(bytes / BYTES.message));
    bytes -= ownMessages.length * BYTES.message;
    // The stand-ins of groups depend on all messages, so they come after those.
    const room = messages.length > 0 ? 0 : Math.floor(bytes / BYTES.listing);
    const standIns = groups.splice(0, room);
    // The stand-ins of entries depend on all names, so they come after those.
    if (resets.length === 0) standIns.push(...entries.splice(0, room - standIns.length));
    const salt = saltWithRule(toHex(newNonce(replica)), selection.keepsIgnored ? 'keep' : 'erase');
    const targets = { ...named, salt, messages: ownMessages, names: namesIn(own) };
    orders.push({
      order: { targets, standIns, control, ...(links && { links }) },
      actions: own.map(({ action }) => action),
      placeholders: own.flatMap(({ placeholder }) => placeholder ?? []),
    });
  }
  return orders;
}

export function messageKeysOf({ fold }: Replica, commit: Commit): readonly string[] {
  const groups = fold.groups.of(commit);
  return commit.header.groups
    .filter((ref, index) => ref.form === 'plain' && groups[index]?.msg != null)
    .map((ref) => groupKey(commit.header.dev, ref));
}

/**
 * The messages in which `wn` has named a file, on a device that hadn't heard of the file's purge. The
 * names are erased here, so this goes by the commit: it changes a purged file, and no order lists it.
 */
function lateFileMessages(replica: Replica): readonly string[] {
  const { purges, history, fold, view } = replica;
  if (!hasUnerasedCommits(replica)) return [];
  const keys: string[] = [];
  for (const commit of readableCommits(history)) {
    const paths = fold.groups.messagesOf(commit).flatMap(pathsInFileMessage);
    if (paths.every((path) => view.entry(path) !== null)) continue;
    const isLate = listingsOfCommit(replica, commit, purges.scope).some(
      ({ original }) => !purges.replaces(original),
    );
    if (isLate) keys.push(...messageKeysOf(replica, commit));
  }
  return keys.filter((key) => !purges.scope.messages.has(key));
}

/** Copies check an order before they have the roster. Null unless this device rests on a member's right. */
function linksOfPurger({ author, authority }: Replica): Uint8Array | null {
  const own = author.held.find(({ cap }) => hasRights(cap.act, RIGHT_BITS.purge));
  const caps = signedLinksOf(authority.chainOf(own?.id ?? '') ?? []).map(encodeSignedCap);
  const { links } = linksFor(authority.roster, caps);
  return links === undefined ? null : encodeCanonical(LINKS_CODEC.encode(links));
}

function bytesOfReset({ authority }: Replica, { action, placeholder }: Reset): number {
  const steps = authority.creationChainOf(placeholder?.parent ?? action.node)?.length ?? 0;
  return BYTES.action + steps * BYTES.step;
}

function namesIn(resets: readonly Reset[]): readonly NodeId[] {
  return resets.flatMap(({ action }) => (action.action === 'set' ? [action.node] : []));
}

function seenOn({ view }: Replica, nodes: readonly NodeId[]): PurgeTargets['seen'] {
  const seen = mergeBases(nodes.map((node) => view.record(node).touches));
  return [...seen].map(([log, seq]) => ({ log, seq }));
}

/**
 * Deletes the purged worknodes and marks that the ledger has a state for, and unsets their names. If
 * there is room, also deletes the other new ones, so that the group refuses late claims and writes.
 */
function resetsFor(
  replica: Replica,
  ledger: Ledger,
  scope: PurgeScope,
  selection: PurgeSelection,
): Reset[] {
  const { nodes } = ledger.state;
  const isAlive = (node: NodeId): boolean => nodes.get(node)?.deleted === null;
  const resets: Reset[] = [];
  const names = new Map(
    selection.names.map((each) => [namePlaceholderId(each.parent, each.name), each]),
  );
  for (const node of scope.nodes) {
    if (isAlive(node)) resets.push({ action: { action: 'delete', node } });
    const placeholder = { parent: node, name: MARKS_PLACEHOLDER_NAME };
    const marks = marksPlaceholderId(node);
    if (isAlive(marks)) resets.push({ action: { action: 'delete', node: marks }, placeholder });
    const created = nodes.get(node)?.created ?? null;
    for (const effect of created === null ? [] : effectsOf(ledger.settled(created).outcome)) {
      if (effect.effect !== 'created' || effect.node !== node || effect.name === PURGED_NAME)
        continue;
      const id = namePlaceholderId(effect.parent, effect.name);
      if (!scope.names.has(id)) names.set(id, effect);
    }
  }
  for (const [node, placeholder] of names) {
    const unset = { action: 'set', node, path: [ATTRIBUTE.name], type: register.number } as const;
    if (isAlive(node)) resets.push({ action: { ...unset, value: undefined }, placeholder });
  }
  const others = selection.nodes.filter(
    (node) => !nodes.has(node) && replica.authority.creationChainOf(node) !== null,
  );
  for (const node of others.slice(0, Math.max(0, PRECAUTIONS_MAX - resets.length)))
    resets.push({ action: { action: 'delete', node } });
  return resets;
}

/**
 * Sends the orders one after the other. Each expects the one before, because its stand-ins build on
 * all earlier orders. `basedOn` is the result of `lastOrderIndex` at the time of the plan. Throws like
 * `sendStrongRequest`, but only for the first order: that one hides the files for good, and the second
 * round (`latePurges.ts`) makes up for the others.
 */
export async function sendOrders(
  group: ConsensusClient,
  orders: readonly PlannedOrder[],
  basedOn: number | null,
  timeoutMs: number,
  goesAhead = false,
): Promise<void> {
  const { replica } = group.repository;
  const field = { node: purgePlaceholderId(replica.root), path: PURGE_ORDER_PATH };
  const placeholder = { parent: replica.root, name: PURGE_PLACEHOLDER_NAME };
  let index = basedOn;
  replica.purges.isOrdering = true;
  try {
    for (const { order, actions, placeholders } of orders) {
      const isFirst = index === basedOn;
      const waitMs = isFirst ? timeoutMs : Math.max(timeoutMs, LATER_ORDER_TIMEOUT_MS);
      const value = encodePurgeOrder(order);
      const request: StrongRequestOptions = {
        actions: [...actions, { action: 'set', ...field, type: register.number, value }],
        expects: [
          index === null ? { expect: 'unowned', ...field } : { expect: 'index', ...field, index },
        ],
        placeholders: [...placeholders, placeholder],
        about: 'the purge',
        goesAhead,
        // Anchors restart their voters while they erase.
        resendMs: waitMs,
      };
      const sent = await sendStrongRequest(group, request, waitMs).catch(rethrowIfBug);
      if (sent instanceof WnError) {
        if (isFirst) throw sent;
        return;
      }
      ({ index } = sent.settled);
    }
  } finally {
    replica.purges.isOrdering = false;
  }
}

export function lastOrderIndex({ root }: Replica, { state }: Ledger): number | null {
  return lastStrongWrite(state.nodes, purgePlaceholderId(root), PURGE_ORDER_PATH)?.index ?? null;
}
