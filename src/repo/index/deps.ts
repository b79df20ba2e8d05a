/**
 * The deps of the folded commits from before format 4. A log's first commits may name thousands of other logs, and most
 * logs of a large workspace end soon after. So those early deps share one row. Later ones have a row
 * each, so that a look-up in a long log is one search.
 *
 *   early deps = (position in the log, other log, its seq)*     u32 each, in this machine's byte order
 */
import { RecentCache } from '../../core/collections.js';
import type { CommitRefByLogNumber } from './ids.js';
import { bytesOf, wordsOf } from './pasts.js';
import { decodeSeq, encodeSeq, type LogNumber, type LogRecord } from './records.js';
import { key, type Tables } from './tables.js';

/** Enough to name 8,192 logs. */
export const EARLY_COMMITS = 128;
const WORDS_PER_DEP = 3;
const PAIRS_CACHED_MIN = 4_096;

export class DepIndex {
  private readonly early = new Map<LogNumber, Uint32Array>();
  /** The newest row of some pairs of logs. The next commit's text ops ask for just these. */
  private readonly newest = new RecentCache<string, { at: number; named: number }>(
    PAIRS_CACHED_MIN,
  );

  constructor(private readonly tables: Tables) {}

  refresh(): void {
    this.early.clear();
    this.newest.clear();
  }

  /** Call this for the commits of a log in their order. */
  add(log: LogRecord, seq: number, deps: readonly CommitRefByLogNumber[]): void {
    if (deps.length === 0) return;
    if (!isEarlyCommit(log, seq)) {
      for (const dep of deps) {
        this.tables.put(key.knowledge(log.number, dep.log, seq), encodeSeq(dep.seq));
        this.newest.set(`${log.number}/${dep.log}`, { at: seq, named: dep.seq });
      }
      return;
    }
    const before = this.earlyOf(log);
    const words = new Uint32Array(before.length + WORDS_PER_DEP * deps.length);
    words.set(before);
    let end = before.length;
    for (const dep of deps) {
      words[end++] = seq - log.firstSeq;
      words[end++] = dep.log;
      words[end++] = dep.seq;
    }
    this.early.set(log.number, words);
    this.tables.put(key.earlyDeps(log.number), bytesOf(words));
  }

  /** The seq that the commits of `log` up to `seq` have named last of another log; else null. */
  lastNamed(log: LogRecord, seq: number, other: LogNumber): number | null {
    if (!isEarlyCommit(log, seq)) {
      const newest = this.newest.get(`${log.number}/${other}`);
      if (newest !== undefined && newest.at <= seq) return newest.named;
      const last = key.knowledge(log.number, other, seq);
      const found = this.tables.floor(key.knowledgeOf(log.number, other), last);
      if (found !== undefined) return decodeSeq(found[1]);
    }
    const words = this.earlyOf(log);
    for (let at = words.length - WORDS_PER_DEP; at >= 0; at -= WORDS_PER_DEP) {
      if (words[at + 1] === other && words[at]! <= seq - log.firstSeq) return words[at + 2]!;
    }
    return null;
  }

  private earlyOf({ number }: LogRecord): Uint32Array {
    return this.early.getOrInsertComputed(number, () =>
      wordsOf(this.tables.get(key.earlyDeps(number))),
    );
  }
}

function isEarlyCommit({ firstSeq }: LogRecord, seq: number): boolean {
  return seq - firstSeq < EARLY_COMMITS;
}
