/** Reports changes in quarantine: a revocation made them void, and nobody has adopted them. */
import { nonEmpty } from '../../core/collections.js';
import { type Advice, adviceText } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { hlcMs, type Hlc } from '../../core/model/hlc.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { showDevice } from '../../core/model/ids.js';
import { byReader, say, type UserText } from '../../core/phrase.js';
import {
  QUARANTINE_REPORTED_MS,
  isTakenOutUntold,
  recentlyTakenOut,
  type TakenOut,
  type TakenOutPlace,
} from '../../tree/history/takenOut.js';
import { deviceNameOrShortKey } from './authorship.js';
import { countWithNoun } from './counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { quarantineOf } from '../../tree/history/adoptions.js';
import type { TextRepair } from '../../tree/history/mixedTexts.js';
import type { VoidedWork } from '../../tree/history/voidedWork.js';
import { lastValidSeq } from '../../caps/revocation.js';

/**
 * Counts all changes in quarantine. Returns 0 if no commit has become void since `before`, an
 * earlier value of `History.voided`.
 */
export function quarantineCountIfGrown(replica: Replica, before: number): number {
  if (replica.history.voided === before) return 0;
  return quarantineOf(replica).waiting.length;
}

/**
 * Counts all changes in quarantine, for two weeks after the revocation or the change. That reads the
 * whole history, so this first looks at the only places where a log's void commits begin and end.
 */
export function countRecentQuarantine(replica: Replica): number {
  const { history, authority, ports } = replica;
  const revocations = authority.revocations.all;
  if (revocations.length === 0) return 0;
  const isRecent = (time: Hlc): boolean =>
    hlcMs(time) > ports.clock.wallMs() - QUARANTINE_REPORTED_MS;
  const recent = revocations.filter(({ at }) => isRecent(history.lastTimeOf(at)));
  const hasVoidCommits = history.allLogs().some((record) => {
    const log = history.logIdOf(record);
    const isVoid = (seq: number): boolean => history.record({ log, seq })?.state === 'dead';
    const firstUnknown = recent.map(
      (one) => lastValidSeq(one, log, (at) => history.knows(at, log)) + 1,
    );
    const isTailRecent = recent.length > 0 || isRecent(record.stored.lastTime);
    return firstUnknown.some(isVoid) || (isTailRecent && isVoid(record.folded));
  });
  return hasVoidCommits ? quarantineOf(replica).waiting.length : 0;
}

export function quarantineAdvice(count: number): Advice {
  const message = `${countWithNoun(count, 'change')} in quarantine, made with a revoked right`;
  return { message, repair: say`if this was honest work, see: ${wn('quarantine list')}` };
}

export const quarantineText = (count: number): UserText => adviceText(quarantineAdvice(count));

export interface RepairedTexts {
  /** Files that were edited on top of void work, and whose text this device has corrected. */
  readonly repaired?: readonly string[];
  /** Such files that may still have void work, because an edit had changed the same place. */
  readonly toCheck?: readonly string[];
}

/** Call this before a revocation, and the returned function after it. */
export function watchRepairs({ repairs }: VoidedWork): () => RepairedTexts {
  const earlier = repairs.length;
  return () => repairedTextsOf(repairs.slice(earlier));
}

/** What `watchRepairs` would report if this device made these commits void. */
export async function previewRepairs(
  replica: Replica,
  voided: readonly CommitRef[],
): Promise<RepairedTexts> {
  if (voided.length === 0) return {};
  const { previewMixedTexts } = await import('../../tree/history/mixedTexts.js');
  return repairedTextsOf(previewMixedTexts(replica, voided));
}

function repairedTextsOf(repairs: readonly TextRepair[]): RepairedTexts {
  const pathsWith = (flag: 'isRepaired' | 'needsCheck'): readonly string[] =>
    [...new Set(repairs.flatMap((one) => (one[flag] ? one.path : [])))].sort();
  return nonEmpty({ repaired: pathsWith('isRepaired'), toCheck: pathsWith('needsCheck') });
}

/** Files from which a revocation has taken work. */
export interface TakenOutResult {
  readonly paths: readonly string[];
  /** The names of the work's authors. */
  readonly by: readonly string[];
  /** Those of the paths that may still have void work, because somebody has edited on top of it. */
  readonly toCheck?: readonly string[];
}

export function takenOutResult(
  { authority }: Replica,
  { paths, toCheck, authors }: TakenOut,
): TakenOutResult {
  const nameOf = (device: string): string =>
    deviceNameOrShortKey(showDevice(device), authority.deviceOf(device).name);
  return { paths, by: authors.map(nameOf), ...nonEmpty({ toCheck }) };
}

export function untoldTakenOut(replica: Replica, place: TakenOutPlace): TakenOutResult | undefined {
  const untold = isTakenOutUntold(replica, place) ? recentlyTakenOut(replica) : null;
  return untold === null ? undefined : takenOutResult(replica, untold);
}

const TO_CHECK_NAMED_MAX = 20;

/** One text for the files that may still have void work, and one for the others. */
export function takenOutTexts({ paths, by, toCheck = [] }: TakenOutResult): readonly Advice[] {
  const named = new Set(toCheck);
  const others = paths.filter((path) => !named.has(path));
  const texts: Advice[] = [];
  if (toCheck.length > 0) {
    texts.push({
      message: `revoked work by ${firstFew(by, 3)} may be in ${firstFew(toCheck, TO_CHECK_NAMED_MAX)}, because somebody has edited on top of it`,
      repair: say`read each file, even if you have checked it before, and commit any correction with ${wn('commit')}; to see the revoked work: ${wn('quarantine list')}`,
    });
  }
  if (others.length > 0) {
    const [who, files, list] = [firstFew(by, 3), firstFew(others, 3), wn('quarantine list')];
    texts.push({
      message: byReader({
        plain: `Work by ${who} was revoked, and taken out of ${files}. Check each file that was edited since, as it may mix both versions. The work is kept`,
        piped: `a revocation has taken work by ${who} out of your files: ${files}; if somebody has edited such a file since, it may mix both versions`,
      }),
      repair: byReader({
        plain: say`to see it or bring it back: ${list}`,
        piped: say`read each file, and commit any correction with ${wn('commit')}; to see the work: ${list}; to bring it back: ${wn('quarantine adopt', ['COMMIT'])}`,
      }),
    });
  }
  return texts;
}
