/**
 * Stores what scheduled runs remember from one to the next. Nothing here throws, because a record
 * must never stop a run. A record goes into the copy's data. If that is gone or can't be written,
 * which may be the very failure to record, it goes into the device's home.
 */
import { accessSync, constants, existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { orNull, rethrowIfBug, tryOr, WnError } from '../../core/errors.js';
import type { Path, Storage } from '../../core/ports.js';
import { makeFolder } from '../../node/disk/durable.js';
import { refusesNewFile } from '../../node/disk/probes.js';
import { freeDiskBytes } from '../../node/disk/room.js';
import { openDiskStorage } from '../../node/disk/storage.js';
import { checkHomeOwner } from '../../node/disk/trustedRoot.js';
import { deviceHomeFolder } from '../../node/home.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { RepositoryLocation } from '../workspace/location.js';
import type { Env } from './systemJob.js';

const HOME_FOLDER = 'reported';

interface RecordFile {
  readonly storage: Storage;
  readonly path: Path;
}

export class RunRecord<Value extends object> {
  /** `location` is null if the workspace is gone. */
  constructor(
    private readonly env: Env,
    private readonly location: RepositoryLocation | null,
    private readonly name: string,
  ) {}

  /** The newest record. `value` is null if the file is empty or damaged. */
  async read(): Promise<{ readonly value: Value | null; readonly writtenMs: number } | null> {
    let newest: (RecordFile & { readonly writtenMs: number }) | null = null;
    for (const file of this.files(false)) {
      const writtenMs = orNull(() => file.storage.modifiedMs?.(file.path)) ?? null;
      if (writtenMs !== null && writtenMs > (newest?.writtenMs ?? -Infinity))
        newest = { ...file, writtenMs };
    }
    if (newest === null) return null;
    const value = await readJsonCache<Value>(newest.storage, newest.path).catch(rethrowIfBug);
    return { value: value instanceof WnError ? null : value, writtenMs: newest.writtenMs };
  }

  /** Returns false if no disk has taken the record. */
  write(value: Value | Record<string, never>): Promise<boolean> {
    return this.store(({ storage, path }) => writeJsonCache(storage, path, value));
  }

  /** A full disk still takes an empty file. */
  writeEmptyFile(): Promise<boolean> {
    return this.store(({ storage, path }) => storage.replace(path, new Uint8Array(), false));
  }

  async clear(): Promise<void> {
    for (const { storage, path } of this.files(false))
      await storage.remove(path).catch(rethrowIfBug);
    // A newer record hides a file that can't be removed.
    if ((await this.read()) !== null) await this.write({});
  }

  private async store(write: (file: RecordFile) => Promise<void>): Promise<boolean> {
    for (const file of this.files(true))
      if (!((await write(file).catch(rethrowIfBug)) instanceof WnError)) return true;
    return false;
  }

  private *files(makesFolder: boolean): Iterable<RecordFile> {
    const { env, location, name } = this;
    const inCopy = location && orNull(() => openDiskStorage(location.data));
    if (inCopy) yield { storage: inCopy, path: `schedule.${name}.json` };
    const inHome = tryOr(null, () => openInHome(deviceHomeFolder(env), makesFolder));
    if (inHome) yield { storage: inHome, path: `${name}.json` };
  }
}

/** The home may be a link, or open to others, so only the folder of the records must be private. */
function openInHome(home: string, makesFolder: boolean): Storage | null {
  const folder = join(home, HOME_FOLDER);
  if (!existsSync(folder)) {
    if (!makesFolder) return null;
    checkHomeOwner(home);
    makeFolder(folder);
  }
  return openDiskStorage(realpathSync(folder));
}

/** False if a run couldn't even leave an empty file, in the copy or in the home. */
export function canRunsRecord(env: Env, { data }: RepositoryLocation): boolean {
  const takesFile = (folder: string): boolean => {
    accessSync(folder, constants.W_OK);
    return freeDiskBytes(folder) > 0 || !refusesNewFile(folder);
  };
  return [data, deviceHomeFolder(env)].some((folder) => tryOr(false, () => takesFile(folder)));
}
