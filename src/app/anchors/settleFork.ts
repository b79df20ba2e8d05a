/**
 * What a recovery does about decisions that it can't keep: those on the other branches of a fork, and
 * those that a damaged ledger has lost. Devices have seen their numbers, so the recovered group must
 * count on above them.
 */
import { firstDifferentEntry, type BranchRecords } from '../../consensus/ledger/branch.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { decideAsLoneVoter } from '../../consensus/ledger/loneVoter.js';
import { asRaiseNonce, fieldAddressKey, type NumberWrite } from '../../consensus/strong/draws.js';
import type { Effect, EntryOutcome, SignedRequest } from '../../consensus/strong/types.js';
import { fieldKey, nodeStateOf } from '../../consensus/strong/worknodes.js';
import { orNull } from '../../core/errors.js';
import type { Signer } from '../../core/model/crypto.js';
import { showId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { isWriteEffect } from '../../repo/strong/api.js';
import { newNonce, signProposal } from '../group/requests/requests.js';
import { changesControlFrom, entriesOfBranch, keptBranches } from '../workspace/ledgerForks.js';

export interface ShownNumber {
  readonly path: string;
  readonly field: string;
  readonly value: number;
}

export function showNumber({ view }: Replica, { node, path, value }: NumberWrite): ShownNumber {
  return { path: view.pathOf(node) ?? showId(node), field: path.join('.'), value };
}

export function raisedText({ path, field, value }: ShownNumber): string {
  return `${path}: raised ${field} to ${value}, so that no number goes out twice`;
}

export interface BranchChoice {
  /** Null if the ledger stays. */
  readonly replacement: BranchRecords | null;
  /** The last entry that counts. */
  readonly upTo: number;
  /** The number of accepted requests that become void. */
  readonly voided: number;
  /** The numbers that those requests have written. */
  readonly numbers: readonly NumberWrite[];
}

/**
 * Chooses the branch with the most accepted requests, so that the fewest become void. But
 * a change of the owners must stay, and the other copies would refuse a recovery without it.
 */
export async function chooseBranch(replica: Replica, ledger: Ledger): Promise<BranchChoice> {
  const { index } = ledger.head();
  const others = [];
  for (const branch of await keptBranches(replica, ledger)) {
    const from = firstDifferentEntry(ledger, branch)?.index;
    if (from === undefined) continue;
    const entries = await entriesOfBranch(replica, branch, from);
    const accepted = acceptedIn(
      entries.map(({ evaluation: { asked, outcome } }) => ({
        request: asked?.request ?? null,
        outcome,
      })),
    );
    const own = acceptedIn([...ledger.effects(from - 1)]);
    const upTo = from - 1 + entries.length;
    const hasControl = changesControlFrom(entries.at(-1)!.evaluation.state, from);
    const more = hasControl ? Number.MAX_SAFE_INTEGER : accepted.length - own.length;
    const gain = changesControlFrom(ledger.state, from) ? 0 : more;
    others.push({ branch, accepted, own, upTo, gain });
  }
  const [best] = others.filter(({ gain }) => gain > 0).sort((a, b) => b.gain - a.gain);
  const folded = replica.strong.index > index ? [...replica.strong.history.changes()] : [];
  const lost = folded.filter((change) => change.index > index);
  const kept = new Set(best?.accepted.map(({ request }) => request));
  const candidates = [...(best?.own ?? []), ...others.flatMap(({ accepted }) => accepted), ...lost];
  const voided = new Map(
    candidates.filter(({ request }) => !kept.has(request)).map((one) => [one.request, one.effects]),
  );
  return {
    replacement: best?.branch ?? null,
    upTo: best?.upTo ?? index,
    voided: voided.size,
    numbers: highestNumbers(
      [...voided.values()].flat().flatMap((effect) => {
        if (effect.effect !== 'set' || !isWriteEffect(effect)) return [];
        return typeof effect.value === 'number' ? { ...effect, value: effect.value } : [];
      }),
    ),
  };
}

interface Request {
  readonly request: string;
  readonly effects: readonly Effect[];
}

function acceptedIn(
  entries: readonly { readonly request: string | null; readonly outcome: EntryOutcome }[],
): Request[] {
  return entries.flatMap(({ request, outcome }) =>
    request !== null && outcome.outcome === 'accepted' ? { request, effects: outcome.effects } : [],
  );
}

export function highestNumbers(writes: readonly NumberWrite[]): readonly NumberWrite[] {
  const highest = new Map<string, NumberWrite>();
  for (const write of writes) {
    const key = fieldAddressKey(write);
    if (write.value > (highest.get(key)?.value ?? -Infinity)) highest.set(key, write);
  }
  return [...highest.values()];
}

/**
 * Raises each field to its number, unless it has a higher one or some other value. Call this right
 * after the recovery, under the same lock, so that no request comes in between. Returns what it wrote.
 */
export async function raiseAsLoneVoter(
  replica: Replica,
  ledger: Ledger,
  signer: Signer,
  numbers: readonly NumberWrite[],
): Promise<readonly NumberWrite[]> {
  const due = numbers.flatMap((write): { write: NumberWrite; signed: SignedRequest }[] => {
    const { node, path, type, value } = write;
    const known = nodeStateOf(ledger.state.nodes, node).fields.get(fieldKey(path))?.value;
    if (known !== undefined && !(known.kept === 'whole' && isLower(known.value, value))) return [];
    const actions = [{ action: 'set', node, path, type, value } as const];
    const proposal = { actions, expects: [], nonce: asRaiseNonce(newNonce(replica)) };
    // The file may exist only on the branch that was dropped.
    const signed = orNull(() => signProposal(replica, ledger, signer, proposal));
    return signed === null ? [] : [{ write, signed }];
  });
  const { term, configuration } = ledger.state;
  const voter = { member: configuration.voters[0]!.id, signer, term };
  const settled = await decideAsLoneVoter(
    ledger,
    { ...voter, nowMs: replica.ports.clock.wallMs() },
    due.map(({ signed }) => signed),
  );
  return due
    .filter((_, at) => settled[at]?.outcome.outcome === 'accepted')
    .map(({ write }) => write);
}

function isLower(known: unknown, value: number): boolean {
  return typeof known === 'number' && known < value;
}
