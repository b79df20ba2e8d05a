/**
 * Remembers what the commits that nobody watched have left on this device, so that `wn status` can
 * say why, and the conflicts file can ask.
 */
import { parseJson } from '../../core/encoding/json.js';
import { toHex, utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { Replica } from '../../repo/replica.js';
import { sha256 } from '../../core/model/crypto.js';
import type { CommitOptions, CommitOutcome } from '../../tree/commit/workCopy.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { HeldChange } from '../../tree/scan/massChange.js';
import { storeUnsynced, storeUntold } from './untoldFile.js';

const HELD_BACK_PATH = 'held-back';
const FAILED_PATH = 'commit-failed';
const MESSAGE_BYTES_MAX = 8_192;
const HOLDS_PATH = 'holds.json';
const EXAMPLES_MAX = 10;
/** Further files get their turn when these are decided. */
const FILE_HOLDS_MAX = 50;

/** Errors that end by themselves, or whose cause `wn status` finds without a note. */
const PASSING: ReadonlySet<WnError['code']> = new Set([
  'interrupted',
  'busy',
  'clock',
  'denied',
  'check_failed',
]);

export interface ChangeHold {
  readonly guard: HeldChange['cause'];
  readonly message: string;
  /** Of all paths, so that an answer counts only for the change that the user saw. */
  readonly digest: string;
  readonly examples: readonly string[];
  readonly count: number;
}

export interface FileHold {
  readonly guard: 'secret' | 'size' | 'packages';
  readonly path: string;
}

/** Something that an automatic commit has left out, and that the user can let in. */
export type Hold = ChangeHold | FileHold;

export function readHolds({ ports }: Replica): readonly Hold[] {
  return readJsonList(ports.storage, HOLDS_PATH);
}

export function holdOf({ cause, error, paths }: HeldChange): ChangeHold {
  const digest = toHex(sha256(utf8([cause, ...paths].join('\n'))));
  const examples = paths.slice(0, EXAMPLES_MAX);
  return { guard: cause, message: error.message, digest, examples, count: paths.length };
}

/** Runs `commit`, and notes what is held back or untold. A commit of the whole workspace replaces the notes. */
export async function notingHeldBackCommit(
  replica: Replica,
  options: CommitOptions,
  commit: () => Promise<CommitOutcome>,
): Promise<CommitOutcome> {
  const { storage } = replica.ports;
  const note = ({ message }: WnError) =>
    storage.replace(HELD_BACK_PATH, utf8(message), false).catch(rethrowIfBug);
  try {
    const outcome = await commit();
    await storeUntold(replica, 'claimed', outcome.claimed);
    await storeUntold(replica, 'reverted', outcome.reverted);
    const { materialised } = outcome;
    const unsynced = await storeUnsynced(replica, materialised?.unsynced ?? []);
    const isWhole = options.under === undefined;
    if (outcome.heldBack !== undefined) await note(outcome.heldBack.error);
    else if (isWhole && readHeldBackCommit(replica) !== null) await storage.remove(HELD_BACK_PATH);
    if (isWhole && readFailedCommit(replica) !== null) await storage.remove(FAILED_PATH);
    if (isWhole || outcome.refused.length > 0)
      await noteHolds(replica, options, outcome).catch(rethrowIfBug);
    return materialised ? { ...outcome, materialised: { ...materialised, unsynced } } : outcome;
  } catch (error) {
    if (error instanceof WnError && error.code === 'mass_change') await note(error);
    else if (error instanceof WnError && options.automatic === true && !PASSING.has(error.code)) {
      const failure = JSON.stringify({ message: error.message, hint: error.hint });
      await storage.replace(FAILED_PATH, utf8(failure), false).catch(rethrowIfBug);
    }
    throw error;
  }
}

async function noteHolds(
  replica: Replica,
  { under, automatic }: CommitOptions,
  { heldBack, refused }: CommitOutcome,
): Promise<void> {
  const before = readHolds(replica);
  if (automatic !== true && before.length === 0) return;
  const others =
    under === undefined
      ? [heldBack ?? []].flat().map(holdOf)
      : before.filter((hold) => !('path' in hold && matchesPathFilter(hold.path, under)));
  // A stale save has a record of its own.
  const files = refused.flatMap(({ path, guard }) =>
    guard === undefined || guard === 'stale' ? [] : { guard, path },
  );
  await writeJsonList(
    replica.ports.storage,
    HOLDS_PATH,
    [...others, ...files].slice(0, FILE_HOLDS_MAX),
  );
}

/** The reason why the last such commit was held back. Null if none is. */
export function readHeldBackCommit(replica: Replica): string | null {
  return readNote(replica, HELD_BACK_PATH);
}

export interface FailedCommit {
  readonly message: string;
  readonly hint?: string;
}

/** The error of the last automatic commit, or null if one has worked since. 0.4.0 stored plain text. */
export function readFailedCommit(replica: Replica): FailedCommit | null {
  const text = readNote(replica, FAILED_PATH);
  return text === null ? null : ((parseJson(text) as FailedCommit | null) ?? { message: text });
}

function readNote({ ports }: Replica, path: string): string | null {
  const bytes = ports.storage.readSync(path, 0, MESSAGE_BYTES_MAX);
  return bytes === null ? null : Buffer.from(bytes).toString('utf8');
}
