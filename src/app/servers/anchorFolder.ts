/**
 * The root folder of an anchor:
 *
 *   anchor.json    the operator's settings (`anchorConfig.ts`)
 *   device/        the anchor's own key
 *   address        the address that it printed at its last start
 *   secret         the secret in that address, until the anchor has an owner
 *   owner          the device that sent the secret, or that `wn anchor owner` named
 *   spare.bin      space that is freed when the disk is full (`node/disk/room.ts`)
 *   lock           held while the anchor runs
 *   WORKSPACE/.wn  a copy without files, for each hosted workspace
 *   WORKSPACE.frozen    an empty file, after `wn anchors remove` has ended the anchor's right there
 *   WORKSPACE.removed   an empty file, until that copy is deleted
 */
import { timingSafeEqual } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fromBase32, toBase32, toHex, utf8 } from '../../core/bytes.js';
import { orNull, tryOr, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { sha256 } from '../../core/model/crypto.js';
import {
  parseDevice,
  parseId,
  showDevice,
  showId,
  type DeviceId,
  type WorkspaceId,
} from '../../core/model/ids.js';
import type { Rng } from '../../core/ports.js';
import {
  createFileIfAbsent,
  FILE_MODE,
  fsyncFolder,
  fsyncFolderSync,
  replaceFileAtomically,
} from '../../node/disk/durable.js';
import { toFileError, withFileErrors } from '../../node/disk/faults.js';
import { tryLock } from '../../node/disk/lock.js';
import { readText } from '../../node/disk/readFile.js';
import { createPrivateFolder } from '../../node/disk/trustedRoot.js';
import type { NamedDeviceKey } from '../../node/home.js';
import { createEmptyReplica } from '../../repo/create.js';
import { writeJoinCredentials } from '../../repo/config/api.js';
import { ANCHOR_SECRET_BYTES } from '../remotes/connect/address.js';
import type { HostingRequest } from '../remotes/hostRequest.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { deviceKeyIn, createDiskPorts } from '../workspace/repository.js';

const REMOVED = '.removed';

export class AnchorFolder {
  constructor(readonly root: string) {}

  /** The anchor's `WN_HOME`. */
  get home(): string {
    return join(this.root, 'device');
  }

  /** Creates the key, and the folder, at first use. */
  loadKey(context: Context): Promise<NamedDeviceKey> {
    return deviceKeyIn(context, this.home);
  }

  /** Returns a function that unlocks. Throws `busy` if another anchor runs in this folder. */
  async lock(): Promise<() => void> {
    const file = join(this.root, 'lock');
    const unlock = await tryLock(file).catch((error: unknown) => {
      throw toFileError(error, file);
    });
    if (unlock !== null) return unlock;
    throw new WnError('busy', `another ${commandName('anchor')} runs with ${this.root}`, {
      safe: 'nothing was changed, and that one goes on',
      hint: 'stop it first, or give another --root',
    });
  }

  /** Null until the anchor has run once. */
  readAddress(): string | null {
    return readText(join(this.root, 'address'))?.trimEnd() ?? null;
  }

  async writeAddress(address: string): Promise<void> {
    if (this.readAddress() !== address) await this.replace('address', address);
  }

  readOwner(): DeviceId | null {
    const text = readText(join(this.root, 'owner'));
    return text === null ? null : orNull(() => parseDevice(text.trimEnd()));
  }

  async writeOwner(device: DeviceId): Promise<void> {
    await this.replace('owner', showDevice(device));
    this.spendSecret();
  }

  /** Makes the secret at first use. Null once an owner is stored. */
  async loadSecret(rng: Rng): Promise<string | null> {
    if (existsSync(join(this.root, 'owner'))) this.spendSecret();
    else if (this.readSecret() === null)
      await this.replace('secret', toBase32(rng.bytes(ANCHOR_SECRET_BYTES)));
    return this.readSecret();
  }

  /** Old logs keep the secret, so it must not count again if the anchor ever loses its owners. */
  spendSecret(): void {
    const file = join(this.root, 'secret');
    if (existsSync(file)) withFileErrors(file, () => rmSync(file, { force: true }));
  }

  /** Null for a damaged file, too, since an empty secret would let everybody in. */
  private readSecret(): string | null {
    const text = readText(join(this.root, 'secret'))?.trimEnd() ?? '';
    return orNull(() => fromBase32(text))?.byteLength === ANCHOR_SECRET_BYTES ? text : null;
  }

  private async replace(name: string, line: string): Promise<void> {
    const file = join(this.root, name);
    await replaceFileAtomically(file, utf8(`${line}\n`)).catch((error: unknown) => {
      throw toFileError(error, file);
    });
  }

  /**
   * For an anchor whose settings name no owners: the first device that sends the secret becomes its
   * owner. Returns true for that device, which needs no secret from then on.
   */
  async claimOwnership(device: DeviceId, sent: string | null): Promise<boolean> {
    const secret = this.readSecret();
    if (secret !== null && sent !== null && isSameSecret(secret, sent)) {
      await createFileIfAbsent(join(this.root, 'owner'), utf8(`${showDevice(device)}\n`));
      this.spendSecret();
    }
    return this.readOwner() === device;
  }

  /** Where a workspace is, or would be. */
  locate(workspace: WorkspaceId): RepositoryLocation {
    const root = join(this.root, showId(workspace));
    return { root, data: join(root, '.wn') };
  }

  /** The reverse of `locate`. */
  workspaceAt({ root }: RepositoryLocation): WorkspaceId {
    return parseId(basename(root));
  }

  /** True also if its folder is unreadable, so that opening the workspace reports the reason. */
  isHosted(workspace: WorkspaceId): boolean {
    const format = join(this.locate(workspace).data, 'format');
    const exists = tryOr(true, () => statSync(format, { throwIfNoEntry: false }) !== undefined);
    return exists && !existsSync(this.removalMark(workspace));
  }

  hosted(): readonly WorkspaceId[] {
    return readdirSync(this.root)
      .flatMap((name) => orNull(() => parseId(name)) ?? [])
      .filter((workspace) => this.isHosted(workspace));
  }

  /** True while the anchor takes no commits for the workspace. */
  isFrozen(workspace: WorkspaceId): boolean {
    return existsSync(this.frozenMark(workspace));
  }

  setFrozen(workspace: WorkspaceId, isFrozen: boolean): void {
    const mark = this.frozenMark(workspace);
    if (existsSync(mark) === isFrozen) return;
    withFileErrors(mark, () => {
      if (isFrozen) closeSync(openSync(mark, 'a', FILE_MODE));
      else rmSync(mark, { force: true });
      fsyncFolderSync(this.root);
    });
  }

  private frozenMark(workspace: WorkspaceId): string {
    return `${this.locate(workspace).root}.frozen`;
  }

  /** From now on, the workspace isn't hosted. The holder of the lock deletes its copy. */
  beginRemoval(workspace: WorkspaceId): void {
    const mark = this.removalMark(workspace);
    withFileErrors(mark, () => {
      closeSync(openSync(mark, 'a', FILE_MODE));
      fsyncFolderSync(this.root);
    });
  }

  removals(): readonly WorkspaceId[] {
    return readdirSync(this.root)
      .filter((name) => name.endsWith(REMOVED))
      .flatMap((name) => orNull(() => parseId(basename(name, REMOVED))) ?? []);
  }

  /** The mark goes last, so that a copy which is half deleted is never served. */
  async finishRemoval(workspace: WorkspaceId): Promise<void> {
    const { root } = this.locate(workspace);
    withFileErrors(root, () => rmSync(root, { recursive: true, force: true }));
    this.setFrozen(workspace, false);
    await fsyncFolder(this.root);
    withFileErrors(root, () => rmSync(this.removalMark(workspace), { force: true }));
    // A mark that came back would remove the workspace after an owner has added it again.
    await fsyncFolder(this.root);
  }

  private removalMark(workspace: WorkspaceId): string {
    return this.locate(workspace).root + REMOVED;
  }

  /**
   * Creates an empty copy of a workspace. If it is hosted already, only replaces the capability.
   */
  async add(
    context: Context,
    key: NamedDeviceKey,
    { workspace, name, caps }: HostingRequest,
  ): Promise<{ readonly renewed: boolean }> {
    const location = this.locate(workspace);
    const joining = { deviceName: key.name, caps };
    this.setFrozen(workspace, false);
    if (this.isHosted(workspace)) {
      await writeJoinCredentials(createDiskPorts(context, location).storage, joining);
      return { renewed: true };
    }
    if (existsSync(this.removalMark(workspace))) {
      throw new WnError('busy', 'the anchor is still removing that workspace', {
        safe: 'nothing was changed',
        hint: 'run the command again in a minute, while the anchor runs',
      });
    }
    // An interrupted attempt may have left a part of a copy.
    rmSync(location.data, { recursive: true, force: true });
    mkdirSync(location.root, { recursive: true, mode: 0o700 });
    await createPrivateFolder(location.data);
    const device = toHex(key.publicKey);
    const settings = { 'receive.materialise': false };
    const config = { workspace, name, device, remotes: [], settings };
    const replica = await createEmptyReplica(createDiskPorts(context, location), config, joining);
    await replica.close();
    return { renewed: false };
  }
}

/** Compares hashes, because the comparison in constant time needs equal lengths. */
function isSameSecret(a: string, b: string): boolean {
  return timingSafeEqual(sha256(utf8(a)), sha256(utf8(b)));
}
