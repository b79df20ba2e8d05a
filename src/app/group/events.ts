/**
 * Defines the file events that `wn watch` shows, and reads those that the strong log holds. Also
 * tells how a claim ended.
 */
import { requestOfEntry } from '../../consensus/purge/eraseLedger.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import type { Effect } from '../../consensus/strong/types.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { isPlaceholderWrite } from '../../core/model/strong.js';
import type { Replica } from '../../repo/replica.js';
import { openLedger } from '../workspace/ledger.js';
import { type Hlc } from '../../core/model/hlc.js';
import { type DeviceId, type NodeId } from '../../core/model/ids.js';

/** `found`: the file matches the watched query now, and no other event explains it. */
export type FileEventKind =
  | 'added'
  | 'modified'
  | 'deleted'
  | 'moved'
  | 'found'
  | 'claimed'
  | 'renewed'
  | 'released'
  | 'lease ended';

/** An event from an ordinary commit or from the strong log. */
export interface FileEvent {
  readonly node: NodeId;
  readonly change: FileEventKind;
  readonly by: DeviceId;
  readonly hlc: Hlc;
}

/**
 * The events from accepted entries of the strong log, in order. Begins after the entry with index
 * `after`, and ends with the entry `last`.
 */
export async function fileEventsFromStrongLog(
  replica: Replica,
  after: number,
  last: number,
): Promise<readonly FileEvent[]> {
  const ledger = await openLedger(replica);
  const events: FileEvent[] = [];
  for (const { index, author, hlc, outcome } of ledger.effects(after)) {
    if (index > last) break;
    if (author === null || hlc === null) continue;
    for (const effect of effectsOf(outcome)) {
      const change = changeOf(ledger, index, effect);
      if (change === null || !('node' in effect)) continue;
      events.push({ node: effect.node, change, by: author, hlc });
    }
  }
  return events;
}

/**
 * True if this device itself ended the claim that began at the entry with index `made`, by a
 * release or by deleting the task. False if the lease expired or another device ended the claim.
 */
export async function wasClaimEndedByThisDevice(replica: Replica, made: number): Promise<boolean> {
  const ledger = await openLedger(replica);
  const end = findClaimEndEntry(ledger, made);
  return end?.author === replica.device && !hasExpired(ledger, end.index);
}

/**
 * Finds the entry that ended a claim. `made` is the index of the entry that began the claim. Null
 * if the claim is in force.
 */
export function findClaimEndEntry(ledger: Ledger, made: number): ClaimEnd | null {
  for (const { index, author, outcome } of ledger.effects(made)) {
    for (const effect of effectsOf(outcome)) {
      if (effect.effect === 'ended' && effect.token === made)
        return { index, author, node: effect.node };
    }
  }
  return null;
}

interface ClaimEnd {
  readonly index: number;
  readonly author: DeviceId | null;
  readonly node: NodeId;
}

function changeOf(ledger: Ledger, index: number, effect: Effect): FileEventKind | null {
  switch (effect.effect) {
    case 'created':
      return 'added';
    case 'set':
      return isPlaceholderWrite(effect) ? null : 'modified';
    case 'deleted':
      return 'deleted';
    case 'claimed':
      return effect.renewal === 0 ? 'claimed' : 'renewed';
    case 'ended':
      return hasExpired(ledger, index) ? 'lease ended' : 'released';
    case 'released':
    case 'configured':
    case 'roster':
      return null;
  }
}

export function hasExpired(ledger: Ledger, index: number): boolean {
  const [entry] = ledger.entries(index, index + 1, Infinity);
  const actions = (entry && requestOfEntry(entry)?.actions) ?? [];
  return actions.some(({ action }) => action === 'expire');
}
