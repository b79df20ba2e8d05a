/** Files in a folder on a host with SFTP, such as a NAS. */
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { STORED_FILE_BYTES_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import type {
  ConditionalWrites,
  FileStorage,
  NamedBytes,
  StoredFile,
  StoredTags,
} from '../../core/ports.js';
import { retryInSharedFolder } from '../../core/retry.js';
import { TEMP_PREFIX } from '../disk/durable.js';
import { foldersAbove, parentOf } from '../disk/paths.js';
import { isMissingOnServer, SftpClient, SftpError } from '../ssh/sftp.js';
import type { SystemSshSettings, SshLocation } from '../ssh/sshArguments.js';
import { byHand } from '../ssh/sshFailures.js';
import { nodeRng } from '../rng.js';
import { checkStoredName, foldersOf, nameTakenError } from './names.js';

/** A temporary file of this age was left by a program that was killed. */
const LEFTOVER_AGE_S = 3_600;

export class SftpStorage implements FileStorage {
  readonly conditional: ConditionalWrites = {
    isAtomic: false,
    create: (files) => this.create(files),
    timeMs: () => this.timeMs(),
  };
  private readonly root: string;
  private connecting: Promise<SftpClient> | null = null;
  private readonly made = new Set<string>();
  /** By folder: the temporary files that its last listing has shown. */
  private readonly temporaries = new Map<string, string[]>();

  constructor(
    private readonly place: SshLocation,
    private readonly command: SystemSshSettings,
  ) {
    // A server begins in the user's home, and knows no `~`.
    const path = place.path.replace(/^~\/*/, '').replace(/\/+$/, '');
    this.root = path === '' ? (place.path.startsWith('/') ? '' : '.') : path;
  }

  async list(prefix: string): Promise<readonly StoredFile[]> {
    const folder = prefix === '' ? this.root : this.path(prefix);
    const files = await this.below(await this.connect(), folder, prefix);
    return files.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async get(name: string): Promise<Uint8Array | null> {
    const path = this.path(name);
    return (await this.connect()).read(path, STORED_FILE_BYTES_MAX);
  }

  async put(files: readonly NamedBytes[], only?: 'new'): Promise<StoredTags> {
    for (const [name] of files) checkStoredName(name);
    const sftp = await this.connect();
    for (const [name, bytes] of files) {
      const write = (): Promise<void> => this.write(sftp, name, bytes, only);
      await retryInSharedFolder(write, isMissingOnServer, () => this.made.clear());
    }
    return new Map();
  }

  private async create(files: readonly NamedBytes[]): Promise<readonly StoredFile[] | null> {
    const paths = files.map(([name]) => this.path(name));
    const prefix = foldersOf(files.map(([name]) => name))[0]!;
    const [sftp, folder] = [await this.connect(), this.path(prefix)];
    for (const [index, [name, bytes]] of files.entries()) {
      // Other devices write to this folder, too.
      const temporary = `${folder}/${TEMP_PREFIX}${toHex(nodeRng.bytes(8))}`;
      await sftp.write(temporary, bytes).catch(async (error: unknown) => {
        if (!isMissingOnServer(error)) throw error;
        await this.makeFoldersFor(sftp, name);
        await sftp.write(temporary, bytes);
      });
      if (await sftp.renameUnlessExists(temporary, paths[index]!)) continue;
      await sftp.remove(temporary);
      if (index === 0) return null;
    }
    if (files.length > 1) await this.removeLeftovers(sftp, folder);
    return this.list(prefix);
  }

  private async removeLeftovers(sftp: SftpClient, folder: string): Promise<void> {
    const entries = (await sftp.readFolder(folder)) ?? [];
    const newest = entries.reduce((most, { modified }) => Math.max(most, modified), 0);
    for (const { name, modified } of entries) {
      if (name.startsWith(TEMP_PREFIX) && modified < newest - LEFTOVER_AGE_S)
        await sftp.remove(`${folder}/${name}`);
    }
  }

  /** SFTP tells the time only as that of a file. Null if this user may not write that file. */
  private async timeMs(): Promise<number | null> {
    const [sftp, path] = [await this.connect(), `${this.root}/${TEMP_PREFIX}time`];
    try {
      await sftp.write(path, Uint8Array.of(10));
      return ((await sftp.attributes(path))?.modified ?? 0) * 1_000 || null;
    } catch (error) {
      if (error instanceof SftpError) return null;
      throw error;
    }
  }

  async delete(names: readonly string[]): Promise<void> {
    const paths = names.map((name) => this.path(name));
    const sftp = await this.connect();
    await Promise.all(paths.map((path) => sftp.remove(path)));
    await Promise.all(foldersOf(names).map((folder) => sftp.removeIfEmpty(this.path(folder))));
  }

  async close(): Promise<void> {
    await (await this.connecting?.catch(() => null))?.close();
  }

  private path(name: string): string {
    checkStoredName(name);
    return `${this.root}/${name}`;
  }

  /**
   * Connects once, and checks that the root exists. A missing root isn't created, since its disk
   * may only be unmounted.
   */
  private connect(): Promise<SftpClient> {
    this.connecting ??= (async () => {
      const sftp = await SftpClient.connect(this.command, this.place);
      if ((await sftp.attributes(this.root || '/')) !== null) return sftp;
      // Over SFTP, a Synology NAS shows its shared folders without the volume that a shell shows.
      const shared = /^\/volume\d+(\/.+)/.exec(this.root)?.[1];
      const isShared = shared !== undefined && (await sftp.attributes(shared)) !== null;
      await sftp.close();
      const { host } = this.place;
      const sftpLine = byHand(this.place, 'sftp');
      throw new WnError('unreachable', `${host} has no folder ${this.root}`, {
        safe: 'nothing was exchanged',
        hint: isShared
          ? `over SFTP the folder is ${shared}, so put that into the address`
          : say`mount its disk there, or make the folder: ${sftpLine}, then mkdir`,
      });
    })();
    // Forgets a failed connection, so that the next call tries again.
    this.connecting.catch(() => (this.connecting = null));
    return this.connecting;
  }

  private async below(sftp: SftpClient, folder: string, prefix: string): Promise<StoredFile[]> {
    const entries = (await sftp.readFolder(folder || '/')) ?? [];
    const temporaries = entries.filter(({ name }) => name.startsWith(TEMP_PREFIX));
    this.temporaries.set(
      folder,
      temporaries.map(({ name }) => `${folder}/${name}`),
    );
    const found = entries
      .filter((entry) => !entry.name.startsWith('.'))
      .map(async ({ name: last, size, isFolder, modified }): Promise<StoredFile[]> => {
        const name = prefix === '' ? last : `${prefix}/${last}`;
        if (isFolder) return this.below(sftp, `${folder}/${last}`, name);
        return [{ name, size, tag: `${size}-${modified}` }];
      });
    return (await Promise.all(found)).flat();
  }

  private async makeFoldersFor(sftp: SftpClient, name: string): Promise<void> {
    for (const above of foldersAbove(name)) {
      const folder = `${this.root}/${above}`;
      if (!this.made.has(folder)) await sftp.makeFolder(folder);
      this.made.add(folder);
    }
  }

  /** Writes under a temporary name first, and removes what interrupted uploads have left. */
  private async write(
    sftp: SftpClient,
    name: string,
    bytes: Uint8Array,
    only?: 'new',
  ): Promise<void> {
    const path = this.path(name);
    await this.makeFoldersFor(sftp, name);
    const folder = parentOf(path);
    for (const leftover of this.temporaries.get(folder)?.splice(0) ?? [])
      await sftp.remove(leftover);
    // A clone of this device may be writing to the same folder.
    const temporary = `${folder}/${TEMP_PREFIX}${toHex(nodeRng.bytes(8))}`;
    await sftp.write(temporary, bytes);
    if (only === 'new') {
      if (await sftp.renameUnlessExists(temporary, path)) return;
      await sftp.remove(temporary);
      throw nameTakenError(name);
    }
    const [old, written] = await Promise.all([sftp.attributes(path), sftp.attributes(temporary)]);
    // Readers detect changes by size and mtime, which SFTP gives in whole seconds. So the new file
    // must have a later mtime than the old one.
    if (old !== null && written !== null && written.modified <= old.modified) {
      await sftp.setModified(temporary, old.modified + 1);
    }
    await sftp.rename(temporary, path);
  }
}
