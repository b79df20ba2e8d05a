/** What scans and updates need to know of mount points whose disks are away (`../disks`). */
import { type Advice, adviceText } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { printText } from '../../core/phrase.js';
import { isAtOrBelow, matchesPathFilter, overlapsPathFilter } from '../paths/names.js';
import type { ScanResult } from './scan.js';
import { heldPath, unwrittenPath, type UnwrittenPath } from '../paths/holds.js';

/** The paths that are held now, each with the reason. */
export function heldDisks(dir: WorkDir): ReadonlyMap<string, Advice> {
  return dir.mounts?.guard?.look() ?? new Map();
}

/** `before` was held when the scan began. Another disk may have left since. */
export function withoutHeldDisks(
  dir: WorkDir,
  before: ReadonlyMap<string, Advice>,
  found: ScanResult,
  under?: readonly string[],
): ScanResult {
  const held = new Map([...before, ...heldDisks(dir)]);
  if (held.size === 0) return found;
  const [points, list] = [new Set(held.keys()), [...held.keys()]];
  const isOutside = ({ path }: { readonly path: string }): boolean => !isAtOrBelow(path, points);
  const reasons = [...held].filter(([path]) => overlapsPathFilter(path, under));
  return {
    ...found,
    added: found.added.filter(isOutside),
    modified: found.modified.filter(isOutside),
    // Some systems remove the mount point with its disk, and then the folders above it, too.
    vanished: found.vanished.filter(({ path }) => !overlapsPathFilter(path, list)),
    restamped: found.restamped.filter(isOutside),
    listed: found.listed.filter(isOutside),
    refused: [
      ...found.refused.filter(isOutside),
      ...reasons.map((each) => heldPath('disk_away', ...each)),
    ],
  };
}

/** The held mount point at or above `path`, as of the last look. */
export function heldPointOf({ mounts }: WorkDir, path: string): string | undefined {
  for (const point of mounts?.guard?.held.keys() ?? [])
    if (matchesPathFilter(path, [point])) return point;
  return undefined;
}

/** Names the mount point instead of each path whose fault is that its disk is away. */
export function onePerHeldDisk(
  { mounts }: WorkDir,
  faults: Iterable<UnwrittenPath>,
): readonly UnwrittenPath[] {
  const points = new Map(
    [...(mounts?.guard?.held ?? [])].map(([point, why]) => [printText(adviceText(why)), point]),
  );
  const byPath = new Map<string, UnwrittenPath>();
  for (const fault of faults) {
    const point = points.get(printText(fault.why));
    byPath.set(point ?? fault.path, point ? unwrittenPath('disk_away', point, fault.why) : fault);
  }
  return [...byPath.values()];
}
