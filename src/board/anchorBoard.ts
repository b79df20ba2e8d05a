/**
 * `wn anchor --board`: the boards of an anchor's workspaces. A ticket signs in one browser, which
 * becomes a device of its own with the ticket's rights.
 */
import { setMaxListeners } from 'node:events';
import { LiveWorkspace } from '../app/live/liveWorkspace.js';
import { orNull } from '../core/errors.js';
import { EventFeed, type BoardSession } from './cards/session.js';
import { FileCatalog } from './cards/catalog.js';
import { GuestSessions } from './cards/guests.js';
import { readBrowserTicket } from '../app/rights/tickets.js';
import type { BoardHost, RunningBoard } from '../app/servers/anchor.js';
import type { HostedWorkspace } from '../app/servers/anchorWorkspaces.js';
import { AnchorGuestRoute } from '../app/servers/guestRoute.js';
import type { Context } from '../app/workspace/context.js';
import { toWnError } from '../app/workspace/failure.js';
import { ANCHOR_GUEST_NAME } from '../app/workspace/guest.js';
import { repositoryFromReplica } from '../app/workspace/repository.js';
import { parseId, showId, type WorkspaceId } from '../core/model/ids.js';
import { LISTEN_FAILED_HINT } from '../node/net/listen.js';
import { BoardServer, type WorkspaceSite, type TlsCertAndKey } from './server.js';
import { BrowserSessions } from './signIn.js';

export interface AnchorBoardOptions {
  readonly host: string;
  readonly port: number;
  readonly tls: TlsCertAndKey | null;
  /** Reads the certificate's files again. */
  readonly readTls: () => TlsCertAndKey | null;
}

/** Serves a board for each workspace of the anchor. Calls `warn` with errors to log. */
export async function serveAnchorBoard(
  context: Context,
  anchor: BoardHost,
  { host, port, tls, readTls }: AnchorBoardOptions,
  warn: (text: string) => Promise<void>,
): Promise<RunningBoard> {
  const sites = new Sites(context, anchor, warn);
  const siteAt = (path: string): Promise<WorkspaceSite | null> => sites.at(path);
  const board = new BoardServer({ clock: context.clock, siteAt, hasOtherNames: true });
  const advice = `${LISTEN_FAILED_HINT}: --board HOST:PORT`;
  const address = await board.listen({ host, ports: [port], advice }, tls);
  const close = async (): Promise<void> => {
    await board.close();
    await sites.close();
  };
  const reload = (): void => {
    const renewed = readTls();
    if (renewed !== null) board.renew(renewed);
  };
  return { address, reload, close };
}

interface OpenSite extends WorkspaceSite {
  readonly close: () => Promise<void>;
}

class Sites {
  private readonly open = new Map<WorkspaceId, Promise<OpenSite>>();
  private readonly closing = new AbortController();

  constructor(
    private readonly context: Context,
    private readonly anchor: BoardHost,
    private readonly warn: (text: string) => Promise<void>,
  ) {
    // Each open board adds a listener, so many listeners aren't a leak.
    setMaxListeners(0, this.closing.signal);
    anchor.onRemoval(async (workspace) => {
      const site = this.open.get(workspace);
      this.open.delete(workspace);
      await (await site?.catch(() => null))?.close();
    });
  }

  /** Null for a workspace that the anchor doesn't host. */
  async at(path: string): Promise<WorkspaceSite | null> {
    const workspace = workspaceIn(path);
    if (workspace === null) return null;
    const known = this.open.get(workspace);
    if (known !== undefined) return known;
    const hosted = await this.anchor.workspaces.acquire(workspace);
    if (hosted === null) return null;
    // Another request may have opened the site meanwhile.
    if (this.open.has(workspace)) hosted.release();
    const opening = this.open.get(workspace) ?? this.enter(workspace, hosted);
    this.open.set(workspace, opening);
    opening.catch(() => this.open.delete(workspace));
    return opening;
  }

  async close(): Promise<void> {
    this.closing.abort();
    for (const site of this.open.values()) await (await site.catch(() => null))?.close();
  }

  private async enter(
    workspace: WorkspaceId,
    { shared, release }: HostedWorkspace,
  ): Promise<OpenSite> {
    const { context } = this;
    const onError = (error: unknown): void => void this.warn(toWnError(error).message);
    const location = this.anchor.workspaces.folder.locate(workspace);
    const repository = repositoryFromReplica(context, location, shared.replica);
    const live = new LiveWorkspace(context, repository, {
      shared,
      updateFiles: () => Promise.resolve(),
      onError,
    });
    const news = new EventFeed(live);
    const route = new AnchorGuestRoute(live, this.anchor.voters);
    const guests = new GuestSessions(live, news, new FileCatalog(live), route);
    const path = `/${showId(workspace)}/`;
    const signIn = new BrowserSessions<BoardSession>(context.clock, path, (key) => {
      const ticket = readBrowserTicket(key, context.clock.wallMs());
      if (ticket === null || !guests.accepts(ticket)) return null;
      return (session) => guests.add(ticket, ANCHOR_GUEST_NAME, session);
    });
    for (const [session, guest] of await guests.enterAll()) signIn.admit(session, guest);
    const ending = new AbortController();
    const running = news.run(AbortSignal.any([this.closing.signal, ending.signal])).catch(onError);
    const close = async (): Promise<void> => {
      ending.abort();
      await running;
      await live.close();
      await guests.close();
      release();
    };
    return { path, signIn, close };
  }
}

function workspaceIn(path: string): WorkspaceId | null {
  const name = path.split('/')[1] ?? '';
  return path.startsWith(`/${name}/`) ? orNull(() => parseId(name)) : null;
}
