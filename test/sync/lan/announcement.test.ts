/** Tests what announcements reveal to members and to others. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  createAnnouncement,
  deriveLanKey,
  lanHandshakeKey,
  identifyAnnouncer,
} from '../../../src/sync/lan/announcement.js';
import { SimRng } from '../../sim/random.js';
import { signerNamed } from '../workspace.js';

const rng = new SimRng(1);
const [A, B, C] = ['a', 'b', 'c'].map((name) => signerNamed(name).publicKey) as [
  string,
  string,
  string,
];
const KEY = deriveLanKey(Buffer.from('genesis'));
const OTHER = deriveLanKey(Buffer.from('genesis of another'));

describe('announcements', () => {
  it('name the device to members, and nobody to others', () => {
    const told = createAnnouncement(KEY, B, 4_000, rng);
    assert.deepEqual(identifyAnnouncer(KEY, [A, B, C], told), { who: 'member', device: B });
    assert.deepEqual(identifyAnnouncer(KEY, [A, C], told), { who: 'unknown' });
    assert.deepEqual(identifyAnnouncer(OTHER, [A, B, C], told), { who: 'stranger' });
  });

  it('of one device have nothing in common', () => {
    const [one, two] = [
      createAnnouncement(KEY, B, 4_000, rng),
      createAnnouncement(KEY, B, 4_000, rng),
    ];
    assert.notEqual(one.instance, two.instance);
    for (const half of [0, 16]) {
      assert.notEqual(one.tag.slice(half, half + 16), two.tag.slice(half, half + 16));
    }
  });

  it('hold neither device nor workspace, and show no key', () => {
    const text = JSON.stringify(createAnnouncement(KEY, B, 4_000, rng));
    assert.equal(text.length, JSON.stringify({ instance: '', tag: '', port: 4_000 }).length + 64);
    for (const secret of [B, Buffer.from(KEY).toString('hex')]) {
      assert.ok(!text.includes(secret.slice(0, 16)));
    }
    assert.notDeepEqual(lanHandshakeKey(KEY, B), lanHandshakeKey(KEY, C));
    assert.notDeepEqual(lanHandshakeKey(KEY, B), lanHandshakeKey(OTHER, B));
  });

  it('with one character changed, or another port, are nobody that is known', () => {
    const told = createAnnouncement(KEY, B, 4_000, rng);
    const changed = (text: string, at: number): string =>
      `${text.slice(0, at)}${text[at] === '0' ? '1' : '0'}${text.slice(at + 1)}`;
    for (let at = 0; at < 32; at++) {
      const tag = identifyAnnouncer(KEY, [A, B, C], { ...told, tag: changed(told.tag, at) });
      assert.equal(tag.who, at < 16 ? 'stranger' : 'unknown');
      const name = identifyAnnouncer(KEY, [A, B, C], {
        ...told,
        instance: changed(told.instance, at),
      });
      assert.equal(name.who, 'stranger');
    }
    assert.equal(identifyAnnouncer(KEY, [A, B, C], { ...told, port: 4_001 }).who, 'stranger');
  });

  it('of any other form are no announcements', async () => {
    const text = fc.string({ unit: 'binary', maxLength: 80 });
    const port = fc.oneof(fc.integer(), fc.constantFrom(0, -1, 65_536, NaN, 1.5, Infinity));
    await fc.assert(
      fc.property(text, text, port, (instance, tag, port) => {
        assert.equal(identifyAnnouncer(KEY, [A, B], { instance, tag, port }).who, 'stranger');
      }),
    );
    const told = createAnnouncement(KEY, B, 4_000, rng);
    for (const port of [0, 65_536, -1, 1.5]) {
      assert.equal(identifyAnnouncer(KEY, [B], { ...told, port }).who, 'stranger');
    }
    for (const instance of [`${told.instance}\u001b[2J`, told.instance.toUpperCase(), '']) {
      assert.equal(identifyAnnouncer(KEY, [B], { ...told, instance }).who, 'stranger');
    }
  });
});
