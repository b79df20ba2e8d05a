/**
 * Handles an anchor's callers that don't want an exchange: they bring a workspace (`hosting.ts`) or
 * use its consensus group.
 */
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import {
  ANCHOR_ASKED_BYTES_PER_SIGNATURE,
  ANCHOR_SIGNATURES_PER_ASKED,
} from '../../core/limits.js';
import { serveRpc } from '../../consensus/driver/rpcServer.js';
import { refusingDecider } from '../../consensus/driver/decider.js';
import { RequestQuotas } from '../../consensus/driver/quotas.js';
import type { Seat, SignedRequest } from '../../consensus/strong/types.js';
import type { DeviceKey } from '../../node/home.js';
import { answerFor } from '../../sync/handover.js';
import type { Greeting } from '../../sync/session/readHello.js';
import type { Context } from '../workspace/context.js';
import { portsOf } from '../workspace/repository.js';
import { readSeat, SEAT_BYTES, writeAnchorSeat } from '../../repo/seat.js';
import { hostWorkspace } from './allow.js';
import type { Caller } from './callers.js';
import { answerHosting, mayBring, type Brought } from '../remotes/hostRequest.js';
import { placeOfWorkspace, type Hosted, type Hosts } from './hosts.js';
import type { Voters } from './voters.js';
import type { AnchorConfig } from './anchorConfig.js';

export interface PurposesOptions {
  readonly context: Context;
  readonly root: string;
  readonly key: DeviceKey;
  readonly hosts: Hosts;
  readonly voters: Voters;
  readonly config: () => AnchorConfig;
}

export class Purposes {
  private readonly shares = new RequestQuotas();

  constructor(private readonly options: PurposesOptions) {}

  /**
   * Accepts a workspace from an owner, or tells a member the anchor's seat. Throws if the caller
   * may do neither.
   */
  async takeIn(greeting: Greeting, { device }: Caller): Promise<void> {
    const { context, root, hosts, config } = this.options;
    const { hello } = greeting;
    await answerHosting(greeting, context.clock, async (brought) => {
      const hosted = await hosts.enter(hello.workspace);
      try {
        const store = hosted?.shared.store();
        const isMember = store?.admit(device, hello.credential).ok === true;
        const isOwner = await mayBring(root, config().owners, device, hosts.all().length === 0);
        return isOwner || isMember ? await this.seat(brought, isOwner) : null;
      } finally {
        hosted?.leave();
      }
    });
  }

  private async seat(brought: Brought, isOwner: boolean): Promise<Seat> {
    const { context, root, key } = this.options;
    if (brought.caps.at(-1)?.cap.aud !== toHex(key.publicKey)) {
      throw new WnError('invalid', 'a right that is of another device');
    }
    if (isOwner) await hostWorkspace(context, root, key, brought);
    const ports = portsOf(context, placeOfWorkspace(root, brought.workspace));
    const known = await readSeat(ports);
    if (known !== null) return known;
    const seat = toHex(ports.rng.bytes(SEAT_BYTES));
    await writeAnchorSeat(ports, seat);
    return seat;
  }

  /**
   * Serves another member of the group, or a device that asks it, until the connection ends. Throws
   * `denied`.
   */
  async join({ shared }: Hosted, greeting: Greeting, caller: Caller): Promise<void> {
    const { replica } = shared;
    const { device, signal, toll } = caller;
    const { voters, context } = this.options;
    const store = shared.store();
    const { channel } = await answerFor(store, greeting, replica.ports);
    const hangUp = (): void => void channel.close();
    signal.addEventListener('abort', hangUp);
    try {
      if (greeting.hello.mode === 'member') {
        await voters.accept(replica.ws, channel);
        return;
      }
      const voter = await voters.of(replica.ws);
      const host =
        voter === null
          ? VOTELESS
          : this.shares.of(device, voter, (requests) => toll.signatures(costOf(requests)));
      const { credential } = greeting.hello;
      const mayAsk = (): Promise<boolean> => shared.read(() => store.admit(device, credential).ok);
      await serveRpc(channel, host, context.clock, mayAsk);
    } finally {
      signal.removeEventListener('abort', hangUp);
      await channel.close();
    }
  }
}

/** Answers for an anchor without a vote. So callers can tell it from an unreachable one. */
const VOTELESS = refusingDecider(() => new WnError('no_quorum', 'this anchor does not vote'));

/** The cost of requests, in signatures. */
function costOf(requests: readonly SignedRequest[]): number {
  const size = requests.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
  return requests.length * ANCHOR_SIGNATURES_PER_ASKED + size / ANCHOR_ASKED_BYTES_PER_SIGNATURE;
}
