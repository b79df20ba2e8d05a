/**
 * What the notes on void decisions mean now. Nothing records that a counter was raised: each call
 * compares the notes with the present log. So a number is open again if a second recovery drops the raise.
 */
import { RIGHT_BITS, hasRights } from '../../../caps/acts.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import { fieldAddressKey, isLowering, type FieldAddress } from '../../../consensus/strong/draws.js';
import { lastStrongWrite } from '../../../consensus/strong/worknodes.js';
import { wn } from '../../../core/hints/commandLine.js';
import type { DeviceId, NodeId } from '../../../core/model/ids.js';
import { namePlaceholderId } from '../../../core/model/strong.js';
import { say, type UserText } from '../../../core/phrase.js';
import type { Replica } from '../../../repo/replica.js';
import {
  committedVoidNotes,
  tokenLowerBoundAt,
  type CommittedVoidNotes,
  type VoidNote,
  type VoidNumberNote,
} from '../../../repo/strong/api.js';
import { countWithNoun } from '../../results/counted.js';
import { allowsStrongWrite, ownVoidNotes } from '../../workspace/voidRecord.js';
import { workspaceWideCapFilter } from '../requests/rights.js';
import { isProvenVoidNumber } from './voidProof.js';

/** A token that needs more recoveries than this to be passed can only be a lie. */
const RECOVERIES_BEHIND_MAX = 64;

/** A number that is in use, and that its counter hasn't reached again. */
export interface OpenNumber extends VoidNumberNote {
  readonly by: DeviceId;
  /**
   * Why it counts: this copy has seen it, or the note's author may write the field anyway, or a receipt
   * proves it. Null if it doesn't count, and so stops nothing.
   */
  readonly trust: 'own' | 'right' | 'receipt' | null;
}

/** Void decisions that nobody has dismissed. */
export interface VoidBranch {
  readonly branch: string;
  /** A device that has their content. This one, if it does. */
  readonly by: DeviceId;
  readonly count: number;
}

export const VOID_REPAIR = say`to read, commit again or dismiss them: ${wn('anchors void')}`;

export function voidDecisionsText(holder: UserText, count: number): UserText {
  return say`${holder} has ${countWithNoun(count, 'decision')} that a recovery has made void`;
}

/** This copy's own notes come first. */
function allNotes(replica: Replica): readonly (CommittedVoidNotes & { readonly isOwn?: true })[] {
  const own = { by: replica.device, timeMs: 0, notes: ownVoidNotes(replica), isOwn: true } as const;
  return [own, ...committedVoidNotes(replica.history)];
}

export function openNumbers(replica: Replica, ledger: Ledger): readonly OpenNumber[] {
  const nowMs = replica.ports.clock.wallMs();
  const found = new Map<string, OpenNumber>();
  const all = allNotes(replica);
  for (const { by, notes, isOwn } of all) {
    const ofAuthor = all.flatMap((each) => (each.by === by ? each.notes : []));
    const trustIn = (note: VoidNumberNote): OpenNumber['trust'] => {
      if (isOwn) return 'own';
      if (allowsStrongWrite(replica, replica.authority.capsInForce(by, nowMs), note))
        return 'right';
      return isProvenVoidNumber(replica, ledger, note) ? 'receipt' : null;
    };
    for (const noted of notes) {
      if (noted.note !== 'number') continue;
      const note = { ...noted, node: nodeInPlaceOf(replica, ofAuthor, noted.node) ?? noted.node };
      if (!isOpen(replica, ledger, note)) continue;
      const key = `${fieldAddressKey(note)} ${note.value}`;
      const known = found.get(key)?.trust ?? null;
      const trust = known === 'own' || known === 'right' ? null : trustIn(note);
      if (trust !== null || !found.has(key)) found.set(key, { ...note, by, trust });
    }
  }
  return [...found.values()].sort((a, b) => a.value - b.value);
}

/**
 * Jobs know a counter by its path. So if a file's creation is void, its numbers count for the file
 * that has its path now, whoever has created that one. Null if there is none.
 */
function nodeInPlaceOf(replica: Replica, notes: readonly VoidNote[], node: NodeId): NodeId | null {
  const { view } = replica;
  const places = new Map(notes.flatMap((one) => (one.note === 'created' ? [[one.node, one]] : [])));
  const steps = [];
  let top = node;
  for (let step; view.pathOf(top) === null && (step = places.get(top)); top = step.parent) {
    places.delete(top);
    steps.push(step);
  }
  for (const { parent, place } of steps.reverse()) {
    const folder = view.pathOf(top);
    const children = (folder === null ? null : view.children(folder)) ?? [];
    const child = children.find(({ name }) => namePlaceholderId(parent, name) === place);
    if (child === undefined) return null;
    top = child.node;
  }
  return top;
}

/** Of several numbers for one field, keeps the last. `openNumbers` has the highest there. */
export function onePerField<T extends FieldAddress>(numbers: readonly T[]): readonly T[] {
  return [...new Map(numbers.map((number) => [fieldAddressKey(number), number])).values()];
}

/** The numbers that stop their counters. */
export function stoppingNumbers(replica: Replica, ledger: Ledger): readonly OpenNumber[] {
  return onePerField(openNumbers(replica, ledger).filter(({ trust }) => trust !== null));
}

/** The field's value. A voter's ledger may be ahead of its view. */
export function currentValue({ view }: Replica, { state }: Ledger, field: FieldAddress): unknown {
  const owned = lastStrongWrite(state.nodes, field.node, field.path);
  if (owned?.released === false && owned.value.kept === 'whole') return owned.value.value;
  return view.fields(field.node).get(field.path.join('.'))?.value;
}

/** Somebody who lowers a counter after the recovery has chosen to begin again, so that closes it, too. */
function isOpen(replica: Replica, ledger: Ledger, note: VoidNumberNote): boolean {
  const value = currentValue(replica, ledger, note) ?? 0;
  if (typeof value !== 'number' || value >= note.value) return false;
  if (replica.view.pathOf(note.node) === null) return false;
  // The earlier entries matter only if the first write since has lowered the number.
  return !isClosedByWrites(replica, note, note.from) && !isClosedByWrites(replica, note, 0);
}

function isClosedByWrites({ strong }: Replica, note: VoidNumberNote, from: number): boolean {
  let before: unknown;
  for (const { index, effects } of strong.history.changesOf(note.node, Infinity, from)) {
    for (const effect of effects) {
      if (effect.effect !== 'set' || fieldAddressKey(effect) !== fieldAddressKey(note)) continue;
      const isReached = typeof effect.value === 'number' && effect.value >= note.value;
      if (index >= note.from && (isReached || isLowering(before, effect.value))) return true;
      before = effect.value;
    }
  }
  return false;
}

/**
 * The highest void fencing token, if the next claim could get a lower one. Else null. That takes a
 * void log with more recoveries than this one, since each recovery raises the tokens. No receipt shows a
 * token, so this believes only a device that could take every claim anyway.
 */
export function unpassedVoidToken(replica: Replica): number | null {
  const { authority, ports, strong } = replica;
  const [nowMs, recoveries] = [ports.clock.wallMs(), strong.successions.length];
  const next = Math.max(strong.lastToken, tokenLowerBoundAt(nowMs, recoveries));
  const limit = tokenLowerBoundAt(nowMs, recoveries + RECOVERIES_BEHIND_MAX);
  const mayClaim = workspaceWideCapFilter(replica, RIGHT_BITS.write | RIGHT_BITS.strong);
  let highest = next;
  for (const { by, notes, isOwn } of allNotes(replica)) {
    for (const note of notes) {
      if (note.note !== 'decisions' || note.lastToken <= highest || note.lastToken > limit)
        continue;
      if (isOwn || authority.capsInForce(by, nowMs).some(({ cap }) => mayClaim(cap)))
        highest = note.lastToken;
    }
  }
  return highest > next ? highest : null;
}

/** The ids of the void decisions that this device, or one with the right `strong`, has committed again. */
export function recommittedDecisions(replica: Replica): ReadonlySet<string> {
  const trusted = allNotes(replica).filter(
    (each) => each.by === replica.device || hasStrongRight(replica, each),
  );
  return new Set(
    trusted.flatMap(({ notes }) =>
      notes.flatMap((note) => (note.note === 'recommitted' ? note.decision : [])),
    ),
  );
}

function hasStrongRight({ authority }: Replica, { by, timeMs }: CommittedVoidNotes): boolean {
  return authority.capsInForce(by, timeMs).some(({ cap }) => hasRights(cap.act, RIGHT_BITS.strong));
}

/** The branches that this copy has, unless a device that could read them has dismissed them. */
export function unreviewedBranches(replica: Replica): ReadonlySet<string> {
  const all = allNotes(replica);
  const branchesIn = (notes: readonly VoidNote[], kind: 'decisions' | 'dismissed'): string[] =>
    notes.flatMap((note) => (note.note === kind ? note.branch : []));
  const held = new Set(
    all.flatMap(({ by, notes }) => branchesIn(notes, 'decisions').map((branch) => branch + by)),
  );
  const open = new Set(branchesIn(ownVoidNotes(replica), 'decisions'));
  for (const each of all) {
    if (each.by !== replica.device && !hasStrongRight(replica, each)) continue;
    for (const branch of branchesIn(each.notes, 'dismissed'))
      if (held.has(branch + each.by)) open.delete(branch);
  }
  return open;
}

/** A device with the right `strong` dismisses for everybody, and any other only its own note. */
export function voidBranches(replica: Replica): readonly VoidBranch[] {
  const all = allNotes(replica);
  const dismissed = new Set(
    all.flatMap((each) => {
      const whose = hasStrongRight(replica, each) ? '' : each.by;
      return each.notes.flatMap((note) => (note.note === 'dismissed' ? note.branch + whose : []));
    }),
  );
  const found = new Map<string, VoidBranch>();
  for (const { by, notes } of all) {
    for (const note of notes) {
      if (note.note !== 'decisions' || note.count === 0 || found.has(note.branch)) continue;
      const { branch, count } = note;
      if (!dismissed.has(branch) && !dismissed.has(branch + by))
        found.set(branch, { branch, by, count });
    }
  }
  return [...found.values()];
}
