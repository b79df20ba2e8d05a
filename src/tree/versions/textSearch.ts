/** Finds the commits that changed how often a text occurs in a file, like `git log -S`. */
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { TextRun } from '../../core/model/op.js';
import { countCodePoints } from '../../crdt/diff/codepoints.js';
import { TextBuffer } from '../../crdt/text/buffer.js';
import { measureTextRuns } from '../../crdt/text/op.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Moment } from '../../repo/past/api.js';
import type { StrongCommit } from '../../repo/strong/api.js';
import { lastKnownPath } from '../paths/lastPath.js';
import type { DocumentVersions } from './documentVersions.js';
import { textIn, type Versions } from './versions.js';

export interface TextMatch {
  readonly node: NodeId;
  readonly path: string;
  readonly change: 'added' | 'removed';
}

/** The text ops of a log that are replayed together. Few enough that their commits stay cached. */
const REPLAYED_OPS_MAX = 100;

/** Text ops of one log from the position `from` on, and whether each may have changed the count. */
interface ReplayedOps {
  readonly from: number;
  readonly mayMatch: readonly boolean[];
}

export class TextSearch {
  /** The paths of the versions so far that aren't stored as text. */
  readonly skipped = new Set<string>();
  /** The same for the versions whose content this copy hasn't downloaded. */
  readonly missing = new Set<string>();
  private readonly wanted: string;
  private readonly replayed = new WeakMap<DocumentVersions, Map<LogId, ReplayedOps>>();

  /** `text` must not be empty. `only` limits the search to some worknodes. */
  constructor(
    private readonly versions: Versions,
    text: string,
    private readonly ignoresCase: boolean,
    private readonly only: ReadonlySet<NodeId> | null,
  ) {
    this.wanted = this.normalised(text);
  }

  /** Fastest if it is called for the newest commit first. */
  matchesIn(commit: CommitRef | StrongCommit): readonly TextMatch[] {
    const { versions } = this;
    const isStrong = 'writes' in commit;
    const nodes = isStrong
      ? new Set(commit.writes.map(({ node }) => node))
      : versions.nodesIn(commit);
    return [...nodes].flatMap((node) => {
      if (this.only?.has(node) === false || !(isStrong || this.mayMatch(node, commit))) return [];
      const after = versions.after(commit);
      const growth = this.countAt(node, after) - this.countAt(node, versions.before(commit));
      if (growth === 0) return [];
      const path = lastKnownPath(versions.stateAt(after).view, node);
      return [{ node, path, change: growth > 0 ? 'added' : 'removed' }];
    });
  }

  private countAt(node: NodeId, moment: Moment): number {
    const state = this.versions.stateAt(moment);
    const entry = state.view.entryOf(node);
    const text = entry && textIn(state, node);
    if (entry?.type === 'file' && text === null) {
      const blob = state.view.blobOf(node);
      const isMissing = blob != null && blob.size <= TEXT_BYTES_MAX && !state.view.holdsBlob(blob);
      (isMissing ? this.missing : this.skipped).add(entry.path);
    }
    return this.countIn(text ?? '');
  }

  /** Spares most autosaves the comparison of whole texts. */
  private mayMatch(node: NodeId, { log, seq }: CommitRef): boolean {
    const file = this.versions.of(node);
    const { document, present } = file;
    if (file.otherOpsIn({ log, seq }).length > 0) return true;
    // After a void op, positions count text that doesn't show.
    if (present.document?.whiteout !== false) return true;
    const byLog = this.replayed.getOrInsertComputed(document, () => new Map<LogId, ReplayedOps>());
    const first = document.countUpTo(log, seq - 1);
    for (let position = document.countUpTo(log, seq) - 1; position >= first; position--) {
      let ops = byLog.get(log);
      if (ops?.mayMatch[position - ops.from] === undefined)
        byLog.set(log, (ops = this.replayUpTo(document, log, position)));
      if (ops.mayMatch[position - ops.from] === true) return true;
    }
    return false;
  }

  /** Replays the ops up to `last` that were each typed on the one before. */
  private replayUpTo(document: DocumentVersions, log: LogId, last: number): ReplayedOps {
    const edits: (readonly TextRun[])[] = [];
    while (edits.length < REPLAYED_OPS_MAX) {
      const op = document.opAt(log, last - edits.length);
      if (op === null || op.base !== null || op.tombstones) break;
      edits.push(op.runs);
    }
    if (edits.length === 0) return { from: last, mayMatch: [true] };
    const from = last + 1 - edits.length;
    const text = new TextBuffer(document.textAfter(log, from - 1));
    const mayMatch = edits.reverse().map((runs) => {
      const fits = (measureTextRuns(runs)?.needs ?? Infinity) <= text.length;
      return fits && runs.reduce((sum, run) => sum + this.applyAndCount(text, run), 0) !== 0;
    });
    return { from, mayMatch };
  }

  /** Returns how the count has changed, for which the text around the run suffices. */
  private applyAndCount(text: TextBuffer, run: TextRun): number {
    const [position, what] = run;
    // A composed letter may be spelled with several code points.
    const margin = 4 * this.wanted.length;
    const countAround = (length: number): number => {
      const end = Math.min(text.length, position + length + margin);
      return this.countIn(text.slice(Math.max(0, position - margin), end));
    };
    const before = countAround(typeof what === 'number' ? what : 0);
    text.apply(run);
    return countAround(typeof what === 'number' ? 0 : countCodePoints(what)) - before;
  }

  /** Occurrences may overlap. Otherwise the count would depend on where a part of a text begins. */
  private countIn(text: string): number {
    const within = this.normalised(text);
    let count = 0;
    for (let at = -1; (at = within.indexOf(this.wanted, at + 1)) !== -1;) count++;
    return count;
  }

  private normalised(text: string): string {
    return (this.ignoresCase ? text.toLowerCase() : text).replaceAll('\r\n', '\n').normalize();
  }
}
