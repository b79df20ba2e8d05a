/** Folds each run of autosaves into one line of `wn log`. */
import { hlcFromMs, showTime, type Hlc } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { autosaveRunOf } from '../../tree/history/autosaveRuns.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Autosave } from '../../repo/indexQueries.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { countWithNoun } from './counted.js';

/** The listed commits of a run. */
export interface ListedAutosaves {
  /** Without the earlier parts of large saves. */
  readonly saves: number;
  readonly commits: number;
  /** The seqs of the oldest and the newest. */
  readonly first: number;
  readonly last: number;
  readonly sinceHlc: Hlc;
  /** The changed worknodes, in the order of their first change. */
  readonly nodes: ReadonlySet<NodeId>;
}

export interface FoldedCommit extends CommitRef {
  /** Present for the newest listed commit of a run. */
  readonly autosaves?: ListedAutosaves;
}

const PATHS_SHOWN_MAX = 3;

/** Sums up the listed commits of the run of `ref`, which is one of them. Null if it is no autosave. */
export function listedAutosaves(
  replica: Replica,
  ref: CommitRef,
  isListed: (seq: number) => boolean,
): ListedAutosaves | null {
  const saves: Autosave[] = [];
  autosaveRunOf(replica, ref, (save) => {
    if (isListed(save.seq)) saves.push(save);
  });
  const [first] = saves.sort((a, b) => a.seq - b.seq);
  if (first === undefined) return null;
  return {
    saves: saves.filter(({ part }) => !part).length,
    commits: saves.length,
    first: first.seq,
    last: saves.at(-1)!.seq,
    sinceHlc: hlcFromMs(first.timeMs),
    nodes: new Set(saves.flatMap(({ nodes }) => nodes)),
  };
}

/** How a text shows ISO times, and paths of the workspace. */
export interface TimesAndPaths {
  readonly time: (isoTime: string) => string;
  readonly path: (path: string) => string;
}

/** Such as `37 autosaves since 2026-03-01 14:02: notes.md, plan.md`. */
export function autosavesText(
  { view }: Replica,
  { saves, sinceHlc, nodes }: ListedAutosaves,
  { time, path }: TimesAndPaths,
): string {
  const since = time(showTime(sinceHlc));
  const what = saves > 1 ? `${countWithNoun(saves, 'autosave')} since ${since}` : 'autosave';
  const paths = [...nodes].slice(0, PATHS_SHOWN_MAX).map((node) => path(lastKnownPath(view, node)));
  const more = nodes.size > paths.length ? ` and ${nodes.size - paths.length} more` : '';
  return paths.length === 0 ? what : `${what}: ${paths.join(', ')}${more}`;
}
