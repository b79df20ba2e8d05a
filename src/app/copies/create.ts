/**
 * Makes a repository: the folder, its data, the device's key and the genesis commit. After a
 * failure, it removes what it made.
 */
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { encodeRecoveryKey } from '../../caps/recovery.js';
import { utf8 } from '../../core/bytes.js';
import { corrected, wn } from '../../core/hints/commandLine.js';
import { signerFromSeed } from '../../core/model/crypto.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import { NAME_BYTES_MAX } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import { ensureFolderDurably, removeEmptyFolders } from '../../node/disk/durable.js';
import { ignoringSystemErrors, toFileError } from '../../node/disk/faults.js';
import { gitDataAround, gitFolder, gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import { createPrivateFolder } from '../../node/disk/trustedRoot.js';
import { createWorkspace } from '../../repo/create.js';
import { storeCopyUmask } from '../../tree/snapshot/copyUmask.js';
import type { Context } from '../workspace/context.js';
import {
  locationInGitFolder,
  assignWorktreeDataFolder,
  madeRepositoryAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import {
  deviceKey,
  recordDeviceHome,
  createDiskPorts,
  deviceSigner,
  type DiskPorts,
} from '../workspace/repository.js';
import { FOLDER_MARKER } from '../workspace/markedCopy.js';
import { announceDataBesideFiles, isWriteRefused } from '../workspace/sandbox.js';
import { writeSecretFile } from '../workspace/secretFile.js';
import { warnOfSyncPrograms } from '../workspace/syncPrograms.js';
import { pathInside, relativeWithSlashes, resolveTyped } from '../../node/disk/nativePaths.js';
import { confirmPlace } from './nesting.js';
import { newRecoveryKeyFile, noteRecoveryKeyFile } from './recoveryKeyPlace.js';
import { withDataSetAside } from './setDataAside.js';

const OTHER_FOLDER = safeAndNext('nothing was changed', 'name another folder');
const OTHER_KEY_FILE = safeAndNext('nothing was made', 'name another: --recovery-key FILE');

export interface InitOptions {
  readonly folder: string;
  readonly name?: string | undefined;
  readonly recoveryKey?: string | undefined;
  readonly noRecoveryKey: boolean;
  readonly here: boolean;
  /** Keeps the data out of Git's folder. */
  readonly sandbox?: boolean;
  /** Marks the genesis commit, as an import needs. */
  readonly saltPrefix?: Uint8Array;
}

export interface CreatedWorkspace {
  readonly location: RepositoryLocation;
  readonly recoveryKey: string | null;
  /** Says where the history of a replaced workspace is. */
  readonly note?: string;
}

/** Makes a new workspace of the files of `former`. Throws like `withDataSetAside`. */
export function replaceWorkspace(
  context: Context,
  former: RepositoryLocation,
  options: InitOptions,
): Promise<CreatedWorkspace> {
  const { root: folder, data } = former;
  const sandbox = options.sandbox === true || data === join(folder, '.wn');
  const samePlace = { ...options, folder, here: true, sandbox };
  return withDataSetAside(context, former, () => makeWorkspace(context, samePlace));
}

/** Like `makeWorkspace`, but first warns of workspaces around and inside the folder. */
export async function initWorkspace(
  context: Context,
  options: InitOptions,
  isConfirmed: boolean,
): Promise<CreatedWorkspace> {
  const root = resolveTyped(context.cwd, options.folder);
  // Nobody should answer a question about a folder that is then refused.
  checkLocation(root, options.here, say`see: ${wn('status')}`);
  isNonEmptyFolder(root);
  await confirmPlace(context, root, isConfirmed);
  return makeWorkspace(context, options);
}

/** Throws `exists` or `usage`. */
export async function makeWorkspace(
  context: Context,
  options: InitOptions,
): Promise<CreatedWorkspace> {
  const root = resolveTyped(context.cwd, options.folder);
  const location = await prepareLocation(context, root, options.here, options.sandbox);
  try {
    const recovery = prepareRecoveryKey(context, root, options);
    const name = workspaceName(options, root);
    const key = await deviceKey(context, null);
    const ports = await location.openPorts();
    const replica = await createWorkspace(ports, signerFromSeed(key.seed), {
      name,
      deviceName: key.name,
      recovery: recovery && signerFromSeed(recovery.seed).publicKey,
      saltPrefix: options.saltPrefix,
    });
    if (recovery !== null) {
      const text = encodeRecoveryKey({ ws: replica.ws, name, seed: recovery.seed });
      await writeSecretFile(recovery.file, text, OTHER_KEY_FILE);
      await noteRecoveryKeyFile(ports.storage, recovery.file);
    }
    await replica.close();
    await warnOfSyncPrograms(context, location);
    return {
      location,
      recoveryKey: recovery === null ? null : relativeWithSlashes(context.cwd, recovery.file),
    };
  } catch (error) {
    location.discard();
    throw error;
  }
}

/** Throws `usage` if the name is too long for a ticket. */
function workspaceName({ name }: InitOptions, root: string): string {
  if (name === undefined) return basename(root) || 'workspace';
  if (name !== '' && utf8(name).byteLength <= NAME_BYTES_MAX) return name;
  throw new WnError('usage', `a workspace’s name has 1 to ${NAME_BYTES_MAX} bytes`, {
    safe: 'nothing was made',
    hint: 'give another, or leave out --name: then it is the folder’s',
  });
}

export interface NewLocation extends RepositoryLocation {
  /** Call it once. Also records the device's home and the umask in the data. */
  readonly openPorts: () => Promise<DiskPorts>;
  /** Closes the ports' files, then removes the data and the folders that were made for it. */
  readonly discard: () => void;
}

/**
 * Throws `exists` or `usage` if no workspace can be made at `root`. `advice` is for a folder that is
 * one already. Returns the Git folder of its work tree, and what an earlier attempt has left in that.
 */
export function checkLocation(
  root: string,
  here: boolean,
  advice: UserText,
): { readonly git: string | null; readonly there: RepositoryLocation | null } {
  if (madeRepositoryAt(root) !== null) {
    const removed = say`its folder was removed, but its history is kept; to get its files back, run in this Git checkout: ${wn('status')}`;
    throw new WnError('exists', `${root} is a wn workspace already`, {
      safe: 'nothing was changed',
      hint: existsSync(root) ? advice : removed,
    });
  }
  if (gitDataAround(root) === root) {
    throw new WnError('usage', `${root} is a Git repository, not a plain folder`, {
      hint: OTHER_FOLDER,
    });
  }
  const top = existsSync(root) ? gitWorkTreeRoot(root) : gitWorkTreeRoot(dirname(root));
  if (top === root && !here) {
    throw new WnError('usage', 'this is the top of a Git work tree', {
      hint: say`make a workspace of a folder in it (${wn('init', ['work'])}), or of all of it: ${corrected('init', { flags: { here: true } })}`,
    });
  }
  const git = top === null ? null : gitFolder(top);
  const there = top === null || git === null ? null : locationInGitFolder(top, git);
  if (there !== null && existsSync(join(there.data, 'format'))) {
    throw new WnError('exists', 'this Git work tree has a wn workspace already', {
      safe: 'nothing was changed',
      hint: 'a work tree can have only one, so name a folder outside of it',
    });
  }
  return { git, there };
}

/**
 * Makes the folder and its data folder. In a Git work tree, the data folder is inside the Git
 * folder, unless that is read-only or `sandbox` is set.
 */
export async function prepareLocation(
  context: Context,
  root: string,
  here: boolean,
  sandbox = false,
): Promise<NewLocation> {
  const { git, there } = checkLocation(root, here, say`see: ${wn('status')}`);
  const made = makeRoot(root);
  const hadMarker = existsSync(join(root, FOLDER_MARKER));
  const discardFolders = (): void => {
    if (made.length > 0) removeAfterFailure(root);
    removeEmptyFolders(made.slice(1));
  };
  try {
    if (there !== null) rmSync(there.data, { recursive: true, force: true });
    const data = await chooseDataFolder(root, git, sandbox);
    let ports: DiskPorts | undefined;
    const signer = deviceSigner(context, { root, data });
    const openPorts = async (): Promise<DiskPorts> => {
      ports = Object.assign(createDiskPorts(context, { root, data }), { signer });
      await recordDeviceHome(context, ports);
      await storeCopyUmask(ports.storage, context.umask ?? process.umask());
      return ports;
    };
    const discard = (): void => {
      // FUSE and NFS keep an open file under a hidden name, so its folder can't be removed.
      ports?.storage.close();
      removeAfterFailure(data);
      if (!hadMarker) removeAfterFailure(join(root, FOLDER_MARKER));
      discardFolders();
    };
    return { root, data, openPorts, discard };
  } catch (error) {
    discardFolders();
    throw error;
  }
}

/** Removes the files that a failed join or import has written into a folder that was empty. */
export function emptyFolder(root: string): void {
  for (const name of existsSync(root) ? readdirSync(root) : [])
    removeAfterFailure(join(root, name));
}

/** Removes a folder and ignores file system errors, which would hide the original failure. */
function removeAfterFailure(folder: string): void {
  ignoringSystemErrors(() => rmSync(folder, { recursive: true, force: true, maxRetries: 2 }));
}

/**
 * Makes missing folders, with the user's default permissions. Returns them, innermost first. Throws
 * `exists` if a file is there.
 */
function makeRoot(root: string): readonly string[] {
  isNonEmptyFolder(root);
  try {
    return ensureFolderDurably(root, 0o777);
  } catch (error) {
    throw toFileError(error, root, { hint: OTHER_FOLDER });
  }
}

async function chooseDataFolder(
  root: string,
  git: string | null,
  sandbox: boolean,
): Promise<string> {
  try {
    if (git !== null && !sandbox) return await makeDataInGitFolder(root, git);
  } catch (error) {
    if (!isWriteRefused(error)) throw error;
  }
  const data = join(root, '.wn');
  await createPrivateFolder(data);
  await announceDataBesideFiles({ root, data });
  return data;
}

async function makeDataInGitFolder(root: string, git: string): Promise<string> {
  const kept = await assignWorktreeDataFolder(root);
  const data = kept ?? join(git, 'wn');
  await createPrivateFolder(data);
  const named = kept === null ? relativeWithSlashes(data, root) || '.' : root;
  writeFileSync(join(data, 'root'), `${named}\n`, { mode: 0o600, flush: true });
  return data;
}

/**
 * On a terminal, a new workspace gets a recovery key unless the user declines. Elsewhere it gets
 * one only if the user names a file for it.
 */
function prepareRecoveryKey(
  context: Context,
  root: string,
  options: InitOptions,
): { readonly file: string; readonly seed: Uint8Array } | null {
  if (options.noRecoveryKey || (options.recoveryKey === undefined && !context.interactive))
    return null;
  const file =
    options.recoveryKey === undefined
      ? newRecoveryKeyFile(root, context.env)
      : resolveTyped(context.cwd, options.recoveryKey);
  if (file === null) {
    throw new WnError('usage', 'wn can’t write a recovery key beside the folder or in your home', {
      safe: 'nothing was made',
      hint: 'add --recovery-key FILE, or --no-recovery-key',
    });
  }
  if (options.recoveryKey !== undefined && pathInside(root, file) !== null) {
    throw new WnError('usage', 'the recovery key would be inside the workspace', {
      safe: 'nothing was made',
      hint: 'name a file outside of it: --recovery-key FILE',
    });
  }
  if (existsSync(file))
    throw new WnError('exists', `${file} exists already`, { hint: OTHER_KEY_FILE });
  return { file, seed: context.rng.bytes(32) };
}

/** Throws `exists` unless the folder is missing or empty. */
export function checkEmpty(root: string, hint = 'name a new folder'): void {
  if (!isNonEmptyFolder(root)) return;
  throw new WnError('exists', `${root} is not empty`, { safe: 'nothing was changed', hint: hint });
}

/** True if `root` is a folder that isn't empty. Throws `exists` if `root` is a file. */
export function isNonEmptyFolder(root: string): boolean {
  try {
    const stat = statSync(root, { throwIfNoEntry: false });
    if (stat === undefined) return false;
    if (stat.isDirectory()) return readdirSync(root).length > 0;
  } catch (error) {
    throw toFileError(error, root, { hint: OTHER_FOLDER });
  }
  throw new WnError('exists', `${root} is no folder`, { hint: OTHER_FOLDER });
}
