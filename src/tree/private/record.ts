/**
 * The record `tree/private`: the ignore rules as this device last saw them, and the paths that stay
 * on this device although no rule names them any more. `review.ts` keeps it current.
 */
import { bufferOf, utf8 } from '../../core/bytes.js';
import { orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { OuterIgnoreFile, Storage } from '../../core/ports.js';
import { isAtOrBelow } from '../paths/names.js';

export interface KeptPath {
  readonly path: string;
  /** Set for a committed file, of which only the local edits are private. */
  readonly node?: NodeId;
  /** Inode and time of birth, which find the path again after a move. Absent while it is missing. */
  readonly inode?: string;
  /**
   * Set if a rule still ignores the path. After a `write` by wn, the path stays without the rule.
   * After the user's `save` of an ignore file, that file decides.
   */
  readonly pin?: 'write' | 'save';
  /** Set if only the comparison by key has let the path in. A committed file then stays even unedited. */
  readonly isByUpgrade?: true;
  /** Set if Git encrypted the file before its folder was moved. */
  readonly wasEncrypted?: true;
}

export interface KnownRules {
  /** The text of each ignore file and included file, by path. */
  readonly texts: readonly (readonly [path: string, text: string])[];
  /** The targets of those that are links. */
  readonly linked: readonly string[];
  readonly outer: readonly OuterIgnoreFile[];
  readonly caseInsensitive: boolean;
  /** Absent if an earlier version has seen the rules, which compared names as they are written. */
  readonly byKey?: true;
  /** `GitCheckout.position` at that time. */
  readonly checkout: string;
}

export interface PrivateRecord {
  /** Null until a command has seen a rule. */
  readonly rules: KnownRules | null;
  readonly kept: readonly KeptPath[];
  /** Committed files that `.wnignore` has only named since the comparison by key. Absent if none. */
  readonly stoppedByUpgrade?: readonly string[] | undefined;
}

export const PRIVATE_RECORD_PATH = 'tree/private';
const EMPTY: PrivateRecord = { rules: null, kept: [] };

/** Throws `damage`, since an empty record in its place would let private files out. */
export function readPrivateRecord(storage: Storage): PrivateRecord {
  const bytes = storage.readSync(PRIVATE_RECORD_PATH);
  if (bytes === null) return EMPTY;
  try {
    const stored = JSON.parse(bufferOf(bytes).toString()) as PrivateRecord;
    const { rules, kept, stoppedByUpgrade } = stored;
    return {
      rules,
      kept: [...kept],
      ...(stoppedByUpgrade && { stoppedByUpgrade: [...stoppedByUpgrade] }),
    };
  } catch {
    throw new WnError('damage', `the list of files that stay on this device is damaged`, {
      safe: 'nothing was committed',
      hint: say`to keep all that is uncommitted on this device until you name it: ${wn('fsck', { repair: true })}`,
      details: { file: PRIVATE_RECORD_PATH },
    });
  }
}

/** True until the first review after an upgrade to a version that compares names by key. */
export function wereSeenAsWritten(rules: KnownRules | null): boolean {
  return rules !== null && rules.byKey !== true;
}

export function isPrivateRecordDamaged(storage: Storage): boolean {
  return orNull(() => readPrivateRecord(storage)) === null;
}

/** Durable. Call it under the lock. */
export async function writePrivateRecord(storage: Storage, record: PrivateRecord): Promise<void> {
  const text = JSON.stringify(record);
  if (text !== JSON.stringify(orNull(() => readPrivateRecord(storage))))
    // 0.10.0 takes a record without `renamed` for damaged, and opens this one when it syncs by path.
    await storage.replace(PRIVATE_RECORD_PATH, utf8(JSON.stringify({ ...record, renamed: [] })));
}

/** Tells whether a path that isn't committed stays on this device. */
export function keptNewPathTest(kept: readonly KeptPath[]): (path: string) => boolean {
  if (kept.length === 0) return () => false;
  const paths = new Set(kept.map(({ path }) => path));
  return (path) => isAtOrBelow(path, paths);
}

/** The committed files whose edits stay on this device. */
export function keptNodes(kept: readonly KeptPath[]): ReadonlySet<NodeId> {
  return new Set(kept.flatMap(({ node }) => node ?? []));
}
