/** Shows each conflict and each lasting problem once on the desktop. */
import { basename } from 'node:path';
import { adviceText, rethrowIfBug, messageAndHint, type WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import type { Storage } from '../../core/ports.js';
import { joinTexts, printText, say, type UserText } from '../../core/phrase.js';
import { settingOf } from '../../repo/config/api.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { CONFLICTS_FILE } from '../../tree/scan/ignore.js';
import type { LiveProblem } from '../live/problems.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { loadRemoteState } from '../remotes/remotes.js';
import { countWithNoun } from '../results/counted.js';
import { markTakenOutTold } from '../../tree/history/takenOut.js';
import { takenOutTexts, type TakenOutResult } from '../results/quarantined.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import type { ConflictsFileUpdate } from './conflictsFile.js';
import { placeText } from './conflictsText.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** More notifications at once become one. */
const AT_ONCE_MAX = 3;
/** A problem that is back within this time is the same one, as after a restart of the process. */
const FORGET_MS = MINUTE_MS;

/** Each source of problems has its own record, since none knows when another's are solved. */
export type ProblemSource = 'up' | 'schedule';

export interface RecordedProblem extends LiveProblem {
  readonly isNotified: boolean;
  /** The time at which the problem was first missing. Absent while it lasts. */
  readonly goneMs?: number;
}

export async function readRecordedProblems(
  storage: Storage,
  source: ProblemSource,
): Promise<readonly RecordedProblem[]> {
  return (await readJsonCache<RecordedProblem[]>(storage, `problems-${source}.json`)) ?? [];
}

/** Two people who type in one line make a conflict at each save. Only the first one shows. */
export async function notifyOfConflicts(
  context: Context,
  repository: Repository,
  { notes, fresh, freshSaves }: ConflictsFileUpdate,
): Promise<void> {
  const isFresh = new Set(fresh);
  const known = new Set(
    notes.flatMap((note) => (isFresh.has(note) ? [] : placeText(note.conflict))),
  );
  const places = [...new Set(fresh.map(({ conflict }) => placeText(conflict)))].filter(
    (place) => !known.has(place),
  );
  const texts = (
    places.length > AT_ONCE_MAX ? [countWithNoun(places.length, 'place')] : places
  ).map(
    (place) =>
      `Two devices changed ${place}. To see both versions and choose, open ${CONFLICTS_FILE} in the folder.`,
  );
  if (freshSaves.length > 0) {
    const files =
      freshSaves.length > AT_ONCE_MAX
        ? countWithNoun(freshSaves.length, 'file')
        : freshSaves.join(', ');
    texts.push(
      `A save of ${files} lacks changes of another device. To see them, open ${CONFLICTS_FILE} in the folder.`,
    );
  }
  for (const text of texts) await notify(context, repository, text);
}

export async function notifyOfTakenOut(
  context: Context,
  repository: Repository,
  takenOut: TakenOutResult,
): Promise<void> {
  for (const text of takenOutTexts(takenOut).map(adviceText))
    await notify(
      context,
      repository,
      printText(text).replace(/^./, (first) => first.toUpperCase()),
    );
  // A copy on a full disk can still sync.
  await markTakenOutTold(repository.replica, 'desktop').catch(rethrowIfBug);
}

/**
 * Records the present problems of a source, and shows those that have lasted long enough. Returns
 * the record. A process that goes on passes it back as `last`, because a full disk can't store it.
 */
export async function notifyOfProblems(
  context: Context,
  repository: Repository,
  source: ProblemSource,
  problems: readonly LiveProblem[],
  last?: readonly RecordedProblem[],
): Promise<readonly RecordedProblem[]> {
  const { storage } = repository.replica.ports;
  const nowMs = context.clock.wallMs();
  const keyOf = ({ kind, subject }: LiveProblem): string => `${kind} ${subject}`;
  const before = last ?? (await readRecordedProblems(storage, source));
  const remembered = before.filter(({ goneMs = nowMs }) => nowMs - goneMs < FORGET_MS);
  const earlier = new Map(remembered.map((problem) => [keyOf(problem), problem]));
  const [present, due]: [RecordedProblem[], LiveProblem[]] = [[], []];
  for (const problem of problems) {
    const { isNotified = false, sinceMs = problem.sinceMs } = earlier.get(keyOf(problem)) ?? {};
    earlier.delete(keyOf(problem));
    const isDue = !isNotified && (await hasLasted(repository, problem, nowMs - sinceMs));
    if (isDue) due.push(problem);
    present.push({ ...problem, sinceMs, isNotified: isNotified || isDue });
  }
  const record = [...present, ...[...earlier.values()].map((gone) => ({ goneMs: nowMs, ...gone }))];
  if (JSON.stringify(record) !== JSON.stringify(before))
    await writeJsonCache(storage, `problems-${source}.json`, record).catch(rethrowIfBug);
  const texts = due.map(notificationText);
  const shown =
    texts.length > AT_ONCE_MAX
      ? [say`${texts[0]!} (and ${texts.length - 1} more problems)`]
      : texts;
  for (const text of shown) await notify(context, repository, text);
  return record;
}

/** Notifies once if `wn up` can't open a workspace for a minute, as after a rename of its folder. */
export class OutageNotifier {
  private sinceMs: number | null = null;
  private isNotified = false;
  /** The setting as last seen, since it can't be read from a folder that is gone. */
  private isWanted = true;

  constructor(
    private readonly context: Context,
    private readonly root: string,
  ) {}

  noteOpen({ replica }: Repository): void {
    [this.sinceMs, this.isNotified] = [null, false];
    this.isWanted = settingOf(replica.config, 'notify.desktop');
  }

  /** Call this after each failed attempt. */
  noteFailure({ code, message, hint }: WnError): void {
    const { context, root } = this;
    const nowMs = context.clock.monotonicMs();
    this.sinceMs ??= nowMs;
    if (!this.isWanted || this.isNotified || nowMs - this.sinceMs < MINUTE_MS) return;
    this.isNotified = true;
    const why =
      code === 'no_repository'
        ? say`${root} is gone; syncing goes on when it is back; if you have moved it, run ${elsewhere(wn('up'))} at its new place`
        : messageAndHint({ message, hint });
    void context.notify(
      `wn: ${basename(root)}`,
      `This folder doesn’t sync: ${printText(why)}`,
      context.env,
    );
  }
}

/** A lock or a lost connection usually ends by itself. Other devices are often off for a night. */
async function hasLasted(
  { replica, location }: Repository,
  { kind, subject }: LiveProblem,
  forMs: number,
): Promise<boolean> {
  if (kind === 'held_back' || kind === 'left_out') return true;
  if (kind !== 'remote') return kind !== 'way' && forMs >= MINUTE_MS;
  const remote = replica.config.remotes.find(({ name }) => name === subject);
  const isStorage = remote !== undefined && Boolean(endpointOrNull(remote, location.root)?.storage);
  const lastOkAt = (await loadRemoteState(replica.ports.storage, subject))?.lastOkAt;
  const unsyncedMs =
    lastOkAt === undefined ? forMs : replica.ports.clock.wallMs() - Date.parse(lastOkAt);
  // After a long sleep, the network may need a moment.
  return forMs >= MINUTE_MS && unsyncedMs >= (isStorage ? HOUR_MS : 24 * HOUR_MS);
}

const LEADS: Partial<Record<LiveProblem['kind'], (subject: string) => string>> = {
  held_back: () => 'Your changes wait on this device',
  left_out: () => 'A file stays on this device',
  commit: () => 'Your changes don’t sync',
  files: () => 'Changes of other devices don’t reach your files',
  isolated: () => 'Your changes haven’t reached another device',
  remote: (name) => `Syncing with ${name} keeps failing`,
};

function notificationText({ kind, subject, message, hint }: LiveProblem): UserText {
  const page = kind === 'held_back' ? `or answer in ${CONFLICTS_FILE}` : [];
  return say`${LEADS[kind]?.(subject) ?? subject}: ${joinTexts([message, hint ?? [], page].flat(), '; ')}`;
}

export async function notify(
  context: Context,
  { replica, location }: Repository,
  text: UserText,
): Promise<void> {
  if (!settingOf(replica.config, 'notify.desktop')) return;
  await context.notify(`wn: ${basename(location.root)}`, printText(text), context.env);
}
