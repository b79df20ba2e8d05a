/**
 * The commits that were handed in: those that an accepted request to the consensus group named as
 * its basis. The group had them before it decided, so every copy can fetch them. A new request
 * names only commits beyond these, and sends nothing if there are none.
 */
import type { DeviceId, LogId, NodeId } from '../../core/model/ids.js';
import type { StrongChange } from '../../core/model/strong.js';
import type { Frontier } from '../history/frontier.js';
import { decodeSeq, encodeSeq } from '../index/records.js';
import { key, type Key, type Tables } from '../index/tables.js';

const LOGS = 'handedIn ';

export class HandedInCommits {
  constructor(private readonly tables: Tables) {}

  /** The newest commit of a log that was handed in; -1 if there is none. */
  seqOf(log: LogId): number {
    return this.tables.number(logKey(log)) ?? -1;
  }

  get frontier(): Frontier {
    const prefix = logKey('');
    const logs = [...this.tables.prefix(prefix)];
    return new Map(logs.map(([at, seq]) => [at.slice(prefix.length), decodeSeq(seq)]));
  }

  /** The logs of `commits` that go beyond what was handed in. */
  beyond(commits: Frontier): Frontier {
    return new Map([...commits].filter(([log, seq]) => seq > this.seqOf(log)));
  }

  /**
   * True if a worknode's last holder didn't say what it had done: its lease expired, somebody else
   * ended its claim, or it used an earlier version of wn. It may have synced its work anyway.
   */
  wasAbandoned(node: NodeId): boolean {
    return this.tables.has(abandonedKey(node));
  }

  /** Call this before the changes are folded. `holderOf` returns the holder before them. */
  take(changes: readonly StrongChange[], holderOf: (node: NodeId) => DeviceId | undefined): void {
    const holders = new Map<NodeId, DeviceId>();
    for (const { author, effects, basis = new Map<LogId, number>() } of changes) {
      for (const [log, seq] of this.beyond(basis)) this.tables.put(logKey(log), encodeSeq(seq));
      for (const effect of effects) {
        const { node } = effect;
        if (effect.effect === 'claimed') holders.set(node, effect.owner);
        if (effect.effect !== 'ended') continue;
        const isHandedIn = basis.size > 0 && author === (holders.get(node) ?? holderOf(node));
        if (!isHandedIn || this.wasAbandoned(node))
          this.tables.setFlag(abandonedKey(node), !isHandedIn);
      }
    }
  }

  /** Stops waiting for the commits of a log after `seq`, which no other copy has either. */
  forgetAfter(log: LogId, seq: number): void {
    if (seq < 0) this.tables.remove(logKey(log));
    else this.tables.put(logKey(log), encodeSeq(seq));
  }
}

function logKey(log: LogId): Key {
  return key.meta(LOGS) + log;
}

function abandonedKey(node: NodeId): Key {
  return key.meta('abandoned ') + node;
}
