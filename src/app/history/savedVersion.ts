/**
 * Finds out whether `wn restore --saved` takes back more than the drop of an edit. A saved file doesn't
 * name the version that was edited. So all counts as later that this device's last commit before the
 * drop didn't have.
 */
import { hlcFromMs, stamp } from '../../core/model/hlc.js';
import { decodeText } from '../../core/text/textForm.js';
import { frontierNow } from '../../repo/history/api.js';
import { momentOfCommit, stateAtMoment, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { SavedVersion } from '../../tree/history/restore.js';
import { textIn } from '../../tree/versions/versions.js';
import { listedCommits } from '../results/listedCommits.js';
import { frontierBeforeStamp, type TimelineCommit } from '../results/timeline.js';

const BEGINNING: Moment = { frontier: new Map(), time: 0n, strong: null, strongIndex: 0 };

/** The file's last commit, or null if the saved version has all later changes. */
export async function lastCommitTakenBack(
  replica: Replica,
  { entry: { node, path }, bytes, savedMs }: SavedVersion,
): Promise<TimelineCommit | null> {
  const since = lastOwnMomentBefore(replica, savedMs);
  const [last = null] = listedCommits(replica, { since, path, foldsRuns: true });
  const [now, saved] = [textIn(replica, node), decodeText(bytes)];
  if (last === null || now === null || !saved.ok) return last;
  const before = textIn(await stateAtMoment(replica, since), node) ?? '';
  const [had, has, gets] = [linesIn(before), linesIn(now), linesIn(saved.text)];
  const isTakenBack = (line: string): boolean =>
    had.has(line) !== has.has(line) && had.has(line) === gets.has(line);
  return [...had, ...has].some(isTakenBack) ? last : null;
}

function lastOwnMomentBefore(replica: Replica, ms: number): Moment {
  const { history, author } = replica;
  const { log } = author;
  if (log === null) return BEGINNING;
  const at = stamp(hlcFromMs(ms), log);
  const seq = frontierBeforeStamp(history, frontierNow(history), at).get(log);
  return seq === undefined ? BEGINNING : momentOfCommit(replica, { log, seq });
}

function linesIn(text: string): ReadonlySet<string> {
  return new Set(text.split(/\r?\n/).filter((line) => line !== ''));
}
