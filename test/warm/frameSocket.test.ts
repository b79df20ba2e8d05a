import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { FRAME, FrameSocket } from '../../src/node/warm/protocol.js';

function fakeSocket() {
  const wire = {
    written: [] as Buffer[],
    receive: (_: Buffer): void => undefined,
    close: () => {},
  };
  const frames = new FrameSocket({
    listen: (receive, close) => Object.assign(wire, { receive, close }),
    write: (bytes) => wire.written.push(bytes),
    destroy: () => wire.close(),
  });
  return { wire, frames };
}

describe('the frames between a client and the warm process', () => {
  it('arrive whole and in order, wherever the stream is cut', async () => {
    const frame = fc.record({ kind: fc.nat(255), bytes: fc.uint8Array({ maxLength: 300 }) });
    const sizes = fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1 });
    const property = fc.property(fc.array(frame), sizes, async (sent, cuts) => {
      const [sender, { wire, frames }] = [fakeSocket(), fakeSocket()];
      for (const { kind, bytes } of sent) sender.frames.send(kind, bytes);
      const stream = Buffer.concat(sender.wire.written);
      for (let [from, at] = [0, 0]; from < stream.length; at++)
        wire.receive(stream.subarray(from, (from += cuts[at % cuts.length]!)));
      for (const { kind, bytes } of sent)
        assert.deepEqual(await frames.next(), { kind, bytes: Buffer.from(bytes) });
      frames.destroy();
      assert.equal(await frames.next(), null);
    });
    await fc.assert(property);
  });

  it('keep their bytes, which other versions rely on', () => {
    const { wire, frames } = fakeSocket();
    for (const kind of [FRAME.key, FRAME.welcome, FRAME.letGo, FRAME.exit]) frames.send(kind, 'é');
    const expected = [1, 2, 3, 4].map((kind) => `0${kind}00000002c3a9`);
    assert.equal(Buffer.concat(wire.written).toString('hex'), expected.join(''));
  });

  it('can still be read after the end of the connection, except for a torn one', async () => {
    const { wire, frames } = fakeSocket();
    wire.receive(Buffer.from('0800000000' + '090000000261', 'hex'));
    wire.close();
    assert.equal((await frames.next())?.kind, FRAME.unrepeatable);
    assert.equal(await frames.next(), null);
  });

  it('end a wait when the connection ends, and are then no longer sent', async () => {
    const { wire, frames } = fakeSocket();
    const waiting = frames.next();
    frames.destroy();
    assert.equal(await waiting, null);
    frames.send(FRAME.stdout, 'late');
    assert.deepEqual(wire.written, []);
  });
});
