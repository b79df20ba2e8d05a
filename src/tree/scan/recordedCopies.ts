/** The list of the files that `../conflicts/versionCopies.ts` has written, which no commit takes. */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { baseName } from '../paths/names.js';
import type { ScanResult } from './scan.js';

const COPIES = 'tree/version-copies.json';

export interface VersionCopy {
  /** The file in conflict. */
  readonly node: NodeId;
  readonly path: string;
  readonly hash: string;
}

export function recordVersionCopies(
  { ports }: Replica,
  copies: readonly VersionCopy[],
): Promise<void> {
  return writeJsonList(
    ports.storage,
    COPIES,
    copies.map(({ node, path, hash }) => ({ node, path, hash })),
  );
}

export function readVersionCopies({ ports }: Replica): readonly VersionCopy[] {
  return readJsonList(ports.storage, COPIES);
}

/** Goes by name and content, because the user may have moved a copy's folder. */
export function withoutVersionCopies(replica: Replica, found: ScanResult): ScanResult {
  const copies = found.added.length === 0 ? [] : readVersionCopies(replica);
  if (copies.length === 0) return found;
  const byName = Map.groupBy(copies, ({ path }) => baseName(path));
  const added = found.added.filter(
    (item) => byName.get(baseName(item.path))?.some(({ hash }) => hash === item.hash) !== true,
  );
  return { ...found, added };
}
