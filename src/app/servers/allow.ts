/**
 * `wn anchor allow`: lets an anchor host a workspace, by a ticket. Works offline. The first member
 * that syncs sends the data; the anchor checks that member's right against the ticket's root
 * capability.
 */
import { closeSync, openSync, statSync, type Stats } from 'node:fs';
import { decodeTicket, redeemTicket, type Ticket } from '../../caps/ticket.js';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { shell } from '../../core/hints/commandLine.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { loadNativeCalls } from '../../node/disk/nativeCalls.js';
import type { Context } from '../workspace/context.js';
import { AnchorFolder } from './anchorFolder.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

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

/** Throws `not_found`, `invalid_ticket`, `expired` or `denied`. */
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
export async function asOwner<T>(
  root: string,
  { uid, gid }: Stats,
  work: () => Promise<T>,
): Promise<T> {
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
    address: base === null ? null : `${base}/${showId(workspace)}`,
    expires: exp === null ? null : showWallTime(exp),
    renewed,
  };
}
