/**
 * What an operator does in an anchor's folder: `wn anchor allow`, `list`, `remove`, `owner` and
 * `restored`. The last four open no workspace, so they work on a damaged one and on a full disk.
 */
import { closeSync, existsSync, openSync, statSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import { decodeTicket, redeemTicket, type Ticket } from '../../caps/ticket.js';
import { toHex } from '../../core/bytes.js';
import { nullOn, orNull, safeAndNext, WnError } from '../../core/errors.js';
import { elsewhere, shell, wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { showWallTime } from '../../core/model/hlc.js';
import { parseDevice, showDevice, showId, type WorkspaceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { sleep } from '../../core/retry.js';
import { loadNativeCalls } from '../../node/disk/nativeCalls.js';
import { openDiskStorage } from '../../node/disk/storage.js';
import { diskSpaceAt, folderBytes, updateAnchorSpareFile } from '../../node/disk/room.js';
import { parseSshPublicKey } from '../../node/sshPublicKey.js';
import { readConfigIfValid } from '../../repo/config/api.js';
import { hasSeatFile, noteRestored, readSeat } from '../../repo/strong/api.js';
import { appendWorkspaceId } from '../remotes/connect/address.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { createDiskPorts } from '../workspace/repository.js';
import { CONFIG_FILE, quotaOf, readAnchorConfig, type AnchorConfig } from './anchorConfig.js';
import { AnchorFolder } from './anchorFolder.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

/** A running anchor looks for removals every ten seconds, and then waits for the workspace's users. */
const REMOVAL_WAIT_MS = 60_000;
const REMOVAL_POLL_MS = 100;
/** As many characters as the metrics show of an id. */
const ID_PREFIX_CHARS_MIN = 12;

export interface ListedWorkspace {
  readonly workspace: string;
  /** Null if its settings can't be read. */
  readonly name: string | null;
  readonly path: string;
  readonly bytes: number;
  readonly quotaBytes: number | null;
  /** True if the anchor was added to its consensus group. It may have been removed from it since. */
  readonly mayVote: boolean;
}

export interface AnchorListing {
  /** The largest first. */
  readonly workspaces: readonly ListedWorkspace[];
  /** Null if the disk doesn't say. */
  readonly freeBytes: number | null;
  readonly reserveBytes: number;
}

export function listWorkspaces(context: Context, root: string): Promise<AnchorListing> {
  return inAnchorFolder(context, root, async (folder) => {
    const config = readAnchorConfig(folder.root, context.clock);
    const workspaces = folder.hosted().map((workspace) => describe(folder, config, workspace));
    const { freeBytes, reserveBytes } = diskSpaceAt(folder.root);
    return {
      workspaces: workspaces.sort((a, b) => b.bytes - a.bytes),
      freeBytes: Number.isFinite(freeBytes) ? freeBytes : null,
      reserveBytes,
    };
  });
}

/** Throws `not_found`, `usage`, `interrupted` if `confirm` says no, and `busy`. */
export function removeWorkspace(
  context: Context,
  root: string,
  given: string,
  confirm: (workspace: ListedWorkspace) => Promise<boolean>,
): Promise<ListedWorkspace> {
  return inAnchorFolder(context, root, async (folder) => {
    const config = readAnchorConfig(folder.root, context.clock);
    const workspace = findWorkspace(folder, given);
    const listed = describe(folder, config, workspace);
    if (!(await confirm(listed))) throw new WnError('interrupted', 'nothing was removed');
    folder.beginRemoval(workspace);
    const { clock, interruption } = context;
    for (const startMs = clock.monotonicMs(); folder.removals().includes(workspace);) {
      const unlock = await folder.lock().catch(nullOn('busy'));
      if (unlock !== null) await folder.finishRemoval(workspace).finally(unlock);
      else if (interruption.signal.aborted) throw interruptedError('the anchor removes it anyway');
      else if (clock.monotonicMs() - startMs > REMOVAL_WAIT_MS) throw notRemovedError();
      else await sleep(clock, REMOVAL_POLL_MS, interruption.signal);
    }
    return listed;
  });
}

function notRemovedError(): WnError {
  return new WnError('busy', 'the running anchor hasn’t removed the workspace', {
    hint: 'restart the anchor, and it removes the workspace then',
  });
}

export interface AnchorOwners {
  /** Empty if the first device that sends the anchor's secret becomes the owner. */
  readonly owners: readonly string[];
}

/** With a `key`, makes that device the only owner first. Throws `usage`. */
export function showOrSetOwner(
  context: Context,
  root: string,
  key: string | undefined,
): Promise<AnchorOwners> {
  return inAnchorFolder(context, root, async (folder) => {
    const config = readAnchorConfig(folder.root, context.clock);
    if (key !== undefined) {
      const device = orNull(() => parseSshPublicKey(key)?.device ?? parseDevice(key));
      if (device === null) {
        throw new WnError('usage', `${key} isn’t the key of a device`, {
          safe: 'nothing was changed',
          hint: say`give the did:key:… that ${elsewhere(wn('id'))} prints on the new owner’s device`,
        });
      }
      if (config.owners !== null) {
        const file = join(folder.root, CONFIG_FILE);
        throw new WnError('usage', `${file} names the owners of this anchor`, {
          safe: 'nothing was changed',
          hint: 'change owners in that file, and send the anchor SIGHUP',
        });
      }
      updateAnchorSpareFile(folder.root);
      await folder.writeOwner(device);
    }
    const owners = config.owners ?? [folder.readOwner() ?? []].flat();
    return { owners: [...owners].map(showDevice) };
  });
}

export interface RestoredAnchor {
  readonly workspaces: readonly string[];
  /** Those of them whose files are copies. The anchor has no vote there until it is added again. */
  readonly mustRejoin: readonly string[];
}

/** Throws `busy` if the anchor runs, since it would go on voting. */
export function markAnchorRestored(context: Context, root: string): Promise<RestoredAnchor> {
  return inAnchorFolder(context, root, async (folder) => {
    const unlock = await folder.lock().catch(nullOn('busy'));
    if (unlock === null) {
      throw new WnError('busy', `the anchor in ${folder.root} runs already`, {
        safe: 'nothing was changed',
        hint: 'stop it at once, then run this command again',
      });
    }
    try {
      updateAnchorSpareFile(folder.root);
      const [workspaces, mustRejoin]: [string[], string[]] = [[], []];
      for (const workspace of folder.hosted()) {
        const ports = createDiskPorts(context, folder.locate(workspace));
        if (!(await noteRestored(ports))) continue;
        workspaces.push(showId(workspace));
        if ((await readSeat(ports)) === null) mustRejoin.push(showId(workspace));
      }
      return { workspaces, mustRejoin };
    } finally {
      unlock();
    }
  });
}

function inAnchorFolder<T>(
  { cwd }: Context,
  root: string,
  work: (folder: AnchorFolder) => Promise<T>,
): Promise<T> {
  const folder = new AnchorFolder(resolveTyped(cwd, root));
  if (!existsSync(folder.home)) {
    throw new WnError('not_found', `no anchor has run in ${folder.root}`, {
      safe: 'nothing was changed',
      hint: `give the --root of ${commandName('anchor')}, as a user who may read it`,
    });
  }
  return asOwner(folder.root, statSync(folder.root), () => work(folder));
}

function describe(folder: AnchorFolder, config: AnchorConfig, id: WorkspaceId): ListedWorkspace {
  const { root, data } = folder.locate(id);
  return {
    workspace: showId(id),
    name: nameOf(folder, id),
    path: root,
    bytes: folderBytes(data),
    quotaBytes: quotaOf(config, id),
    mayVote: orNull(() => hasSeatFile({ storage: openDiskStorage(data) })) ?? true,
  };
}

function nameOf(folder: AnchorFolder, workspace: WorkspaceId): string | null {
  return (
    orNull(() => readConfigIfValid(openDiskStorage(folder.locate(workspace).data)))?.name ?? null
  );
}

/** Members choose the names, so a name counts only if no id fits, and only if it is unique. */
function findWorkspace(folder: AnchorFolder, given: string): WorkspaceId {
  const all = [...folder.hosted(), ...folder.removals()];
  const isPrefix = given.length >= ID_PREFIX_CHARS_MIN;
  const byId = all.filter((id) => isPrefix && showId(id).startsWith(given.toLowerCase()));
  const [found, other] = byId.length > 0 ? byId : all.filter((id) => nameOf(folder, id) === given);
  if (found !== undefined && other === undefined) return found;
  const hint = safeAndNext(
    'nothing was changed',
    say`give an id from: ${wn('anchor list', { root: 'DIR' })}`,
  );
  throw found === undefined
    ? new WnError('not_found', `this anchor hosts no workspace ${given}`, { hint })
    : new WnError('usage', `${given} names several workspaces`, { hint });
}

export interface AllowResult {
  readonly workspace: string;
  readonly name: string;
  readonly path: string;
  /** The address for `wn remote add`. Null until the anchor has run once. */
  readonly address: string | null;
  /** The end of the ticket's right. Null for no end. */
  readonly expires: string | null;
  /** True if the anchor already hosted the workspace. Its right now comes from the new ticket. */
  readonly renewed: boolean;
}

/**
 * Lets an anchor host a workspace, by a ticket. Works offline. The first member that syncs sends the
 * data; the anchor checks that member's right against the ticket's root capability.
 * Throws `not_found`, `invalid_ticket`, `expired` or `denied`.
 */
export async function allowWorkspace(
  context: Context,
  folder: string,
  ticketText: string,
): Promise<AllowResult> {
  const root = resolveTyped(context.cwd, folder);
  const ticket = decodeTicket(ticketText, context.clock.wallMs());
  const owner = statSync(root, { throwIfNoEntry: false });
  // Doesn't create the folder: a misspelt path would make an anchor that nobody runs.
  if (owner === undefined) {
    throw new WnError('not_found', `there is no folder ${root}`, {
      safe: 'nothing was changed',
      hint: say`give the --root of the anchor, or make a new folder: ${shell`mkdir -m 700 DIR`}`,
    });
  }
  return asOwner(root, owner, () => addByTicket(context, new AnchorFolder(root), ticket));
}

/**
 * Runs `work` as the folder's owner if the current user is root. Otherwise the anchor's user
 * couldn't read the new files.
 */
async function asOwner<T>(root: string, { uid, gid }: Stats, work: () => Promise<T>): Promise<T> {
  const [own, ownGroup] = [process.geteuid?.(), process.getegid?.()];
  if (own !== 0 || ownGroup === undefined || uid === own) return work();
  // The standalone file unpacks its addon where only root can read it.
  await loadNativeCalls();
  try {
    switchUser(root, uid, gid);
    return await work();
  } finally {
    process.seteuid?.(own);
    process.setegid?.(ownGroup);
  }
}

/**
 * Switches the user, and checks that this user can read the program. Parts of it load only when
 * they are used.
 */
function switchUser(root: string, uid: number, gid: number): void {
  const [, program] = process.argv;
  try {
    process.setegid?.(gid);
    process.seteuid?.(uid);
    if (program !== undefined) closeSync(openSync(program, 'r'));
  } catch (error) {
    throw new WnError('unreadable', `can’t work as the owner of ${root} (user ${uid})`, {
      safe: 'nothing was changed',
      hint: 'install wn where that user can read it, then run the command again',
      cause: error,
    });
  }
}

async function addByTicket(
  context: Context,
  folder: AnchorFolder,
  ticket: Ticket,
): Promise<AllowResult> {
  const key = await folder.loadKey(context);
  const device = toHex(key.publicKey);
  const caps = redeemTicket(ticket, device, context.clock.wallMs(), context.rng);
  const exp = caps.at(-1)?.cap.exp ?? null;
  const { ws: workspace, name } = ticket;
  const { renewed } = await folder.add(context, key, { workspace, name, caps });
  const base = folder.readAddress();
  return {
    workspace: showId(workspace),
    name,
    path: folder.locate(workspace).root,
    address: base === null ? null : appendWorkspaceId(base, workspace),
    expires: exp === null ? null : showWallTime(exp),
    renewed,
  };
}
