/** Multicast DNS as strangers may send it. test/conform/lan.ts has the normal cases. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import { MDNS_RECORDS_MAX } from '../../../src/core/limits.js';
import type { ReceivedAnnouncement } from '../../../src/core/lanPorts.js';
import {
  localNetwork,
  announcementsInPacket,
  type MdnsPacket,
} from '../../../src/node/net/mdns.js';
import { eventually } from '../../support/anchor.js';
import { announcementPacket, hostilePackets, repeatedQuery } from '../support/mdnspackets.js';
import { describeInNamespace } from '../support/describeInNamespace.js';

const TOLD = { instance: 'a'.repeat(32), tag: 'b'.repeat(32), port: 4_000 };
const HOST = '192.0.2.7';

interface Codec {
  decode(bytes: Buffer): MdnsPacket;
}
const { decode } = createRequire(import.meta.url)('dns-packet') as Codec;

describe('packets of multicast DNS', () => {
  it('are read for announcements, in one order or another', () => {
    const packet = decode(announcementPacket(TOLD));
    assert.deepEqual(announcementsInPacket(packet, HOST), [{ ...TOLD, host: HOST }]);
    const turned = { answers: [], additionals: [...packet.answers].reverse() };
    assert.deepEqual(announcementsInPacket(turned, HOST), [{ ...TOLD, host: HOST }]);
  });

  it('that take something back, or say half of it, announce nothing', () => {
    const { answers } = decode(announcementPacket(TOLD));
    const gone = answers.map((record) => ({ ...record, ttl: 0 }));
    assert.deepEqual(announcementsInPacket({ answers: gone, additionals: [] }, HOST), []);
    for (const type of ['SRV', 'TXT']) {
      const half = answers.filter((record) => record.type !== type);
      assert.deepEqual(announcementsInPacket({ answers: half, additionals: [] }, HOST), []);
    }
  });

  it(`are read up to ${MDNS_RECORDS_MAX} records`, () => {
    const { answers } = decode(announcementPacket(TOLD));
    const filler = { name: 'x', type: 'A' };
    const after = (count: number) => ({
      answers: Array<typeof filler>(count).fill(filler),
      additionals: answers,
    });
    assert.equal(announcementsInPacket(after(MDNS_RECORDS_MAX - answers.length), HOST).length, 1);
    assert.equal(announcementsInPacket(after(MDNS_RECORDS_MAX), HOST).length, 0);
  });

  it('of any bytes that decode are read without a fault', async () => {
    const good = announcementPacket(TOLD);
    const changes = fc.array(fc.tuple(fc.nat(good.byteLength - 1), fc.nat(255)), { maxLength: 6 });
    await fc.assert(
      fc.property(changes, (changes) => {
        const bytes = Buffer.from(good);
        for (const [at, byte] of changes) bytes[at] = byte;
        let packet: MdnsPacket;
        try {
          packet = decode(bytes);
        } catch {
          return; // refused below us
        }
        for (const { instance, tag, port } of announcementsInPacket(packet, HOST)) {
          assert.deepEqual(
            [typeof instance, typeof tag, typeof port],
            ['string', 'string', 'number'],
          );
        }
      }),
    );
    for (const bytes of hostilePackets()) {
      try {
        announcementsInPacket(decode(bytes), HOST);
      } catch (error) {
        // Only the decoder may refuse; anything that it lets through is read.
        assert.match(String((error as Error).stack), /dns-packet/);
      }
    }
  });
});

describeInNamespace('the local network under fire', (address) => {
  it('still finds who is there, and answers a flood of questions once a second', async () => {
    const socket = createSocket({ type: 'udp4', reuseAddr: true });
    let answers = 0;
    const instance = Buffer.from(`flood ${process.pid}`.padEnd(16)).toString('hex');
    const told = { ...TOLD, instance };
    const later = { ...told, tag: 'c'.repeat(32) };
    await new Promise<void>((done) => socket.bind(5_353, done));
    socket.addMembership('224.0.0.251', address);
    socket.setMulticastInterface(address);
    socket.on('message', (bytes) => {
      const isAnswer = ((bytes[2] ?? 0) & 0x80) !== 0;
      if (isAnswer && bytes.includes(instance) && !bytes.includes(later.tag)) answers += 1;
    });
    const send = (bytes: Buffer): void => socket.send(bytes, 5_353, '224.0.0.251');
    const startedMs = performance.now();
    const stop = await localNetwork.announce(() => told);
    const seen: ReceivedAnnouncement[] = [];
    const end = await localNetwork.browse((sighting) => seen.push(sighting));
    try {
      for (let round = 0; round < 3; round++) for (const bytes of hostilePackets()) send(bytes);
      for (let round = 0; round < 20; round++) send(repeatedQuery(1_000));
      await eventually('seen', () => seen.some((each) => each.instance === instance));
      await eventually('a second answer', () => answers > 1);
      await eventually('the later one', () => {
        // A socket whose buffer is still full of the flood drops the packet.
        send(announcementPacket(later));
        return seen.some(({ tag }) => tag === later.tag);
      });
      const seconds = (performance.now() - startedMs) / 1_000;
      assert.ok(answers <= 1 + seconds, `${answers} answers to 20,000 questions in ${seconds} s`);
    } finally {
      end();
      await stop();
      socket.close();
    }
  });
});
