/**
 * A file system in memory as seen by the user and other programs. It has inodes, birth times, hard
 * links, symlinks and executable bits. Names can ignore case or Unicode normalization. Tests edit
 * it between the program's calls; the program uses it through `SimWorkDir`. Permissions and owners
 * aren't simulated. A power cut damages only the files that came through `staging`.
 */
import type { Clock, FileKind } from '../../src/core/ports.js';
import { parentOf } from '../../src/node/disk/paths.js';
import type { Content } from './disk.js';
import type { Seeded } from './random.js';

export interface Traits {
  readonly caseInsensitive: boolean;
  readonly normalises: boolean;
}

export interface Node {
  readonly ino: number;
  readonly kind: FileKind;
  readonly birthtimeMs: number;
  mtimeMs: number;
  ctimeMs: number;
  executable: boolean;
  isPrivate: boolean;
  /** Content of a file. */
  readonly content: Content;
  /** Target of a symlink. */
  readonly target: string;
  /** Entries of a folder, by folded name. */
  readonly children: Map<string, { name: string; node: Node }>;
}

export interface SimFilesOptions {
  readonly clock: Clock;
  /** Precision of file times. Two changes within one step get the same time. */
  readonly granularityMs?: number;
  readonly traits?: Partial<Traits>;
}

export class SimFiles {
  readonly traits: Traits;
  readonly #clock: Clock;
  readonly #granularityMs: number;
  readonly #root: Node;
  #inodes = { next: 1 };
  /** The hidden folder of `WorkDir.openStaging`. */
  staging: SimFiles | null = null;
  /** The files and folders that were made in a staging folder since its last sync. */
  unsynced: Node[] = [];

  constructor(options: SimFilesOptions) {
    this.traits = { caseInsensitive: false, normalises: false, ...options.traits };
    this.#clock = options.clock;
    this.#granularityMs = options.granularityMs ?? 4;
    this.#root = this.create('folder');
  }

  // User actions. An action throws an Error if the real command would fail.

  /** Saves like most editors: a new file takes over the name. Creates missing folders. */
  save(path: string, text: string | Uint8Array): void {
    const old = this.find(path);
    const node = this.create('file', { bytes: toBytes(text) });
    node.executable = old?.executable ?? false;
    this.mkdir(parentOf(path));
    this.put(path, node);
  }

  /** Truncates and writes the existing file, so inode and hard links stay. */
  overwrite(path: string, text: string | Uint8Array): void {
    const node = this.find(path);
    if (node?.kind !== 'file') return this.save(path, text);
    node.content.bytes = toBytes(text);
    node.mtimeMs = node.ctimeMs = this.now();
  }

  /** Opens a file like an editor that keeps it open. Returns a function that writes to it later. */
  hold(path: string): (text: string) => void {
    const node = this.find(path);
    if (node?.kind !== 'file') throw new Error(`open ${path}: no file`);
    return (content) => {
      node.content.bytes = toBytes(content);
      node.mtimeMs = node.ctimeMs = this.now();
    };
  }

  text(path: string): string | null {
    const node = this.find(path);
    return node?.kind === 'file' ? Buffer.from(node.content.bytes).toString('utf8') : null;
  }

  mkdir(path: string): void {
    if (path === '') return;
    const there = this.find(path);
    if (there?.kind === 'folder') return;
    if (there !== null) throw new Error(`mkdir ${path}: exists`);
    this.mkdir(parentOf(path));
    this.put(path, this.create('folder'));
  }

  /** rename(2): replaces a file or an empty folder. */
  move(from: string, to: string): void {
    const node = this.take(from);
    node.ctimeMs = this.now();
    this.put(to, node);
  }

  /** rm -r */
  rm(path: string): void {
    this.take(path);
  }

  symlink(path: string, target: string): void {
    this.mkdir(parentOf(path));
    this.put(path, this.create('symlink', { target }));
  }

  /** Creates a special file, such as a pipe or device. */
  special(path: string): void {
    this.put(path, this.create('other'));
  }

  chmod(path: string, executable: boolean): void {
    const node = this.find(path);
    if (node === null) throw new Error(`chmod ${path}: not there`);
    node.executable = executable;
    node.ctimeMs = this.now();
  }

  /** Sets the modification time, as `touch -d` and archivers do. */
  touch(path: string, mtimeMs: number): void {
    const node = this.find(path);
    if (node === null) throw new Error(`touch ${path}: not there`);
    node.mtimeMs = mtimeMs;
    node.ctimeMs = this.now();
  }

  /** Returns every file and symlink with its text or target, for comparing trees. */
  all(): Readonly<Record<string, string>> {
    const found: Record<string, string> = {};
    const walk = (folder: Node, prefix: string): void => {
      for (const { name, node } of folder.children.values()) {
        if (node.kind === 'folder') walk(node, `${prefix}${name}/`);
        else if (node.kind === 'symlink') found[`${prefix}${name}`] = `→ ${node.target}`;
        else found[`${prefix}${name}`] = Buffer.from(node.content.bytes).toString('utf8');
      }
    };
    walk(this.#root, '');
    return Object.fromEntries(Object.entries(found).sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** Files that weren't synced come back empty, cut or as zeros, and such folders may lose names. */
  cutPower(random: Seeded): void {
    for (const { content, children } of this.unsynced.splice(0)) {
      const bytes = content.bytes.slice(0, random.int(0, content.bytes.length));
      content.bytes = random.bool() ? bytes : bytes.fill(0);
      for (const name of [...children.keys()]) if (random.chance(0.3)) children.delete(name);
    }
  }

  // Used by `SimWorkDir`. Symlinks are never followed.

  makeStaging(): SimFiles {
    const { traits } = this;
    const staging = new SimFiles({
      clock: this.#clock,
      granularityMs: this.#granularityMs,
      traits,
    });
    staging.#inodes = this.#inodes;
    const put = staging.put.bind(staging);
    staging.put = (path, node) => (this.unsynced.push(node), put(path, node));
    return (this.staging = staging);
  }

  find(path: string): Node | null {
    let node: Node | undefined = this.#root;
    for (const part of path === '' ? [] : path.split('/')) {
      node = node?.children.get(this.fold(part))?.node;
    }
    return node ?? null;
  }

  /** Gives a node a name and replaces any other with that name. */
  put(path: string, node: Node): void {
    const folder = this.#folderOf(path);
    const name = path.slice(path.lastIndexOf('/') + 1);
    const there = folder.children.get(this.fold(name));
    if (there?.node.kind === 'folder' && there.node.children.size > 0) {
      throw new Error(`${path}: a folder with something in it`);
    }
    // The existing spelling stays, as on real disks that ignore case.
    folder.children.set(this.fold(name), { name: there?.name ?? name, node });
    folder.mtimeMs = folder.ctimeMs = this.now();
  }

  /** Removes a name and returns its node. */
  take(path: string): Node {
    const folder = this.#folderOf(path);
    const key = this.fold(path.slice(path.lastIndexOf('/') + 1));
    const there = folder.children.get(key);
    if (there === undefined) throw new Error(`${path}: not there`);
    folder.children.delete(key);
    folder.mtimeMs = folder.ctimeMs = this.now();
    return there.node;
  }

  create(kind: FileKind, what: { bytes?: Uint8Array; target?: string } = {}): Node {
    const nowMs = this.now();
    return {
      ino: this.#inodes.next++,
      kind,
      birthtimeMs: nowMs,
      mtimeMs: nowMs,
      ctimeMs: nowMs,
      executable: kind === 'folder',
      isPrivate: false,
      content: { bytes: what.bytes ?? new Uint8Array(0) },
      target: what.target ?? '',
      children: new Map(),
    };
  }

  now(): number {
    const nowMs = this.#clock.wallMs();
    return nowMs - (nowMs % this.#granularityMs);
  }

  /** Returns a key that is equal for different spellings of the same name. */
  fold(name: string): string {
    const normal = this.traits.normalises ? name.normalize('NFC') : name;
    return this.traits.caseInsensitive ? normal.toLowerCase() : normal;
  }

  #folderOf(path: string): Node {
    const folder = this.find(parentOf(path));
    if (folder?.kind !== 'folder') throw new Error(`${path}: no such folder`);
    return folder;
  }
}

function toBytes(text: string | Uint8Array): Uint8Array {
  return typeof text === 'string' ? Uint8Array.from(Buffer.from(text, 'utf8')) : text.slice();
}
