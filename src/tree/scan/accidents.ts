/**
 * Keeps likely accidents out of commits: new files that are large, or look like keys or tokens.
 * They need `--force`.
 */
import { orNull } from '../../core/errors.js';
import { SECRET_SCAN_BYTES } from '../../core/limits.js';
import type { WorkDir } from '../../core/ports.js';
import { TO_LEAVE_OUT } from '../../core/innerRepository.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { renderNode } from '../text/renderFile.js';
import { allowSecretsCommand, secretAllowance, type CopySettings } from './allowedSecrets.js';
import { whyTooLarge } from './largeFiles.js';
import type { DetectedMoves, Findings } from './moves.js';
import { isIgnored } from './ruleFiles.js';
import type { ScannedItem, ScanResult } from './scan.js';
import {
  describeLikelySecret,
  hasSecretName,
  isPasswordDatabase,
  secretTest,
  type SecretTest,
} from './secrets.js';
import { type SkippedPath, skippedPath } from '../paths/names.js';

interface GuardInput {
  readonly replica: CopySettings;
  readonly dir: WorkDir;
  /** Whether a deleted file is back. It adds nothing to the history, so it may have any size. */
  readonly isReturned?: (path: string) => boolean;
}

/** What the user has said about new files that a guard would leave out. */
export interface NewFileConsent {
  /** Lifts every guard. */
  readonly force?: boolean;
  /** Lets in password databases, and raises the size limits that aren't set. */
  readonly allFiles?: boolean;
  /** The paths that the command was given. */
  readonly under?: readonly string[] | undefined;
  /** New paths that the user wants committed. */
  readonly allowed?: ReadonlySet<string>;
  /** Called for each file that is let in although it looks like a secret. */
  readonly onSecret?: (secret: CommittedSecret) => void;
}

export interface CommittedSecret {
  readonly path: string;
  /** Such as `a private key`. */
  readonly looksLike: string;
}

/**
 * Treats a moved file as a new one if only its new name or content looks like a secret. Otherwise
 * `.env` would be committed as soon as the example from which it was made is gone.
 */
export function withoutMovesIntoSecrets(
  { replica, dir }: { readonly replica: Replica; readonly dir: WorkDir },
  { found, moves }: Findings,
  consent: NewFileConsent,
): DetectedMoves {
  const refused = (moves.moved.size === 0 ? [] : found.added).filter((item) => {
    const { path, type, hash } = item;
    const from = moves.moved.get(path);
    if (from === undefined || type !== 'file' || item.isAtKnownPath === true) return false;
    if (from.hash === hash && !hasSecretName(path)) return false;
    const head = orNull(() => dir.read(path, SECRET_SCAN_BYTES));
    const looksLike = head && describeLikelySecret(path, head);
    if (looksLike === null) return false;
    const before = renderNode(replica, from.node, from.path);
    const [former = new Uint8Array()] = before?.type === 'file' ? before.pieces() : [];
    if (describeLikelySecret(from.path, from.hash === hash ? head! : former) !== null) return false;
    return secretRefusal(replica, path, looksLike, consent) !== null;
  });
  if (refused.length === 0) return moves;
  const moved = new Map(moves.moved);
  for (const { path } of refused) moved.delete(path);
  return { ...moves, moved };
}

/** Moves large or secret-looking new files of a scan to `refused`. Tracked files are never refused. */
export function withoutLargeOrSecret(
  input: GuardInput,
  found: ScanResult,
  { moved }: DetectedMoves,
  consent: NewFileConsent,
): ScanResult {
  if (found.added.length === 0) return found;
  const refused: SkippedPath[] = [...found.refused];
  const describe = secretTest(input.dir, input.replica.ports?.storage, () =>
    found.added.map(({ path }) => path),
  );
  const added = found.added.filter((item) => {
    const isTracked = moved.has(item.path) || item.isAtKnownPath === true;
    const refusal = isTracked ? null : refusalOf(input, item, consent, describe);
    if (refusal !== null) refused.push(refusal);
    return refusal === null;
  });
  return { ...found, added, refused };
}

/** Whether a guard keeps this file out, even if the scan hasn't come to it, or hasn't read it. */
export function isStoppedByGuard(
  input: GuardInput,
  path: string,
  consent: NewFileConsent,
): boolean {
  const { dir, replica } = input;
  const stat = dir.stat(path);
  if (stat === null || isIgnored(dir, path, false)) return false;
  const item = { path, type: 'file', stat, hash: '' } as const;
  const quietly = { ...consent, onSecret: () => undefined };
  return refusalOf(input, item, quietly, secretTest(dir, replica.ports?.storage)) !== null;
}

function refusalOf(
  { replica, dir, isReturned }: GuardInput,
  { path, type, stat, isLeftToCommit }: ScannedItem,
  consent: NewFileConsent,
  describe: SecretTest,
): SkippedPath | null {
  if (type !== 'file') return null;
  const why = isAllowed(path, consent)
    ? null
    : whyTooLarge(replica.config, path, stat.size, consent.allFiles);
  if (why !== null && isReturned?.(path) !== true)
    return { ...skippedPath(path, why), guard: 'size' };
  // The commit checks the content of a file that is left to it, when it reads the file.
  const head = isLeftToCommit === true ? null : dir.read(path, SECRET_SCAN_BYTES);
  return secretRefusal(replica, path, describe(path, head), consent);
}

/** `looksLike` is null for an ordinary file. */
export function secretRefusal(
  copy: CopySettings,
  path: string,
  looksLike: string | null,
  consent: NewFileConsent,
): SkippedPath | null {
  if (looksLike === null || (consent.allFiles === true && isPasswordDatabase(path))) return null;
  const allowance = secretAllowance(copy, path);
  if (allowance === 'allowed') return null;
  if (isAllowed(path, consent) || (allowance !== null && consent.under?.includes(path) === true)) {
    consent.onSecret?.({ path, looksLike });
    return null;
  }
  const file = [workspacePath(path)];
  const advice =
    allowance === null
      ? {
          message: `looks like ${looksLike}`,
          repair: say`${wn('commit', file, { force: true })} takes it, and every member can then read it; to take such files from now on: ${allowSecretsCommand(copy, path)}; ${TO_LEAVE_OUT}`,
        }
      : {
          message: `looks like ${looksLike}, and another device has moved its folder here`,
          repair: say`${wn('commit', file)} takes it, and every member can then read it; ${TO_LEAVE_OUT}`,
        };
  return { ...skippedPath(path, advice), guard: 'secret' };
}

function isAllowed(path: string, { force, allowed }: NewFileConsent): boolean {
  return force === true || allowed?.has(path) === true;
}
