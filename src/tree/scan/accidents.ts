/**
 * Keeps likely accidents out of commits: new files that are large or look like keys or tokens, and
 * changes to a large part of the tree. They need `--force`.
 */
import { WnError } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { settingOf } from '../../repo/config/setting.js';
import type { DetectedMoves } from './moves.js';
import type { ScannedItem, ScanResult } from './scan.js';
import { describeLikelySecret } from './secrets.js';
import type { SkippedPath } from '../paths/names.js';

const MASS_CHANGE_NODES = 200;
const MASS_CHANGE_SHARE = 0.2;

interface GuardInput {
  readonly replica: Replica;
  readonly dir: WorkDir;
}

/**
 * Moves large or secret-looking new files of a scan to `refused`, except those in `meant`. Tracked
 * files are never refused.
 */
export function withoutLargeOrSecret(
  { replica, dir }: GuardInput,
  found: ScanResult,
  { moved }: DetectedMoves,
  meant: ReadonlySet<string> = new Set(),
): ScanResult {
  const bytesMax = settingOf(replica.config, 'commit.newFileBytesMax');
  const refused: SkippedPath[] = [...found.refused];
  const added = found.added.filter((item) => {
    const isMeant = moved.has(item.path) || meant.has(item.path);
    const why = isMeant ? null : whyLargeOrSecret(dir, item, bytesMax);
    if (why !== null) refused.push({ path: item.path, why });
    return why === null;
  });
  return { ...found, added, refused };
}

function whyLargeOrSecret(
  dir: WorkDir,
  { path, type, stat }: ScannedItem,
  bytesMax: number,
): string | null {
  if (type !== 'file') return null;
  if (stat.size > bytesMax) {
    return `a new file of ${stat.size} bytes, over ${bytesMax}; wn commit --force takes it, .wnignore leaves it out for good`;
  }
  const bytes = dir.read(path);
  const secret = bytes === null ? null : describeLikelySecret(path, bytes);
  return secret === null
    ? null
    : `looks like ${secret}; wn commit --force takes it, .wnignore leaves it out for good`;
}

/**
 * Throws `mass_change` if a large part of the tree has changed, which in an unattended commit is
 * likely an accident. `known` is the number of tracked files and folders.
 */
export function refuseMassChange(
  known: number,
  { modified, vanished }: ScanResult,
  { moved }: DetectedMoves,
): void {
  const changed = modified.length + vanished.length - moved.size;
  if (changed <= MASS_CHANGE_NODES || changed <= known * MASS_CHANGE_SHARE) return;
  throw new WnError('mass_change', `${changed} of ${known} files changed or vanished`, {
    hint: 'nothing was committed; if you meant this, run: wn commit --force',
  });
}
