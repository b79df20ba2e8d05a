/**
 * Finds the commit that last changed each line of a file. It follows the lines backwards through the
 * versions that their authors saw. At a merge, each line goes on to the side that has it.
 */
import { lowerBound, RecentCache } from '../../core/collections.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { diffByLine, withFinalNewline } from '../../crdt/diff/lines.js';
import type { DiffEdit } from '../../crdt/diff/myers.js';
import { includes, type CommitRef } from '../../repo/history/api.js';
import type { Moment } from '../../repo/past/api.js';
import { isKeepingCommit } from '../commit/keepEdited.js';
import { hasHadWholeText } from '../text/rewrites.js';
import { autosaveRunOf, isInRun, type CommitRange } from '../history/autosaveRuns.js';
import { keyOfCommit, textIn, type AnyCommit, type Versions } from './versions.js';

export interface BlamedLine {
  readonly text: string;
  readonly commit: AnyCommit;
}

/** A line without a commit yet: its number in the blamed text, and in the version at hand. */
interface OpenLine {
  readonly line: number;
  readonly at: number;
}

/** A commit whose version has these lines. */
interface Suspect {
  readonly commit: AnyCommit;
  readonly time: Hlc;
  /** The lines are older than later entries. A made-up entry mark must not lead back to those. */
  readonly lastEntry: number;
  readonly lines: readonly OpenLine[];
}

const TEXTS_CACHED_MIN = 8;
/** While two people type at once, a long run has a stretch for each save, and is listed for each. */
const SAVES_AT_ONCE_MAX = 128;

export function blameLines(versions: Versions, node: NodeId, at: Moment): readonly BlamedLine[] {
  return new LineTracer(versions, node).trace(at);
}

class LineTracer {
  private readonly credits: AnyCommit[] = [];
  private readonly suspects = new Map<string, Suspect>();
  private readonly texts = new RecentCache<string, string>(TEXTS_CACHED_MIN);
  /** The run that was last looked up in each log. */
  private readonly runs = new Map<LogId, CommitRange | null>();

  constructor(
    private readonly versions: Versions,
    private readonly node: NodeId,
  ) {}

  trace(moment: Moment): readonly BlamedLine[] {
    const text = this.textAt(moment);
    const lines = text.split('\n').slice(0, -1);
    const open = lines.map((_, line) => ({ line, at: line }));
    this.passOn(moment, text, open);
    while (this.suspects.size > 0) {
      const newest = [...this.suspects.values()].reduce((a, b) => (b.time > a.time ? b : a));
      this.suspects.delete(keyOfCommit(newest.commit));
      const commits = 'index' in newest.commit ? [newest.commit] : this.savesUpTo(newest.commit);
      const past = this.versions.before(commits[0]!);
      const before = { ...past, strongIndex: Math.min(past.strongIndex, newest.lastEntry) };
      const left = newest.lines.filter(({ line }) => this.credits[line] === undefined);
      // A commit that merges whole versions has no lines of its own.
      const isMerge =
        !('index' in newest.commit) &&
        commits.length === 1 &&
        hasHadWholeText(this.versions.replica, this.node) &&
        isKeepingCommit(this.versions.replica, newest.commit) &&
        this.headsAt(before).length > 1;
      const older = isMerge ? this.textAfter(newest.commit) : this.textAt(before);
      this.passOn(before, older, isMerge ? left : this.creditChanges(commits, older, left));
    }
    return lines.map((line, at) => ({ text: line, commit: this.credits[at]! }));
  }

  /**
   * Credits the lines that adjacent commits changed, and returns the others as lines of `before`. It
   * bisects a run of autosaves, because most saves have the last word on no line.
   */
  private creditChanges(
    commits: readonly AnyCommit[],
    before: string,
    lines: readonly OpenLine[],
  ): readonly OpenLine[] {
    if (lines.length === 0) return [];
    const last = commits.at(-1)!;
    const { kept, changed } = followLines(before, this.textAfter(last), lines);
    if (commits.length === 1) for (const { line } of changed) this.credits[line] = last;
    if (commits.length === 1 || changed.length === 0) return kept;
    const half = commits.length >> 1;
    const middle = this.textAfter(commits[half - 1]!);
    const older = this.creditChanges(commits.slice(half), middle, changed);
    return [...kept, ...this.creditChanges(commits.slice(0, half), before, older)];
  }

  /** Hands lines of the text at a moment to the commits that this text was merged from. */
  private passOn(moment: Moment, text: string, lines: readonly OpenLine[]): void {
    const heads = this.headsAt(moment);
    const lastEntry = moment.strongIndex ?? Infinity;
    let left = lines;
    for (const head of heads) {
      if (left.length === 0) return;
      const { kept, changed } = followLines(this.textAfter(head), text, left);
      this.suspect(head, lastEntry, kept);
      left = changed;
    }
    if (left.length === 0) return;
    // Several sides have changed these lines. All sides get them, and the newest change counts.
    const passed = new Set<number>();
    for (const head of heads) {
      const similar = similarLines(this.textAfter(head), text, left);
      for (const { line } of similar) passed.add(line);
      this.suspect(head, lastEntry, similar);
    }
    for (const { line } of left) if (!passed.has(line)) this.credits[line] = heads.at(-1)!;
  }

  private suspect(commit: AnyCommit, upTo: number, more: readonly OpenLine[]): void {
    if (more.length === 0) return;
    const known = this.suspects.get(keyOfCommit(commit));
    const lines =
      known === undefined
        ? more
        : [...new Map([...known.lines, ...more].map((open) => [open.line, open])).values()];
    const [time, lastEntry] = [this.versions.timeOf(commit), Math.max(upTo, known?.lastEntry ?? 0)];
    this.suspects.set(keyOfCommit(commit), { commit, time, lastEntry, lines });
  }

  /** The commits on the file that no other one has seen, oldest first. */
  private headsAt(moment: Moment): readonly AnyCommit[] {
    const file = this.versions.of(this.node);
    const newest = [
      ...file.newestCommits(moment.frontier),
      ...file.strongWritesAt(moment).slice(-1),
    ]
      .map((commit) => ({ commit, time: this.versions.timeOf(commit) }))
      .sort((a, b) => Number(b.time - a.time));
    // A commit's past has an entry for each log, so this asks only for the pasts of the few heads.
    const heads: { readonly commit: AnyCommit; readonly past: Moment }[] = [];
    for (const { commit } of newest) {
      const isSeen = heads.some(({ past }) =>
        'index' in commit
          ? file.strongWritesAt(past).includes(commit)
          : includes(past.frontier, commit),
      );
      if (!isSeen) heads.unshift({ commit, past: this.versions.after(commit) });
    }
    return heads.map(({ commit }) => commit);
  }

  /** A commit with the adjacent autosaves on the file before it, oldest first. */
  private savesUpTo(last: CommitRef): readonly CommitRef[] {
    const { versions, node } = this;
    const known = this.runs.get(last.log);
    const run = known && isInRun(known, last) ? known : autosaveRunOf(versions.replica, last);
    this.runs.set(last.log, run);
    const saves = [last];
    while (run !== null && saves.length < SAVES_AT_ONCE_MAX) {
      const before = new Map([[last.log, saves.at(-1)!.seq - 1]]);
      const [earlier] = versions.of(node).newestCommits(before);
      if (earlier === undefined || !isInRun(run, earlier)) break;
      saves.push(earlier);
    }
    return versions.lastStretch(node, saves.reverse());
  }

  private textAfter(commit: AnyCommit): string {
    return this.texts.getOrInsertComputed(keyOfCommit(commit), () =>
      this.textAt(this.versions.after(commit)),
    );
  }

  /** With uniform line ends, so that a change of those takes no credit. */
  private textAt(moment: Moment): string {
    const text = textIn(this.versions.stateAt(moment), this.node) ?? '';
    return withFinalNewline(text).replaceAll('\r\n', '\n');
  }
}

/** Splits lines of `newer` into those that `older` has too, with their numbers there, and the rest. */
function followLines(
  older: string,
  newer: string,
  lines: readonly OpenLine[],
): { readonly kept: readonly OpenLine[]; readonly changed: readonly OpenLine[] } {
  if (older === newer) return { kept: lines, changed: [] };
  const { edits } = diffByLine(older, newer);
  const [kept, changed]: [OpenLine[], OpenLine[]] = [[], []];
  for (const open of lines) {
    const edit = lastEditUpTo(edits, open.at);
    if (edit === undefined) kept.push(open);
    else if (open.at < edit.bEnd) changed.push(open);
    else kept.push({ line: open.line, at: open.at - edit.bEnd + edit.aEnd });
  }
  return { kept, changed };
}

/** The lines on either side of the expected place that `similarLines` compares. */
const NEIGHBOURS_MAX = 20;

/** Not only spaces end a word, because a row of a table or a line of JSON may have none. */
const WORD = /[\p{L}\p{N}]+/gu;

/**
 * For changed lines of `newer`, the replaced lines of `older` that share the most words with them. Of
 * equally similar lines, it takes the nearest to the expected place.
 */
function similarLines(older: string, newer: string, lines: readonly OpenLine[]): OpenLine[] {
  const { edits, aStarts, bStarts } = diffByLine(older, newer);
  const wordsOf = (text: string, starts: Int32Array, at: number): readonly string[] =>
    text.slice(starts[at], starts[at + 1]).match(WORD) ?? [];
  return lines.flatMap(({ line, at }) => {
    const { aStart, aEnd, bStart } = lastEditUpTo(edits, at)!;
    const words = new Set(wordsOf(newer, bStarts, at));
    const expected = aStart + at - bStart;
    const end = Math.min(aEnd, expected + NEIGHBOURS_MAX);
    let best = { at: -1, shared: -1 };
    for (let other = Math.max(aStart, end - 2 * NEIGHBOURS_MAX); other < end; other++) {
      const shared = wordsOf(older, aStarts, other).filter((word) => words.has(word)).length;
      const isNearer = Math.abs(other - expected) < Math.abs(best.at - expected);
      if (shared > best.shared || (shared === best.shared && isNearer))
        best = { at: other, shared };
    }
    return best.at === -1 ? [] : [{ line, at: best.at }];
  });
}

function lastEditUpTo(edits: readonly DiffEdit[], line: number): DiffEdit | undefined {
  return edits[lowerBound(edits.length, (at) => edits[at]!.bStart <= line) - 1];
}
