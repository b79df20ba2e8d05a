/** Keeps likely accidents out of commits: installed packages, large new files, and changes that add a secret. */
import type { WorkDir } from '../../core/ports.js';
import { isAtOrBelow, matchesPathFilter } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import type { CopySettings } from './allowedSecrets.js';
import type { ScanSecrets, SecretConsent } from './scanSecrets.js';
import { whyTooLarge } from './largeFiles.js';
import type { Supervision } from './massChange.js';
import type { Findings } from './moves.js';
import { newMarkersAbove, packageFoldersAmong, whyPackagesStay } from './packageFolders.js';
import { isIgnored } from './ruleFiles.js';
import type { ScannedItem } from './scan.js';
import type { ChangeSelection } from './selection.js';
import { heldPath, type HeldPath } from '../paths/holds.js';
import { withoutHeld } from './leftOut.js';

interface GuardInput {
  readonly replica: CopySettings;
  readonly dir: WorkDir;
  readonly state: Pick<TreeState, 'entries'>;
  readonly secrets: ScanSecrets;
  /** Whether a deleted file is back. It adds nothing to the history, so no guard stops it. */
  readonly isReturned?: (path: string) => boolean;
}

/** What the user has said about files that a guard would leave out. */
export interface NewFileConsent extends SecretConsent {
  /** Lifts every guard, except that for secrets. */
  readonly force?: boolean;
  /** Paths that the user wants committed, whatever their size or age. */
  readonly allowed?: ReadonlySet<string>;
}

/** Leaves out new folders of installed packages, where a terminal would have asked about them. */
function withoutPackages(
  { dir, state }: GuardInput,
  { found, moves }: Findings,
  { unattended, automatic, force, allowed, under = [], named }: ChangeSelection & Supervision,
): Findings {
  if (!(unattended || automatic) || force || found.added.length === 0) return { found, moves };
  const isMeant = (folder: string): boolean =>
    allowed?.has(folder) === true ||
    (named === true && under.some((path) => matchesPathFilter(path, [folder])));
  const candidates = [...found.added, ...newMarkersAbove(dir, state.entries, under)];
  const folders = packageFoldersAmong(candidates, moves).filter(({ path }) => !isMeant(path));
  if (folders.length === 0) return { found, moves };
  const held = new Set(folders.map(({ path }) => path));
  const isOutside = ({ path }: { readonly path: string }): boolean => !isAtOrBelow(path, held);
  const moved = new Map([...moves.moved].filter(([path]) => isOutside({ path })));
  const edits = new Set(found.modified);
  const rest = withoutHeld(
    { ...found, refused: found.refused.filter(isOutside) },
    folders.map((each) => heldPath('packages', each.path, whyPackagesStay(each))),
    (item) => !isOutside(item) && !edits.has(item),
  );
  return { found: rest, moves: { ...moves, moved } };
}

/**
 * Moves such added files to `refused`. A file that has moved and gained a secret stays at its old path for
 * the other devices. Otherwise `.env` would be committed as soon as the example from which it was made is gone.
 */
export function withoutLargeOrSecret(
  input: GuardInput,
  findings: Findings,
  consent: ChangeSelection & Supervision,
): Findings {
  const { found, moves } = withoutPackages(input, findings, consent);
  const moved = new Map(moves.moved);
  const held = found.added.flatMap((item) => {
    const isTracked = moved.has(item.path) || item.isAtKnownPath === true;
    return refusalOf(input, item, isTracked, consent) ?? [];
  });
  for (const { path } of held) moved.delete(path);
  return { found: withoutHeld(found, held), moves: { ...moves, moved } };
}

/** Whether a guard keeps this file out, even if the scan hasn't come to it, or hasn't read it. */
export function isStoppedByGuard(
  input: GuardInput,
  path: string,
  consent: NewFileConsent,
): boolean {
  const { dir } = input;
  const stat = dir.stat(path);
  if (stat === null || isIgnored(dir, path, false)) return false;
  return refusalOf(input, { path, type: 'file', stat, hash: '' }, false, consent) !== null;
}

function refusalOf(
  { replica, secrets, isReturned }: GuardInput,
  item: ScannedItem,
  isTracked: boolean,
  { force, allowed, allFiles }: NewFileConsent,
): HeldPath | null {
  const { path, type, stat } = item;
  if (type !== 'file') return null;
  const hasLimit = !isTracked && force !== true && allowed?.has(path) !== true;
  const why = hasLimit ? whyTooLarge(replica.config, path, stat.size, allFiles) : null;
  const refusal = why === null ? secrets.refusalOf(item) : heldPath('size', path, why);
  return refusal !== null && isReturned?.(path) !== true ? refusal : null;
}
