/** Tests lines between members on simulated channels that may break, stall or open twice. */
import assert from 'node:assert/strict';
import { utf8 } from '../../../src/core/bytes.js';
import { WnError } from '../../../src/core/errors.js';
import {
  REDIAL_BACK_OFF,
  STRONG_FRAME_BYTES_MAX,
  STRONG_SEND_QUEUE_BYTES_MAX,
  STRONG_SILENCE_TIMEOUT_MS,
} from '../../../src/consensus/limits.js';
import { MemberLinks, readMemberGreeting } from '../../../src/consensus/driver/links.js';
import { withFragmentation } from '../../../src/consensus/driver/pieces.js';
import type { Member, MemberId } from '../../../src/consensus/strong/types.js';
import { SimLine } from '../../sim/channel.js';
import { SimClock } from '../../sim/clock.js';
import { Seeded, SimRng } from '../../sim/random.js';
import { memberOf } from '../strong/fixtures.js';

function isConnected(links: MemberLinks | undefined, to: number): boolean {
  return links?.['links'].get(to)?.['connection']?.isSilent === false;
}

/** Members that can call each other. */
class Street {
  readonly clock = new SimClock();
  readonly lines: SimLine[] = [];
  readonly heard: string[] = [];
  readonly homes = new Map<MemberId, MemberLinks>();
  readonly away = new Set<MemberId>();
  private readonly random = new Seeded(7);

  open(id: MemberId, change: Partial<Member> = {}): MemberLinks {
    const self = { ...memberOf(id), address: `wn://member-${id}`, ...change };
    const links = new MemberLinks({
      self,
      clock: this.clock,
      rng: new SimRng(this.random.fork()),
      dial: (to) => {
        const home = this.homes.get(to.id);
        if (home === undefined || this.away.has(to.id)) {
          return Promise.reject(new WnError('unreachable', 'nobody is at home'));
        }
        const devices = [self.device, to.device] as const;
        const line = new SimLine({ clock: this.clock, random: this.random, devices });
        this.lines.push(line);
        void this.answer(home, line);
        return Promise.resolve(line.a);
      },
      isMember: ({ id: caller }) => caller < 9,
      received: (frame, from) => {
        if (frame[0] === 0xff) throw new WnError('invalid', 'nonsense');
        this.heard.push(`${from.id}>${id} ${Buffer.from(frame).toString().slice(0, 20)}`);
      },
    });
    this.homes.set(id, links);
    return links;
  }

  private async answer(home: MemberLinks, line: SimLine): Promise<void> {
    const call = await readMemberGreeting(line.b, this.clock);
    if (call !== null) await home.accept(call);
  }

  know(...ids: MemberId[]): void {
    const members = ids.map((id) => ({ ...memberOf(id), address: `wn://member-${id}` }));
    for (const links of this.homes.values()) links.setMembers(members);
  }

  isJoined(a: MemberId, b: MemberId): boolean {
    return isConnected(this.homes.get(a), b) && isConnected(this.homes.get(b), a);
  }
}

describe('lines between members', () => {
  let street: Street;
  let one: MemberLinks;
  let two: MemberLinks;
  beforeEach(() => {
    street = new Street();
    [one, two] = [street.open(1), street.open(2)];
  });
  afterEach(async () => {
    for (const links of street.homes.values()) links.close();
    await street.clock.runUntilIdle();
  });

  const member = (id: MemberId): Member => memberOf(id);

  it('are one for a pair, though both call at once, and carry both ways', async () => {
    street.know(1, 2);
    await street.clock.advance(1_000);
    assert.ok(street.isJoined(1, 2));
    const opened = street.lines.length;
    one.send(member(2), utf8('to two'));
    two.send(member(1), utf8('to one'));
    await street.clock.advance(10 * STRONG_SILENCE_TIMEOUT_MS);
    assert.deepEqual(street.heard.sort(), ['1>2 to two', '2>1 to one']);
    assert.equal(street.lines.length, opened, 'no line is opened beside one that is good');
  });

  it('come back when they break, and when the other side is silent', async () => {
    street.know(1, 2);
    await street.clock.advance(1_000);
    for (const line of street.lines) line.cut();
    await street.clock.advance(1_000);
    assert.ok(street.isJoined(1, 2), 'after a break');
    for (const line of street.lines) line.stall();
    await street.clock.advance(STRONG_SILENCE_TIMEOUT_MS + 2 * REDIAL_BACK_OFF.maxMs);
    assert.ok(street.isJoined(1, 2), 'after a silence');
  });

  it('are tried again at lengthening intervals, and found when the other is back', async () => {
    street.away.add(2);
    one.setMembers([member(2)]);
    street.know(1, 2);
    two.close();
    await street.clock.advance(60_000);
    assert.ok(!isConnected(one, 2));
    street.away.delete(2);
    street.open(2);
    await street.clock.advance(REDIAL_BACK_OFF.maxMs + 1_000);
    assert.ok(isConnected(one, 2));
  });

  it('lose what comes while there is none, and what is beyond the bound', async () => {
    one.send(member(2), utf8('lost'));
    street.know(1, 2);
    await street.clock.advance(1_000);
    for (const line of street.lines) line.stall();
    const frame = utf8('x'.repeat(STRONG_FRAME_BYTES_MAX));
    const fits = STRONG_SEND_QUEUE_BYTES_MAX / frame.byteLength;
    for (let at = 0; at < 2 * fits; at++) one.send(member(2), frame);
    for (const line of street.lines) line.resume();
    await street.clock.advance(10_000);
    assert.equal(street.heard.length, fits);
  });

  it('are for members alone, who mean this one', async () => {
    const stranger = street.open(9);
    stranger.setMembers([member(2)].map((to) => ({ ...to, address: 'wn://two' })));
    const misled = street.open(3);
    misled.setMembers([{ ...member(2), seat: 'ffffffffffffffff', address: 'wn://two' }]);
    await street.clock.advance(5_000);
    stranger.send(member(2), utf8('let me in'));
    misled.send(member(2), utf8('to a directory that was wiped'));
    await street.clock.advance(1_000);
    assert.deepEqual(street.heard, []);
  });

  it('are cut for what no member sends, and opened again', async () => {
    street.know(1, 2);
    await street.clock.advance(1_000);
    const before = street.lines.length;
    one.send(member(2), Uint8Array.of(0xff));
    await street.clock.advance(5_000);
    assert.ok(street.lines.length > before);
    assert.ok(street.isJoined(1, 2));
  });
});

describe('messages in pieces', () => {
  it('arrive whole up to their bound; a longer one is refused', async () => {
    const clock = new SimClock();
    const { a, b } = new SimLine({ clock, random: new Seeded(1), windowBytes: 2 ** 30 });
    const sizes = [0, 1, 256 * 1024 - 1, 256 * 1024, STRONG_FRAME_BYTES_MAX];
    const got: number[] = [];
    const reading = (async () => {
      for await (const message of withFragmentation(b).frames()) got.push(message.byteLength);
    })();
    const refused = assert.rejects(reading, { code: 'invalid' });
    for (const size of sizes) await withFragmentation(a).send(new Uint8Array(size));
    await withFragmentation(a).send(new Uint8Array(STRONG_FRAME_BYTES_MAX + 1));
    await clock.runUntilIdle();
    await refused;
    assert.deepEqual(got, sizes);
  });
});
