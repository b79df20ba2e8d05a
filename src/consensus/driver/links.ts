/**
 * Connections to the other members of a group: one connection for each, dialled by either side and
 * reopened when lost. Frames for an unreachable member are dropped. The caller opens channels and
 * decides who is a member.
 *
 *   greeting = [member, id, seat]      the dialler, then the id and seat that it wants to reach
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { id, record, uint } from '../../core/encoding/codec.js';
import { rethrowIfBug } from '../../core/errors.js';
import { SYNC_ADMISSION_MS } from '../../core/limits.js';
import { REDIAL_BACK_OFF } from '../limits.js';
import type { Clock, Rng, SecureChannel } from '../../core/ports.js';
import { backOffMs } from '../../core/retry.js';
import { MEMBER_CODEC } from '../strong/configuration.js';
import type { Member, MemberId, Seat } from '../strong/types.js';
import { MemberConnection } from './memberConnection.js';
import { withFragmentation } from './pieces.js';

export interface MemberLinksOptions {
  readonly self: Member;
  readonly clock: Clock;
  readonly rng: Rng;
  /** Opens a channel to a member's device. Throws `WnError`. */
  readonly dial: (to: Member) => Promise<SecureChannel>;
  /** Returns true if this member knows the caller as a member. */
  readonly isMember: (caller: Member) => boolean;
  /** Handles a frame. Throws `invalid` if it is malformed; the connection is then closed. */
  readonly received: (frame: Uint8Array, from: Member) => void;
}

export class MemberLinks {
  private readonly links = new Map<MemberId, Link>();
  private closed = false;

  constructor(private readonly options: MemberLinksOptions) {}

  /** Connects to these members and drops connections to all others. */
  setMembers(members: readonly Member[]): void {
    if (this.closed) return;
    const others = members.filter(({ id }) => id !== this.options.self.id);
    const ids = new Set(others.map(({ id }) => id));
    for (const [id, link] of this.links) {
      if (ids.has(id)) continue;
      this.links.delete(id);
      link.close();
    }
    for (const member of others) this.link(member).reach(member);
  }

  /** Sends a frame, or drops it if there is no connection. */
  send(to: Member, frame: Uint8Array): void {
    this.links.get(to.id)?.send(frame);
  }

  /** Serves a connection that another member opened, until it ends. */
  async accept({ caller, id, seat, channel, frames }: IncomingMemberConnection): Promise<void> {
    const { self, isMember } = this.options;
    const isMeant = id === self.id && seat === self.seat;
    try {
      if (this.closed || !isMeant || !isMember(caller)) return;
      await this.link(caller).take(channel, frames, false);
    } catch (error) {
      // A broken or rejected connection is dialled again.
      rethrowIfBug(error);
    } finally {
      await channel.close();
    }
  }

  close(): void {
    this.closed = true;
    for (const link of this.links.values()) link.close();
    this.links.clear();
  }

  private link(member: Member): Link {
    return this.links.getOrInsertComputed(member.id, () => new Link(member, this.options));
  }
}

class Link {
  private connection: MemberConnection | null = null;
  private dialling = false;
  private failures = 0;
  private closed = false;
  private cancelDial: () => void = () => undefined;

  constructor(
    private member: Member,
    private readonly options: MemberLinksOptions,
  ) {}

  send(frame: Uint8Array): void {
    this.connection?.send(frame);
  }

  /** Dials the member unless it is connected. A member without an address must dial us instead. */
  reach(member = this.member): void {
    this.member = member;
    if (this.closed || this.dialling || this.connection !== null || this.member.address === '')
      return;
    this.dialling = true;
    this.cancelDial = this.options.clock.after(this.pauseMs(), () => {
      void this.dial().finally(() => {
        this.dialling = false;
        this.reach();
      });
    });
  }

  private pauseMs(): number {
    return this.failures === 0
      ? 0
      : backOffMs(REDIAL_BACK_OFF, this.failures + 1, this.options.rng);
  }

  private async dial(): Promise<void> {
    if (this.closed || this.connection !== null) return;
    this.failures += 1;
    const { dial, self } = this.options;
    try {
      const channel = withFragmentation(await dial(this.member));
      const { id, seat } = this.member;
      await channel.send(encodeCanonical(GREETING.encode({ caller: self, id, seat })));
      void this.take(channel, channel.frames(), true).catch(rethrowIfBug);
    } catch (error) {
      // During shutdown, `dial` may fail in any way because its resources are closed already.
      if (!this.closed) rethrowIfBug(error);
    }
  }

  /**
   * Receives frames on a new connection until it ends. If both members dialled at once, keeps the
   * connection that the member with the lower id opened and closes the other.
   */
  async take(
    channel: SecureChannel,
    frames: AsyncIterable<Uint8Array>,
    isOutgoing: boolean,
  ): Promise<void> {
    const { self, clock, received } = this.options;
    const isLower = self.id < this.member.id;
    const connection = new MemberConnection(channel, clock, isOutgoing === isLower);
    const old = this.connection;
    if (
      this.closed ||
      (old?.isDialledByLowerId === true && !connection.isDialledByLowerId && !old.isSilent)
    ) {
      connection.close();
      return;
    }
    this.connection = connection;
    old?.close();
    try {
      await connection.listen(frames, (frame) => {
        this.failures = 0;
        received(frame, this.member);
      });
    } finally {
      if (this.connection === connection) this.connection = null;
      this.reach();
    }
  }

  close(): void {
    this.closed = true;
    this.cancelDial();
    this.connection?.close();
  }
}

/** The dialler, and the member that it wants to reach. */
const GREETING = record('greeting', {
  caller: MEMBER_CODEC,
  id: uint('id of a member'),
  seat: id('seat', 8),
});

/** A connection opened by another member, after its greeting. */
export interface IncomingMemberConnection {
  readonly caller: Member;
  /** The member that the caller wants to reach. */
  readonly id: MemberId;
  readonly seat: Seat;
  readonly channel: SecureChannel;
  readonly frames: AsyncIterable<Uint8Array>;
}

/**
 * Reads the greeting of an incoming connection. Returns null and closes the channel if the caller's
 * device isn't the one that the greeting names, or if no greeting arrives in time.
 */
export async function readMemberGreeting(
  opened: SecureChannel,
  clock: Pick<Clock, 'after'>,
): Promise<IncomingMemberConnection | null> {
  const channel = withFragmentation(opened);
  const cancel = clock.after(SYNC_ADMISSION_MS, () => void channel.close());
  const frames = channel.frames()[Symbol.asyncIterator]();
  try {
    const first = await frames.next();
    if (first.done !== true) {
      const greeting = GREETING.decode(decodeCanonical(first.value));
      const rest = { [Symbol.asyncIterator]: () => frames };
      if (greeting.caller.device === opened.peer) return { ...greeting, channel, frames: rest };
    }
  } catch (error) {
    rethrowIfBug(error);
  } finally {
    cancel();
  }
  await channel.close();
  return null;
}
