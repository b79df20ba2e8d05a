/** Invalid messages that a member's device sends to an anchor, before and after it was admitted. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { encodeCanonical } from '../../../src/core/encoding/canonical.js';
import { SYNC_FRAME_BYTES_MAX } from '../../../src/core/limits.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { MEMORY_MAX, Stage } from './stage.js';
import { assertMemoryBelow } from '../../support/measured.js';

const bytes = (hex: string): Uint8Array => Buffer.from(hex.replaceAll(' ', ''), 'hex');

/** CBOR that isn't in the only valid form for its value (RFC 8949, section 4.2). */
const BROKEN: readonly (readonly [what: string, frame: Uint8Array, why: RegExp])[] = [
  [
    'lists within each other without end',
    new Uint8Array(60_000).fill(0x81),
    /nested deeper than 16/,
  ],
  ['a list of 2^64 - 1 items', bytes('9b ffffffffffffffff'), /a count beyond its bytes/],
  ['a list of 2^32 - 1 items', bytes('9a ffffffff 00'), /a count beyond its bytes/],
  [
    '60,000 empty lists',
    Buffer.concat([bytes('99 ea60'), Buffer.alloc(60_000, 0x80)]),
    /not a count/,
  ],
  ['a byte string longer than the frame', bytes('82 04 5b 7fffffffffffffff 00'), /cut short/],
  ['a list of indefinite length', bytes('9f 02 ff'), /an indefinite/],
  ['a byte string in pieces', bytes('82 04 5f 41 00 ff'), /an indefinite/],
  ['a number in more bytes than it needs', bytes('81 18 02'), /not the shortest/],
  ['a length in more bytes than it needs', bytes('98 01 02'), /not the shortest/],
  ['a map with one key twice', bytes('82 02 a2 61 61 00 61 61 01'), /out of order or twice/],
  ['a map with keys out of order', bytes('82 02 a2 61 62 00 61 61 01'), /out of order or twice/],
  [
    'a map with __proto__',
    bytes('82 02 a1 69 5f5f70726f746f5f5f a0'),
    /ask \(message\) has 2 parts/,
  ],
  ['a tag', bytes('82 02 c1 00'), /a tag/],
  ['a number with a fraction', bytes('82 05 fb 3ff8000000000000'), /not finite/],
  ['text that is no UTF-8', bytes('83 0a 61 ff 60'), /not UTF-8/],
  ['a negative type', bytes('81 20'), /not a count/],
  ['something behind the message', bytes('81 02 00'), /after the value/],
  ['nothing', new Uint8Array(), /cut short/],
  ['a type that nobody knows', encodeCanonical([99]), /unknown type 99/],
];

/** Records below the frames: kind (1 byte), length (3 bytes), content. */
const MAGIC = Buffer.from('wn-frames/1\n');
const RECORDS: readonly (readonly [what: string, stream: Uint8Array, why: RegExp])[] = [
  ['another protocol', Buffer.from('GET / HTTP/1.1\r\n\r\n'), /speaks something else/],
  ['a frame of -1 bytes', bytes('00 ffffff'), /kind 0 and 16777215 bytes/],
  ['a frame a byte too long', lengthOf(SYNC_FRAME_BYTES_MAX + 1), /kind 0 and 262145 bytes/],
  ["a kind of record that there isn't", bytes('ff 000000'), /kind 255/],
  ['credit for nothing', bytes('01 ffffff'), /credit never used/],
];

function lengthOf(length: number): Uint8Array {
  const head = Buffer.alloc(4);
  head.writeUInt32BE(length);
  return head;
}

describe('an anchor that is told nonsense', function () {
  this.timeout(PRODUCT_TEST_MS);
  let stage: Stage;

  before(async () => {
    stage = await Stage.set();
  });
  after(() => stage.strike());

  for (const [what, frame, why] of BROKEN) {
    it(`refuses ${what}, from a stranger and from a member`, async () => {
      const { mallory, target } = stage;
      const first = await mallory.call(target);
      const before = await stage.told(() => first.channel.send(frame), why);
      assert.equal(before.event, 'refused');
      const second = await mallory.call(target);
      second.hello();
      const after = await stage.told(() => second.channel.send(frame), why);
      assert.equal(after['end'], 'invalid');
      await Promise.all([first.listening, second.listening]);
      assert.equal(second.heard.at(-1)?.type, 'error', 'it is told, and cut off');
    });
  }

  for (const [what, stream, why] of RECORDS) {
    it(`refuses ${what}, within a secure channel`, async () => {
      const line = await stage.mallory.bytes(stage.target);
      const closed = once(line.resume(), 'close');
      const record = why.source.includes('else') ? stream : Buffer.concat([MAGIC, stream]);
      assert.equal((await stage.told(async () => line.write(record), why)).event, 'refused');
      await closed;
    });
  }

  it('refuses a greeting that is cut short anywhere', async () => {
    const { mallory, target } = stage;
    const whole = mallory.greeting();
    for (const length of [1, 2, 40, whole.byteLength >> 1, whole.byteLength - 1]) {
      const { channel } = await mallory.call(target);
      await stage.told(() => channel.send(whole.subarray(0, length)), /cut short|beyond its bytes/);
    }
  });

  it('refuses versions that it does not speak', async () => {
    const { mallory, target } = stage;
    const [newer, older] = [await mallory.call(target), await mallory.call(target)];
    await stage.told(async () => newer.hello({ versions: [99] }), /no protocol version in common/);
    await stage.told(async () => older.hello({ versions: [8] }), /runs a wn that is too old/);
  });

  it('refuses a session that it has heard before, word for word', async () => {
    const { mallory, target } = stage;
    const said: Uint8Array[] = [];
    const first = await mallory.call(target);
    const { channel } = first;
    const send = channel.send.bind(channel);
    channel.send = (frame) => (said.push(frame), send(frame));
    await mallory.say(first, []);
    const second = await mallory.call(target);
    await stage.told(async () => {
      for (const frame of said) await second.channel.send(frame);
    }, /doesn’t match the content before/);
  });

  it('refuses who greets as another device, in the words for a stranger', async () => {
    const { mallory, target } = stage;
    const speaker = await mallory.call(target);
    await stage.told(async () => speaker.hello({ device: target.device }), /"reason":"denied"/);
  });

  it('has served the other member, in bounded memory', async () => {
    const { peak, text } = await stage.finish();
    console.log(`      ${text}`);
    assertMemoryBelow(peak, MEMORY_MAX, text);
  });
});
