/**
 * The list of workspaces that are up, in the folder `up` of the device's home. Each workspace has a
 * file of its own, so that commands can add and remove workspaces at the same time. The process
 * watches the folder, and needs no other messages.
 */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { toHex, utf8 } from '../../core/bytes.js';
import type { ErrorCode, WnError } from '../../core/errors.js';
import { retry } from '../../core/retry.js';
import { ensureFolder } from '../../node/disk/durable.js';
import { checkHomeOwner } from '../../node/disk/trustedRoot.js';
import { realPathOrNull } from '../../node/disk/nativePaths.js';
import { openDiskStorage, type NodeStorage } from '../../node/disk/storage.js';
import { deviceHomeFolder } from '../../node/home.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { Context } from '../workspace/context.js';

export const REGISTERED_FOLDER = 'workspaces';
const PROCESS_LOCK = 'lock';
const PROCESS_FILE = 'process.json';
const SETTINGS_FILE = 'settings.json';

export interface Registration {
  readonly root: string;
  /** Differs each time that `wn up` runs there. The process then opens the workspace again. */
  readonly id: string;
}

/** What the process says about itself. */
export interface UpProcessInfo {
  readonly pid: number;
  readonly isService: boolean;
  /** Present if the service can't listen at its address. */
  readonly listenError?: StoredFailure;
  /** By the id of the registration, once the process has tried to open the workspace. */
  readonly workspaces: Readonly<Record<string, OpeningResult>>;
}

export interface OpeningResult {
  readonly path: string;
  /** Present if the process answers for this workspace at the address of `--listen`. */
  readonly address?: string;
  readonly error?: StoredFailure;
}

export interface StoredFailure {
  readonly code: ErrorCode;
  readonly message: string;
  readonly hint?: string;
}

export class UpRegistry {
  readonly folder: string;
  private readonly storage: NodeStorage;

  constructor(private readonly context: Context) {
    const home = deviceHomeFolder(context.env);
    this.folder = join(home, 'up');
    if (!existsSync(this.folder)) checkHomeOwner(home);
    ensureFolder(join(this.folder, REGISTERED_FOLDER));
    this.storage = openDiskStorage(this.folder);
  }

  async list(): Promise<readonly Registration[]> {
    const paths = await this.storage.list(REGISTERED_FOLDER);
    const all = await Promise.all(
      paths.map((path) => readJsonCache<Partial<Registration>>(this.storage, path)),
    );
    return all.flatMap((each) => {
      const { root, id } = each ?? {};
      return typeof root === 'string' && typeof id === 'string' ? [{ root, id }] : [];
    });
  }

  /** A new registration for a folder, which needn't exist. */
  registrationOf(folder: string): Registration {
    return { root: realPathOrNull(folder) ?? folder, id: toHex(this.context.rng.bytes(8)) };
  }

  add(registration: Registration): Promise<void> {
    return this.storage.replace(pathOf(registration), utf8(JSON.stringify(registration)));
  }

  remove(registration: Registration): Promise<void> {
    return this.storage.remove(pathOf(registration));
  }

  /** The address at which the service listens. Null for none. */
  async listenAddress(): Promise<string | null> {
    return (await readJsonCache<{ listen: string }>(this.storage, SETTINGS_FILE))?.listen ?? null;
  }

  setListenAddress(listen: string | null): Promise<void> {
    return this.storage.replace(SETTINGS_FILE, utf8(JSON.stringify({ listen })));
  }

  /** Returns a function that unlocks, or null if a process runs. */
  lock(): Promise<(() => void) | null> {
    return this.storage.lock(PROCESS_LOCK);
  }

  writeProcessInfo(info: UpProcessInfo): Promise<void> {
    return writeJsonCache(this.storage, PROCESS_FILE, info);
  }

  /** Null if no process runs. */
  async processInfo(): Promise<UpProcessInfo | null> {
    const unlock = await this.lock();
    unlock?.();
    return unlock === null ? readJsonCache(this.storage, PROCESS_FILE) : null;
  }
}

function pathOf({ root }: Registration): string {
  return `${REGISTERED_FOLDER}/${hash('sha256', root, 'hex').slice(0, 32)}.json`;
}

const LOCK_RETRY = { backOff: { firstMs: 20, maxMs: 200 }, retryIf: () => true, forMs: 1_000 };

/** Commands take the locks of `wn up` for a moment, to see whether it runs. So this tries a while. */
export function lockForUp(
  context: Context,
  lock: () => Promise<(() => void) | null>,
  taken: WnError,
): Promise<() => void> {
  return retry(context, LOCK_RETRY, async () => (await lock()) ?? Promise.reject(taken));
}
