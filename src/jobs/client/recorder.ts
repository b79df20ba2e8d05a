/**
 * Reads a script's step history from the strong log, and appends to it under the worker's claim.
 */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { Action, Effect } from '../../consensus/strong/types.js';
import { lastStrongWrite } from '../../consensus/strong/worknodes.js';
import { register } from '../../crdt/register.js';
import {
  decodeStepHistoryChunk,
  encodeStepHistoryChunk,
  serialiseEventsInChunks,
  parseStepHistory,
  type StepHistoryChunk,
  type StepHistoryEvent,
  type StepHistory,
} from '../model/record.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { writeUnderClaim, type HeldJob } from './transitions.js';
import type { BatchingConsensusClient } from '../../app/group/workerClient.js';
import { entryAuthorHadExecuteRight, type LoadedJob } from './load.js';

/** The number of links (chunks of the step history) that fit into one request of 256 KiB. */
const LINKS_PER_REQUEST = 4;
const PATH = [ATTRIBUTE.record];

export interface StoredStepHistory extends StepHistory {
  /** The index of the strong log's entry that completed the latest append. */
  readonly last: number;
}

/** The write that starts an attempt's step history. The worker sends it together with its claim. */
export function stepHistoryStartWrite(node: NodeId, beginMs: number): StrongWrite {
  const part = serialiseEventsInChunks([{ beginMs }]).join('');
  return linkWrite(node, { previous: null, part, whole: true });
}

function linkWrite(node: NodeId, link: StepHistoryChunk): StrongWrite {
  const value = encodeStepHistoryChunk(link);
  return { action: 'set', node, path: PATH, type: register.number, value };
}

/** The step history of an attempt that has just begun in the strong log's entry `last`. */
export function emptyStepHistory(beginMs: number, last: number): StoredStepHistory {
  return { beginMs, ended: [], begun: new Map(), last };
}

/**
 * Reads a job's step history by following its links backwards through the strong log. Throws
 * `invalid` if the chain is broken, or a device without the `execute` right wrote a link.
 */
export async function loadStepHistory(
  group: ConsensusClient,
  { node }: Pick<LoadedJob, 'node'>,
): Promise<StoredStepHistory> {
  const { replica } = group.repository;
  const ledger = await group.ledger();
  return readStepHistory(node, lastRecordEntry(ledger, node), (index) => {
    const settled = ledger.settled(index);
    const { outcome } = settled;
    const isValid =
      outcome.outcome === 'accepted' && entryAuthorHadExecuteRight(replica, node, settled);
    return isValid ? outcome.effects : null;
  });
}

/** The entry with the newest link of a job's step history. */
export function lastRecordEntry({ state }: Ledger, node: NodeId): number | null {
  return lastStrongWrite(state.nodes, node, PATH)?.index ?? null;
}

/**
 * Follows the links backwards from the entry `newest`. `effectsAt` returns null for an entry that
 * doesn't count. Throws `invalid` if the chain is broken.
 */
export function readStepHistory(
  node: NodeId,
  newest: number | null,
  effectsAt: (index: number) => readonly Effect[] | null,
): StoredStepHistory {
  const parts: string[] = [];
  let last: number | null = null;
  for (let at = newest; at !== null;) {
    const link = linkIn(effectsAt(at) ?? [], node);
    if (link === null) throw forged();
    // Skips the links of an unfinished append, whose worker died before it wrote the last one.
    if (link.whole) last ??= at;
    if (last !== null) parts.push(link.part);
    if (link.previous !== null && link.previous >= at) throw forged();
    at = link.previous;
  }
  if (last === null) throw forged();
  return { ...parseStepHistory(parts.reverse().join('')), last };
}

function linkIn(effects: readonly Effect[], node: NodeId): StepHistoryChunk | null {
  const links = effects.flatMap((effect) =>
    effect.effect === 'set' && effect.node === node && effect.path[0] === ATTRIBUTE.record
      ? [decodeStepHistoryChunk(effect.value)]
      : [],
  );
  const [first] = links;
  if (first === undefined) return null;
  const part = links.map((link) => link.part).join('');
  return { previous: first.previous, part, whole: links.at(-1)?.whole === true };
}

function forged(): WnError {
  return new WnError('invalid', 'the record of its steps was written by somebody else');
}

/** Appends to a script's step history. `last` is the index of the entry with the latest link. */
export class StepRecorder {
  constructor(
    private readonly group: BatchingConsensusClient,
    private readonly held: HeldJob,
    private last: number,
  ) {}

  /** Resolves once the lines are durable. Throws `fenced` if the claim has ended. */
  async append(lines: readonly StepHistoryEvent[], otherWrites: readonly Action[]): Promise<void> {
    const links = await this.appendExceptLast(lines);
    if (links.length === 0) return;
    // A record only reaches the ledger. The start of a step must reach the replica, so that
    // every later sync and backup includes it, and no worker repeats the step.
    const isRecord = otherWrites.length === 0 && !lines.some((line) => 'begun' in line);
    this.last = await this.write([...links, ...otherWrites], isRecord);
  }

  /**
   * Appends the lines, but returns the writes of the final request instead of sending them. The
   * caller sends them with the job's result, which saves a request.
   */
  async appendExceptLast(lines: readonly StepHistoryEvent[]): Promise<readonly StrongWrite[]> {
    const parts = serialiseEventsInChunks(lines);
    for (let from = 0; ; from += LINKS_PER_REQUEST) {
      const some = parts.slice(from, from + LINKS_PER_REQUEST);
      const whole = from + LINKS_PER_REQUEST >= parts.length;
      const links = some.map((part) =>
        linkWrite(this.held.node, { previous: this.last, part, whole }),
      );
      if (whole) return links;
      this.last = await this.write(links, true);
    }
  }

  /** Returns the index of the entry in the strong log. */
  write(writes: readonly Action[], isRecord = false): Promise<number> {
    return writeUnderClaim(this.group, this.held, writes, { isRecord });
  }
}
