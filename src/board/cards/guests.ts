/** The guests of a live workspace: phones and other browsers that have rights of their own. */
import { toHex, utf8 } from '../../core/bytes.js';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { isInvitation, type Ticket } from '../../caps/ticket.js';
import type { Decider } from '../../consensus/driver/decider.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { acceptInvitation } from '../../app/group/roster/invitations.js';
import { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { wouldAdmitTicket } from '../../app/rights/tickets.js';
import { CapHolderLookup } from '../../app/rights/holders.js';
import { allCaps, capsInForce } from '../../app/rights/chains.js';
import { addGuest, guestsOf, openGuest, removeGuest } from '../../app/workspace/guest.js';
import type { FileCatalog } from './catalog.js';
import { BoardSession, type EventFeed } from './session.js';

export class GuestSessions {
  private readonly open = new Map<string, BoardSession>();

  constructor(
    private readonly live: LiveWorkspace,
    private readonly news: EventFeed,
    private readonly catalog: FileCatalog,
    /** How guests reach the consensus group. */
    private readonly hostDecider: Decider,
  ) {}

  /**
   * Opens the stored guests that still have rights, and deletes the others. Returns them by the
   * session id that `add` has stored.
   */
  async enterAll(): Promise<ReadonlyMap<string, BoardSession>> {
    const { location, replica } = this.live.repository;
    const { storage } = replica.ports;
    const found = new Map<string, BoardSession>();
    for (const id of await guestsOf(storage)) {
      const session = await storage.read(`guests/${id}/session`);
      const guest = await this.enter(id);
      if (guest.isAdmitted() && session !== null) found.set(Buffer.from(session).toString(), guest);
      else removeGuest(location, id);
    }
    return found;
  }

  /**
   * Creates a guest with the rights of a ticket, and stores the browser's session id with it. Adds
   * a number to `name` if another device has that name. Null if the ticket gives no right here.
   */
  async add(ticket: Ticket, name: string, session: string): Promise<BoardSession | null> {
    const { context, repository } = this.live;
    if (!wouldAdmitTicket(repository.replica, ticket)) return null;
    const id = toHex(context.rng.bytes(8));
    const label = await this.live.write(async () => {
      const free = this.freeName(name);
      await addGuest(context, repository.location, id, free, ticket);
      const { storage } = repository.replica.ports;
      await storage.replace(`guests/${id}/session`, utf8(session));
      return free;
    });
    try {
      const guest = await this.enter(id);
      if (isInvitation(ticket))
        await acceptInvitation(guest.group, ticket, label, STRONG_TIMEOUT_MS);
      return guest;
    } catch (error) {
      await this.open.get(id)?.repository.close();
      this.open.delete(id);
      removeGuest(repository.location, id);
      throw error;
    }
  }

  /** Call this before the workspace closes, because guests share its index. */
  async close(): Promise<void> {
    for (const { repository } of this.open.values()) await repository.close();
  }

  private async enter(id: string): Promise<BoardSession> {
    const { context, repository: own } = this.live;
    const repository = await this.live.commit(() =>
      openGuest(context, own.location, own.replica, this.hostDecider, id),
    );
    const { replica } = repository;
    const isAdmitted = (): boolean => {
      const caps = replica.authority.actingCaps(replica.device, context.clock.wallMs());
      return [...caps].some(({ cap }) => hasRights(cap.act, RIGHT_BITS.read));
    };
    // The host's workspace notices the guest's commits like those of another process.
    const guest = new BoardSession(
      new LiveWorkspace(context, repository),
      this.news,
      this.catalog,
      isAdmitted,
      this.live,
    );
    guest.onSignOut = () => own.replica.ports.storage.remove(`guests/${id}/session`);
    this.open.set(id, guest);
    return guest;
  }

  /** False if the ticket gives no right here, or a device has already joined with it. */
  accepts(ticket: Ticket): boolean {
    const { replica } = this.live.repository;
    const own = ticket.caps.at(-1)?.id;
    // With the key of an admin's device, this machine could change the members.
    if (isInvitation(ticket) && hasRights(ticket.act, RIGHT_BITS.admin)) return false;
    return (
      wouldAdmitTicket(replica, ticket) && !allCaps(replica).some(({ cap }) => cap.prf === own)
    );
  }

  private freeName(name: string): string {
    const { replica } = this.live.repository;
    const holders = new CapHolderLookup(replica);
    const taken = new Set(capsInForce(replica).map(({ cap }) => holders.nameOf(cap.aud)));
    for (let number = 1; ; number++) {
      const free = number === 1 ? name : `${name}-${number}`;
      if (!taken.has(free)) return free;
    }
  }
}
