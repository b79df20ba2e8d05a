/**
 * Finds the files that a compiled module gets: those that its arguments name, and no others. The
 * module sees the folder in which it was submitted as `/`, and all paths here start at that folder.
 */
import { statSync } from 'node:fs';
import { isAbsolute, posix, resolve } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import type { Replica } from '../../repo/replica.js';
import { joinPath, parentPath, whyUnsafePath } from '../../tree/paths/names.js';
import { LocalPaths } from '../../tree/private/localPaths.js';
import { versionOnDisk } from '../../tree/scan/fileSecrets.js';
import { secretCheckOf, uncommittedSecret } from '../../tree/scan/secretCheck.js';
import { hashOfFile, readFileBytes } from '../../tree/text/fileBytes.js';
import { renderNode } from '../../tree/text/renderFile.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { BytesOrPieces } from '../engine/fileContent.js';
import { MODULE_FILES_BYTES_MAX, MODULE_FILES_MAX } from '../engine/limits.js';
import { JOBS_FOLDER } from '../model/job.js';
import { presentPath } from '../../tree/paths/typedPath.js';
import { spellingInView } from '../../repo/spelling.js';

/** How a module is called. */
export interface ModuleCall {
  readonly args: readonly string[];
  /** The folder of the workspace in which the module was submitted. */
  readonly folder: string;
  /** True if it waits for other jobs, which may still write its files. */
  readonly isAfterOthers: boolean;
  /** Gets each named file that goes into the job although a rule ignores it. */
  readonly onIgnored?: (path: string) => void;
  /** True if the user has let in the secrets of the files that the command line names exactly. */
  readonly takesSecrets?: boolean;
}

/** Files by path. A path that ends in a slash is a folder, and has no bytes. */
class InputFiles {
  readonly files = new Map<string, BytesOrPieces>();
  private bytes = 0;

  constructor(private readonly tooLarge: (limits: string) => WnError) {}

  /** Checks the limits before it reads the file. */
  add(path: string, size: number, read: () => BytesOrPieces): void {
    if (this.files.has(path)) return;
    this.bytes += size;
    if (this.bytes > MODULE_FILES_BYTES_MAX || this.files.size === MODULE_FILES_MAX) {
      throw this.tooLarge(`${MODULE_FILES_MAX} files with ${MODULE_FILES_BYTES_MAX / 2 ** 20} MiB`);
    }
    this.files.set(path, read());
  }

  addFolder(path: string): void {
    if (path !== '') this.add(`${path}/`, 0, () => new Uint8Array());
  }
}

/** The arguments, and the values of those like `--in=a.txt`. A lone `.` or `/` is seldom a path. */
function possiblePaths(args: readonly string[]): readonly string[] {
  const words = args.flatMap((word) => [word, word.slice(word.indexOf('=') + 1)]);
  return [...new Set(words)].filter((word) => !/^(\.|\/*)$/.test(word));
}

/** The path that a word means to the module. Null if no file of a workspace could be there. */
function pathInModule(word: string): string | null {
  const path = posix.normalize(word).replace(/^\/|\/$/g, '');
  if (path === '.' || path === '') return '';
  return whyUnsafePath(path) === null ? path : null;
}

function inWorkspace({ folder }: ModuleCall, path: string): string {
  return path === '' ? folder : joinPath(folder, path);
}

/**
 * Reads the named files as they are saved now. For a job that waits for others, it leaves the
 * committed ones to `withCommittedInputs`. Throws `usage` for a file that the module couldn't
 * reach, `secret`, and `too_large`.
 */
export function readSavedInputs(
  repository: Repository,
  call: ModuleCall,
): ReadonlyMap<string, BytesOrPieces> {
  const { replica, location } = repository;
  const { dir } = repository.own;
  const inputs = new InputFiles(
    (limits) =>
      new WnError('too_large', 'the files that the arguments name are too large for a module', {
        safe: 'nothing was submitted',
        hint: `a module may get ${limits}: split the work into several jobs`,
      }),
  );
  const local = new LocalPaths(replica.ports.storage, dir);
  const check = secretCheckOf(repository.own);
  const hasLocalEdits = (path: string): boolean =>
    dir.stat(path)?.kind === 'file' &&
    local.hasEditsOf(path) &&
    committedHash(replica, path) !== hashOfFile(dir, path);
  const stored = (path: string): string => presentPath(repository.own, inWorkspace(call, path));
  const addFile = (path: string, stat: FileStat, isNamed: boolean): void => {
    const whole = stored(path);
    const isMeant = isNamed && call.takesSecrets === true;
    const file = versionOnDisk(dir, whole, stat);
    inputs.add(path, stat.size, () => savedContent(dir, whole, stat.size));
    const secret = isMeant ? null : uncommittedSecret(repository.own, file, check);
    const isAsCommitted = (): boolean => committedHash(replica, whole) === hashOfFile(dir, whole);
    if (secret === null || isAsCommitted()) {
      if (call.isAfterOthers && isAsCommitted()) inputs.files.delete(path);
      return;
    }
    if (isNamed) throw check.refusal([secret]);
    inputs.files.delete(path);
    if (!call.isAfterOthers) addCommitted(inputs, replica, path, whole);
  };
  const add = (path: string, isNamed: boolean): void => {
    const whole = stored(path);
    const stat = dir.stat(whole);
    const isCommitted = whole === '' || replica.view.entry(whole) !== null;
    if (stat === null || (!isNamed && whole === JOBS_FOLDER)) return;
    const isLocal = isCommitted ? hasLocalEdits(whole) : local.has(whole, stat.kind === 'folder');
    if (isLocal && !isNamed && !call.isAfterOthers) addCommitted(inputs, replica, path, whole);
    if (isLocal && (!isNamed || stat.kind === 'folder')) return;
    if (stat.kind === 'folder') {
      inputs.addFolder(path);
      const names = (dir.list(whole) ?? []).map(({ name }) => name).sort();
      for (const name of names) if (whyUnsafePath(name) === null) add(joinPath(path, name), false);
    } else if (stat.kind === 'file') {
      addFile(path, stat, isNamed);
      if (isLocal) call.onIgnored?.(path);
    } else if (isNamed) {
      throw new WnError('usage', `${path} is a link or a device, and a module gets only files`, {
        safe: 'nothing was submitted',
        hint: 'name the file itself',
      });
    }
  };
  for (const word of possiblePaths(call.args)) {
    const path = pathInModule(word);
    if (path !== null) {
      // The module may want to create this file, so it needs the folder.
      const parent = parentPath(path);
      if (dir.stat(stored(parent))?.kind === 'folder') inputs.addFolder(parent);
      add(path, true);
    }
    if (path !== null && dir.stat(stored(path)) !== null) continue;
    // An absolute path outside of the workspace may be just text, such as a pattern to search for.
    const file = resolve(location.root, call.folder, word);
    const isMeant = !isAbsolute(word) || pathInside(location.root, file) !== null;
    if (isMeant && isFile(file)) throw unreached(word);
  }
  return inputs.files;
}

/** Reading a large file throws `busy` if it has changed since this call. */
function savedContent(dir: WorkDir, path: string, size: number): BytesOrPieces {
  const file = readFileBytes(dir, path, size);
  if (file === null) return new Uint8Array();
  return file.bytes ?? { byteLength: size, pieces: () => file.pieces() };
}

function isFile(path: string): boolean {
  // An argument can be any text, such as one that is too long for a path.
  return tryOr(false, () => statSync(path).isFile());
}

/** Null if there is no committed file at this path, or its content hasn't arrived. */
export function committedHash(replica: Replica, path: string): string | null {
  const entry = replica.view.entry(path);
  const rendered = entry && renderNode(replica, entry.node, path);
  return rendered?.type === 'file' ? rendered.hash : null;
}

/**
 * Adds the named files as they are committed now, if `saved` lacks them and the submitter may read
 * them. Throws `unreachable` while the content of one hasn't arrived, and `invalid` if they are too
 * large.
 */
export function withCommittedInputs(
  replica: Replica,
  call: ModuleCall,
  saved: ReadonlyMap<string, BytesOrPieces>,
  mayRead: (path: string) => boolean,
): ReadonlyMap<string, BytesOrPieces> {
  const inputs = new InputFiles(
    (limits) => new WnError('invalid', `its arguments name more than ${limits}`),
  );
  for (const [path, content] of saved) inputs.add(path, content.byteLength, () => content);
  const add = (path: string): void => {
    const whole = spellingInView(replica.view, inWorkspace(call, path));
    const children = replica.view.children(whole);
    if (children !== null) {
      if (mayRead(whole)) inputs.addFolder(path);
      for (const child of children) if (child.path !== JOBS_FOLDER) add(joinPath(path, child.name));
      return;
    }
    if (mayRead(whole)) addCommitted(inputs, replica, path, whole);
  };
  for (const path of possiblePaths(call.args).map(pathInModule)) if (path !== null) add(path);
  return inputs.files;
}

/** Adds nothing unless a file is committed at `whole`, its path in the workspace. */
function addCommitted(inputs: InputFiles, replica: Replica, path: string, whole: string): void {
  const entry = replica.view.entry(whole);
  if (entry?.type !== 'file') return;
  const rendered = renderNode(replica, entry.node, whole);
  if (rendered?.type !== 'file') throw new WnError('unreachable', `${whole} has not arrived yet`);
  inputs.add(path, rendered.size, () => ({ byteLength: rendered.size, pieces: rendered.pieces }));
}

function unreached(word: string): WnError {
  return new WnError('usage', `the module couldn't open ${word}: it sees only the current folder`, {
    safe: 'nothing was submitted',
    hint: 'submit in a folder of the workspace that has the file, and write its path from there',
  });
}
