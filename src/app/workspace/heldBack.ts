/**
 * Remembers the mass change that commits hold back, and why the last automatic commit has failed. So
 * `wn status` can say why, and the conflicts file can ask. `tree/commit/holdRecord.ts` has single paths.
 */
import { parseJson } from '../../core/encoding/json.js';
import { toHex, utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { Replica } from '../../repo/replica.js';
import { sha256 } from '../../core/model/crypto.js';
import type { CommitOptions, CommitOutcome } from '../../tree/commit/workCopy.js';
import type { HeldChange } from '../../tree/scan/massChange.js';
import { storeUnsynced, storeUntold } from './untoldFile.js';

const FAILED_PATH = 'commit-failed';
const MESSAGE_BYTES_MAX = 8_192;
const HOLDS_PATH = 'holds.json';
const EXAMPLES_MAX = 10;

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

/** Without paths if a commit has refused the change as a whole. */
export function readChangeHold({ ports }: Replica): ChangeHold | null {
  // Stored lists may also have single paths.
  return (
    readJsonList<ChangeHold>(ports.storage, HOLDS_PATH).find((hold) => 'digest' in hold) ?? null
  );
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
  const note = (...hold: readonly ChangeHold[]) =>
    writeJsonList(storage, HOLDS_PATH, hold).catch(rethrowIfBug);
  try {
    const outcome = await commit();
    await storeUntold(replica, 'claimed', outcome.claimed);
    await storeUntold(replica, 'reverted', outcome.reverted);
    const { materialised } = outcome;
    const unsynced = await storeUnsynced(replica, materialised?.unsynced ?? []);
    const isWhole = options.under === undefined;
    if (outcome.heldBack !== undefined && (isWhole || readChangeHold(replica) === null))
      await note(holdOf(outcome.heldBack));
    else if (isWhole) await note();
    if (isWhole && readFailedCommit(replica) !== null) await storage.remove(FAILED_PATH);
    return materialised ? { ...outcome, materialised: { ...materialised, unsynced } } : outcome;
  } catch (error) {
    if (error instanceof WnError && error.code === 'mass_change')
      await note(readChangeHold(replica) ?? holdOf({ cause: 'mass', error, paths: [] }));
    else if (error instanceof WnError && options.automatic === true && !PASSING.has(error.code)) {
      const failure = JSON.stringify({ message: error.message, hint: error.hint });
      await storage.replace(FAILED_PATH, utf8(failure), false).catch(rethrowIfBug);
    }
    throw error;
  }
}

/** The reason why the last such commit was held back. Null if none is. */
export function readHeldBackCommit(replica: Replica): string | null {
  return readChangeHold(replica)?.message ?? null;
}

export interface FailedCommit {
  readonly message: string;
  readonly hint?: string;
}

/** The error of the last automatic commit, or null if one has worked since. The file may have plain text. */
export function readFailedCommit(replica: Replica): FailedCommit | null {
  const bytes = replica.ports.storage.readSync(FAILED_PATH, 0, MESSAGE_BYTES_MAX);
  const text = bytes && Buffer.from(bytes).toString('utf8');
  return text === null ? null : ((parseJson(text) as FailedCommit | null) ?? { message: text });
}
