/**
 * `wn board`: shows a workspace in browsers of this machine, and on phones, until it is
 * interrupted.
 */
import { createHmac } from 'node:crypto';
import { FileCatalog } from './cards/catalog.js';
import { BoardPairing } from './cards/pairing.js';
import { GuestSessions } from './cards/guests.js';
import { BoardSession, EventFeed } from './cards/session.js';
import { pollGroupDecisions } from '../app/live/liveGroup.js';
import { LiveWorkspace } from '../app/live/liveWorkspace.js';
import { BackgroundRemoteSync } from '../app/live/remoteSync.js';
import { ConflictWatch, watchPrivacyChanges, watchTakenOut } from '../app/trouble/watchTrouble.js';
import { autoCommitSavedFiles } from '../app/live/saves.js';
import { pushUnsentCommits } from '../app/remotes/catchUp.js';
import type { GrantEnd } from '../app/results/grantEnd.js';
import { planDelegation, type DelegationOptions } from '../app/rights/delegation.js';
import type { Context } from '../app/workspace/context.js';
import { deviceKey, openCurrentRepository } from '../app/workspace/repository.js';
import { WnError, messageAndHint } from '../core/errors.js';
import { BOARD_PORT_MIN, BOARD_PORTS, GROUP_POLL_INTERVAL_MS } from '../core/limits.js';
import { printText, say, type UserText } from '../core/phrase.js';
import { interfaceAddresses, INTERFACES_HIDDEN } from '../node/net/interfaces.js';
import { issueGuestTicket } from './guestAddress.js';
import { BoardLocator } from './locator.js';
import {
  BoardServer,
  type BoardListenOptions,
  type WorkspaceSite,
  type TlsCertAndKey,
} from './server.js';
import { BrowserSessions } from './signIn.js';
import { wn } from '../core/hints/commandLine.js';
import { tokenFromFlagOrEnv } from '../app/claims/token.js';

const LOOPBACK = '127.0.0.1';
/** The time for sending the last changes after Ctrl-C. */
const LAST_PUSH_MS = 1_000;
const TRIM_MEMORY_MS = 5_000;

export interface ServeBoardOptions {
  /** Null for the board that runs already, else the usual port, or a free one if that is taken. */
  readonly port: number | null;
  readonly phone: PhoneAccessOptions | null;
}

export interface PhoneAccessOptions extends DelegationOptions {
  /**
   * The host at which the phone reaches this machine. Null for its address in the local network.
   */
  readonly host: string | null;
  readonly tls: TlsCertAndKey | null;
}

/** The URLs that the command prints. Each has a one-time key that signs in one browser. */
export interface BoardSignInUrls {
  readonly address: string;
  readonly phone?: string;
  /** The end of the right that the phone or the browser gets. Absent if none does. */
  readonly end?: GrantEnd;
  /** True if another process serves the board, and this one ends. */
  readonly isOfOther?: boolean;
}

export async function serveBoard(
  context: Context,
  { port, phone }: ServeBoardOptions,
  ready: (addresses: BoardSignInUrls) => Promise<void>,
  warn: (text: UserText) => Promise<void>,
): Promise<void> {
  const repository = await openCurrentRepository(context);
  const { replica, location } = repository;
  const { seed } = await deviceKey(context, location);
  const { path, port: usual } = stableAddress(seed, replica.ws);
  using locator = new BoardLocator(replica.ports.storage, context.clock, seed);
  // A board under a claim makes its changes under that claim, so it can't stand in for another.
  const isUnderClaim = tokenFromFlagOrEnv(context, repository, undefined) !== undefined;
  const other = isUnderClaim ? null : await locator.findOther();
  const isOfOther = other !== null && (port === null || other.origin.endsWith(`:${port}`));
  if (isOfOther && phone === null)
    return ready({ address: `${other.origin}${path}?key=${other.key}`, isOfOther: true });

  const live = new LiveWorkspace(context, repository);
  const own = new BoardSession(live, new EventFeed(live), new FileCatalog(live));
  own.pairing = new BoardPairing(live, () => own.news.publish({ people: true }));
  const guests = new GuestSessions(live, own.news, own.catalog, own.group.decider);
  const enterAsOwn = (): Promise<BoardSession> => Promise.resolve(own);
  const signIn = new BrowserSessions<BoardSession>(context.clock, path, (key) =>
    locator.accepts(key) ? enterAsOwn : null,
  );
  const siteAt = (asked: string): Promise<WorkspaceSite | null> =>
    Promise.resolve(asked.startsWith(path) ? { path, signIn } : null);
  const board = new BoardServer({ clock: context.clock, siteAt });
  const listen = async (place: BoardListenOptions, tls?: TlsCertAndKey | null): Promise<string> => {
    const origin = await board.listen(place, tls);
    const [wanted] = place.ports;
    if (place.ports.length > 1 && Number(new URL(origin).port) !== wanted)
      await warn(
        `port ${wanted} is taken, so this board uses another; changes that still wait in a browser need port ${wanted}, so end the program that has it, and start the board again`,
      );
    return origin;
  };
  try {
    const ports = port === null ? [usual, 0] : [port];
    const advice = 'give a free port: --port N';
    const here = await listen({ host: LOOPBACK, ports, advice });
    await locator.announce(here);
    const address = `${here}${path}?key=${signIn.makeKey(enterAsOwn)}`;
    if (phone === null) await ready({ address });
    else {
      const options = { ...phone, path: phone.path === null ? null : repository.path(phone.path) };
      const { end } = planDelegation(repository.replica, options);
      for (const [session, guest] of await guests.enterAll()) signIn.admit(session, guest);
      const there = await listen(
        {
          host: phone.host ?? localAddress(),
          ports: [(port ?? usual) + 1, 0],
          advice: 'give a name or address of this machine: --host HOST',
        },
        phone.tls,
      );
      const key = signIn.makeKey(async (session) => {
        const ticket = await live.commit(() => issueGuestTicket(repository, options));
        return guests.add(ticket, 'phone', session);
      });
      await ready({ address, phone: `${there}${path}?key=${key}`, end });
    }
    await keepCurrent(own, warn);
  } finally {
    await board.close();
    await own.pairing.cancel();
    await guests.close();
  }
}

/** Commits saved files, syncs, and sends change events to the open pages, until Ctrl-C. */
async function keepCurrent(
  { context, repository, live, group, news, catalog, token }: BoardSession,
  warn: (text: UserText) => Promise<void>,
): Promise<void> {
  if (token !== undefined)
    await warn(
      say`under a claim, the board doesn’t commit saved files; for those, run ${wn('commit')}`,
    );
  else
    autoCommitSavedFiles(
      live,
      new ConflictWatch(live, () => news.publish({ trouble: true })),
      (problem) => {
        const { message, hint } = problem;
        news.publish({ notice: { message, ...(hint !== undefined && { hint: printText(hint) }) } });
        return warn(messageAndHint(problem));
      },
    );
  new BackgroundRemoteSync(live, warn).start();
  pollGroupDecisions(live, async () => {
    // Polls the consensus group for claims only if a page is open and the workspace uses the group.
    if (news.hasListeners && repository.replica.strong.index > 0)
      await group.poll(GROUP_POLL_INTERVAL_MS);
  });
  watchTakenOut(live, warn);
  watchPrivacyChanges(live, warn);
  // Reads the files before the first search needs them. If this fails, the search tries again.
  live.start(async () => void (await catalog.current().catch(() => null)));
  live.start(async () => {
    await context.trimMemory?.();
    return TRIM_MEMORY_MS;
  });
  try {
    await news.run(context.interruption.signal);
  } finally {
    await live.close();
  }
  await pushUnsentCommits(context, repository, live.shared, LAST_PUSH_MS);
}

/**
 * Derives the board's port and path from the device's key. They are the same at each start, because
 * browsers store drafts by address. The path is secret, so that the browser doesn't send the
 * session cookie to other programs on this machine.
 */
function stableAddress(
  seed: Uint8Array,
  workspace: string,
): { readonly path: string; readonly port: number } {
  const hash = createHmac('sha256', seed).update(`wn board ${workspace}`).digest();
  const port = BOARD_PORT_MIN + (hash.readUInt32BE(0) % BOARD_PORTS);
  return { path: `/${hash.toString('hex', 4, 12)}/`, port };
}

/** Interfaces of containers and virtual machines, which a phone can't reach. */
const VIRTUAL = /^(docker|br-|veth|virbr|vmnet|vbox|tun|tap|utun|wg|zt|tailscale)/i;
const PRIVATE = /^(192\.168\.|10\.|172\.(1[6-9]|2\d|3[01])\.)/;

/** This machine's address in the local network. Throws `unreachable` if it is in none. */
function localAddress(): string {
  const all = interfaceAddresses();
  if (all === null) {
    throw new WnError('unreachable', INTERFACES_HIDDEN, {
      safe: 'nothing is served',
      hint: 'name this machine’s address: --host ADDRESS',
    });
  }
  const found = all
    .filter(({ name, internal, family }) => !VIRTUAL.test(name) && !internal && family === 'IPv4')
    .map(({ address }) => address);
  const address = found.find((one) => PRIVATE.test(one)) ?? found[0];
  if (address !== undefined) return address;
  throw new WnError('unreachable', 'this machine is in no network that a phone could reach', {
    safe: 'nothing is served',
    hint: 'connect it, or name its address: --host ADDRESS',
  });
}
