/**
 * The rule for old versions of large files: a copy wants each one, until a keeper says that it has
 * that version. A keeper is an anchor or a storage. Other devices don't count, because two of them
 * could rely on each other, and a laptop is easily lost.
 */
import { isRunnerCap } from '../caps/cap.js';
import { unlessDamaged } from '../core/errors.js';
import { chunkHashesUnder, type ChunkOrList, type WantedOldChunk } from './blobs/wanted.js';
import type { Config, JoinCredentials } from './config/configFiles.js';
import { followedTagName } from './config/setting.js';
import { key } from './index/tables.js';
import { omitsFolders } from './omittedFolders.js';
import type { Replica } from './replica.js';

/**
 * True for a runner, and for a copy that follows a tag or leaves folders out. Nobody relies on these
 * for the history. So they begin without old versions of large files, whoever has them, and also leave
 * those of small files to a keeper.
 */
export function isPartialCopy(config: Config, joining: JoinCredentials | null): boolean {
  const own = joining?.caps.at(-1);
  if (own !== undefined && isRunnerCap(own.cap)) return true;
  return followedTagName(config) !== null || omitsFolders(config);
}

/** What exchanges need to follow the rule. */
export class OldVersionStore {
  constructor(
    private readonly replica: Replica,
    /** True if other copies may rely on this one. */
    readonly isKeeper: boolean,
    private readonly inTurn: (write: () => Promise<void>) => Promise<void>,
  ) {}

  /** Changes when `skippable` may have more. */
  get stage(): number {
    return this.replica.wanted.notedBytes;
  }

  /** The wanted chunks that this copy does without if a keeper has them. */
  skippable(): readonly WantedOldChunk[] {
    const { config, ports, wanted } = this.replica;
    if (omitsFolders(config) || ports.isBare === true || config.keepsOldVersions === true)
      return [];
    // A damaged commit must not stop the exchange that heals it.
    return unlessDamaged(() => wanted.ofOldVersions()) ?? [];
  }

  /** Stops wanting chunks of `skippable`. Call it only for those that a keeper has. */
  async skip(chunks: readonly WantedOldChunk[]): Promise<void> {
    if (chunks.length === 0) return;
    const { replica } = this;
    const newestMs = chunks.reduce((newest, { timeMs }) => Math.max(newest, timeMs), 0);
    const write = async (): Promise<void> => {
      // The time comes first. Without it, a check would take the missing chunks for damage.
      await replica.configure((config) => ({
        ...config,
        oldVersionsUpToMs: Math.max(newestMs, config.oldVersionsUpToMs ?? 0),
      }));
      replica.wanted.forgetOld(chunks);
      await replica.flush(null);
    };
    await this.inTurn(() => replica.transact(write));
  }

  holds(chunk: ChunkOrList): boolean {
    return holdsWhole(this.replica, chunk);
  }

  /** `id` is the beginning of a chunk's hash. */
  holdsId(id: string): boolean {
    const { tables, blobs } = this.replica;
    return tables.suffixes(key.packed(id)).some((rest) => blobs.holds(id + rest));
  }
}

/** A list counts only with all chunks that it names. */
export function holdsWhole({ blobs }: Replica, chunk: ChunkOrList): boolean {
  for (const hash of chunkHashesUnder(blobs, chunk)) if (!blobs.holds(hash)) return false;
  return true;
}
