/** Applies the table of `../dataFiles.ts` after a purge, to the files that no other code rewrites. */
import { utf8 } from '../../core/bytes.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { hashHex } from '../../core/model/crypto.js';
import type { Path, Storage } from '../../core/ports.js';
import { DATA_FILES, rowOfDataFile, type PurgeRule } from '../dataFiles.js';
import type { PurgedNames } from '../purge/names.js';
import type { Replica } from '../replica.js';
import { eraseSavedAtPurgedPaths } from './savedFiles.js';

/** The files in `aside/` that a purge reports. It has their hashes, since a name may be the secret. */
const REPORTED = 'purges/reported';

/** Can be repeated. Needs the writer lock. */
export async function eraseTraces(replica: Replica, names: PurgedNames): Promise<void> {
  const { ports, purges } = replica;
  const { storage } = ports;
  const isRemoved = async (file: Path, rule?: PurgeRule): Promise<boolean> => {
    if (rule === 'remove by id')
      return (file.match(/\b[0-9a-f]{32}\b/g) ?? []).some((node) => purges.scope.nodes.has(node));
    if (rule !== 'remove by name') return rule === 'remove';
    return names.areIn(Buffer.from((await storage.read(file)) ?? []).toString());
  };
  await eraseSavedAtPurgedPaths(storage, names);
  const reported: Path[] = [];
  for (const file of await storage.list('')) {
    const row = rowOfDataFile(file);
    // The sweep removes those, unless they are in use.
    if (row?.leftover !== undefined) continue;
    if (await isRemoved(file, row?.purge)) await storage.remove(file);
    else if (row?.purge === 'report by path' && wasPurgedFile(file, names)) reported.push(file);
  }
  await noteEditsOfPurgedFiles(storage, reported);
  await replica.onErasing?.(names);
}

/** `file` is `aside/TIME/PATH`. A symlink is kept as a text in `PATH.symlink`. */
function wasPurgedFile(file: Path, names: PurgedNames): boolean {
  const path = file.split('/').slice(2).join('/');
  return names.hasPath(path) || names.hasPath(path.replace(/\.symlink$/, ''));
}

/** Makes `editsOfPurgedFiles` list these files of `aside/`. Needs the writer lock. */
export async function noteEditsOfPurgedFiles(
  storage: Storage,
  files: readonly Path[],
): Promise<void> {
  if (files.length === 0) return;
  const all = new Set([...(await editsOfPurgedFiles(storage)), ...files]);
  await writeJsonList(storage, REPORTED, [...all].map(hashOfPath));
}

/** The local edits of purged files that the user hasn't deleted yet. */
export async function editsOfPurgedFiles(storage: Storage): Promise<readonly Path[]> {
  const noted = new Set(readJsonList<string>(storage, REPORTED));
  const found: Path[] = [];
  for (const { purge, patterns } of DATA_FILES) {
    if (purge !== 'report' && (purge !== 'report by path' || noted.size === 0)) continue;
    for (const folder of patterns)
      for (const file of await storage.list(folder.slice(0, -1)))
        if (purge === 'report' || noted.has(hashOfPath(file))) found.push(file);
  }
  return found;
}

function hashOfPath(file: Path): string {
  return hashHex('wn/file/1', utf8(file));
}
