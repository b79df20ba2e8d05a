/**
 * Makes a commit again after `checkDraft` has found that it would change files. Each attempt records
 * those files in a simpler way, which needs less of the code that may have the bug. An automatic commit
 * is also made again if only the reading of a file shows that other edits must wait for that file.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { Schema } from '../fields/schema.js';
import { readScannedContent } from '../scan/readContent.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { rendersToRecordedHash } from '../write/upToDate.js';
import type { DraftFaults } from './checkDraft.js';
import type { CommitOptions, Fallback } from './commitTypes.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

const FALLBACKS: readonly Fallback[] = ['whole text', 'bytes'];
const LEFT_OUT =
  'a bug in wn would change it in a commit; the file is untouched; please report this, with the output of: wn --version';

class MismatchError extends Error {
  constructor(readonly paths: readonly string[]) {
    super(`the commit would change ${paths[0]}`);
  }
}

class LateHoldError extends Error {
  constructor(readonly held: readonly HeldPath[]) {
    super(`other edits must wait for ${held[0]?.path}`);
  }
}

/** Ends an attempt of `withFallbacks` if there are `late` holds. The next attempt begins with them. */
export function requireKnownHolds(late: readonly HeldPath[]): void {
  if (late.length > 0) throw new LateHoldError(late);
}

/**
 * Ends an attempt of `withFallbacks` if files are `mismatched`. Otherwise returns the files that this
 * attempt has saved from a bug.
 */
export function requireMatch(
  { fallbacks = new Map() }: CommitOptions,
  { mismatched, corrected }: DraftFaults,
): readonly string[] {
  if (mismatched.length > 0) throw new MismatchError(mismatched);
  return [...new Set([...corrected, ...fallbacks.keys()])];
}

/** Repeats `attempt` until no file is mismatched. An attempt that fails must leave nothing behind. */
export async function withFallbacks<T>(
  options: CommitOptions,
  attempt: (options: CommitOptions) => Promise<T>,
): Promise<T> {
  const fallbacks = new Map<string, Fallback>();
  const held = new Map<string, HeldPath>();
  for (;;) {
    try {
      return await attempt({ ...options, fallbacks, heldBefore: [...held.values()] });
    } catch (error) {
      if (error instanceof LateHoldError) {
        for (const late of error.held) held.set(late.path, late);
        continue;
      }
      if (!(error instanceof MismatchError)) throw error;
      for (const path of error.paths) {
        const next = FALLBACKS[FALLBACKS.findIndex((way) => way === fallbacks.get(path)) + 1];
        if (held.has(path)) throw error;
        if (next !== undefined) fallbacks.set(path, next);
        else {
          fallbacks.delete(path);
          held.set(path, heldPath('bug', path, LEFT_OUT));
        }
      }
    }
  }
}

/** Whether to replace a file's whole text. Not if changes have arrived since the last attempt. */
export function isReplacedWhole(
  { replica, options }: { readonly replica: Replica; readonly options: CommitOptions },
  path: string,
  from: TreeEntry | null,
): boolean {
  if (options.fallbacks?.get(path) !== 'whole text') return false;
  return from === null || rendersToRecordedHash(replica, from);
}

/** Like `readScannedContent`, but follows the file's fallback. */
export function readContentToCommit(
  reading: Parameters<typeof readScannedContent>[0] & { readonly options: CommitOptions },
  item: ScannedItem,
  node: NodeId | null,
): ReturnType<typeof readScannedContent> {
  const fallback = reading.options.fallbacks?.get(item.path);
  if (fallback !== 'bytes') return readScannedContent(reading, item, node);
  const schema = new Schema([]).withDefaultMerge(() => 'whole');
  return readScannedContent({ ...reading, schema }, item, node);
}
