/** Statistics of a repository. Reads the index and the ledger, but no commits. */
import type { Storage } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { DATA_PARTS, partOfDataFile, sizeOfFiles, type DataPart } from '../../repo/upkeep/api.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { countLevels, type Levels } from './levels.js';

export interface Stats {
  /** Commits that are folded into the view. */
  readonly commits: number;
  readonly pending: number;
  readonly held: number;
  /** `local`: by this device. `eventual`: by others. `strong`: through the consensus group. */
  readonly ops: { readonly local: number; readonly eventual: number; readonly strong: number };
  readonly levels: Levels;
  readonly logs: number;
  /** Devices that have committed. */
  readonly devices: number;
  readonly worknodes: Worknodes;
  readonly conflicts: number;
  readonly bytes: Readonly<Record<DataPart, number>>;
}

interface Worknodes {
  readonly files: number;
  readonly folders: number;
  readonly symlinks: number;
  /** Deleted worknodes. Their history stays. */
  readonly hidden: number;
}

export async function collectStats(replica: Replica): Promise<Stats> {
  const { view, genesis, progress } = replica;
  const { storage } = replica.ports;
  const { ops, ...counts } = await progress.interruptible(() => countCommits(replica));
  const changes = genesis === null ? [] : (await replica.ports.strong(0, genesis)).changes;
  return {
    ...counts,
    ops: { ...ops, strong: changes.reduce((sum, { effects }) => sum + effects.length, 0) },
    levels: await progress.interruptible(() => countLevels(replica, changes)),
    ...view.waiting(),
    worknodes: await progress.interruptible(() => countWorknodes(replica)),
    conflicts: countConflicts(replica),
    bytes: await bytesByPart(storage),
  };
}

function countCommits({ history, device }: Replica): Pick<Stats, 'commits' | 'logs' | 'devices'> & {
  readonly ops: Omit<Stats['ops'], 'strong'>;
} {
  const logs = history.allLogs();
  let [commits, local, eventual] = [0, 0, 0];
  for (const log of logs) {
    for (const [, record] of history.records(history.logIdOf(log), log.firstSeq, log.folded)) {
      commits += 1;
      if (log.dev === device) local += record.ops;
      else eventual += record.ops;
    }
  }
  const devices = new Set(logs.map(({ dev }) => dev)).size;
  return { commits, ops: { local, eventual }, logs: logs.length, devices };
}

function countWorknodes({ index, root }: Replica): Worknodes {
  const counts = { files: 0, folders: 0, symlinks: 0, hidden: 0 };
  for (const [node, { created, shown }] of index.records()) {
    if (node === root) continue;
    counts[shown ? (`${created?.type ?? 'file'}s` as const) : 'hidden'] += 1;
  }
  return counts;
}

/** The parts add up to all files of the repository. */
async function bytesByPart(storage: Storage): Promise<Stats['bytes']> {
  const bytes = Object.fromEntries(DATA_PARTS.map((part) => [part, 0])) as Record<DataPart, number>;
  for (const path of await storage.list(''))
    bytes[partOfDataFile(path)] += (await storage.size(path)) ?? 0;
  bytes.other += await sizeOfFiles(storage, (await storage.temporaryFiles?.()) ?? []);
  return bytes;
}
