/** Tickets that `wn invite` wouldn’t write, but another program could. */
import assert from 'node:assert/strict';
import { delegateCap } from '../../src/caps/attenuate.js';
import { ticketNonce } from '../../src/caps/cap.js';
import { decodeTicket, encodeTicket, type Ticket } from '../../src/caps/ticket.js';
import { encodeCanonical } from '../../src/core/encoding/canonical.js';
import { crc32c } from '../../src/core/encoding/crc32c.js';
import { CAP_DEPTH_MAX } from '../../src/core/limits.js';
import { signerFromSeed } from '../../src/core/model/crypto.js';
import { nodeRng } from '../../src/node/rng.js';
import { expectFollowed } from '../commands/followHints.js';
import { inWorld } from '../world/load.js';
import type { SimWorld } from '../world/world.js';

const DAY_MS = 86_400_000;

/** Passes a ticket's right on to a new key. `nbf`: the time from which it counts. */
function passOn(ticket: Ticket, nbf?: number): Ticket {
  const last = ticket.caps.at(-1);
  assert(last !== undefined);
  const seed = nodeRng.bytes(32);
  const aud = signerFromSeed(seed).publicKey;
  const terms = { ...last.cap, aud, nbf: nbf ?? last.cap.nbf };
  const cap = delegateCap(last, terms, signerFromSeed(ticket.seed), nodeRng, ticketNonce(aud));
  return { ...ticket, seed, caps: [...ticket.caps, cap] };
}

/** A line with a ticket's head and checksum around something else. */
function strangeTicket(): string {
  const payload = encodeCanonical(['not a ticket']);
  const head = Buffer.alloc(6);
  head.writeUInt16BE(payload.byteLength, 0);
  head.writeUInt32BE(crc32c(payload), 2);
  return `wn-ticket-1.${Buffer.concat([head, payload]).toString('base64url')}`;
}

/** A workspace, a machine without a copy, and a function that returns a new ticket. */
async function inviter(world: SimWorld) {
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  await desk.ok('init');
  const invite = async (...terms: readonly string[]): Promise<string> =>
    (await desk.ok('invite', '--via', desk.folder, ...terms)).ticket;
  const decoded = async (...terms: readonly string[]): Promise<Ticket> =>
    decodeTicket(await invite(...terms), world.clock.wallMs());
  const joinAgain = async (): Promise<string> => `join ${await invite()} .`;
  return { desk, lap, decoded, joinAgain };
}

describe('a hint on a ticket', () => {
  it('leads to a new one if it holds something else', () =>
    inWorld(async (world) => {
      const { lap, joinAgain } = await inviter(world);
      await expectFollowed(lap, [
        [`join ${strangeTicket()} .`, 'invalid_ticket', /ask the sender for a new one/, joinAgain],
      ]);
    }));

  it('leads to one that says where to fetch from', () =>
    inWorld(async (world) => {
      const { lap, decoded, joinAgain } = await inviter(world);
      const ticket = encodeTicket({ ...(await decoded()), addresses: [] });
      const hint = /ask for one with an address: wn invite --via ADDRESS/;
      await expectFollowed(lap, [
        [`join ${ticket} .`, 'invalid_ticket', hint, joinAgain],
        ['status'],
      ]);
    }));

  it('leads to the time from which it counts', () =>
    inWorld(async (world) => {
      const { lap, decoded } = await inviter(world);
      const ticket = encodeTicket(passOn(await decoded(), world.clock.wallMs() + DAY_MS));
      const hint = /wait until then, or set this machine’s clock/;
      await expectFollowed(lap, [
        [`join ${ticket} .`, 'invalid_ticket', hint, () => world.advance(1.5 * DAY_MS)],
      ]);
    }));

  it('leads to the creator if its right has gone through too many hands', () =>
    inWorld(async (world) => {
      const { desk, lap, decoded } = await inviter(world);
      let ticket = await decoded('--act', 'write,delegate');
      while (ticket.caps.length < CAP_DEPTH_MAX - 1) ticket = passOn(ticket);
      await lap.ok('join', encodeTicket(ticket), '.');
      const grant = `cap grant ${(await world.machine('eve').ok('request')).request}`;
      const hint = /run it on the device that made the workspace/;
      await expectFollowed(lap, [[grant, 'denied', hint, grant]], desk);
    }));
});
