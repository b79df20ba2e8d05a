import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { acceptSshChannel, startSshClientChannel } from '../../src/node/ssh/secureSsh.js';

/** Two ends that count the longest chain of writes in which each has followed an arrival. */
function countingPair(): { ends: Duplex[]; flights: number[] } {
  const flights = [0, 0];
  const ends: Duplex[] = [0, 1].map(
    (own) =>
      new Duplex({
        read: () => undefined,
        write(bytes: Buffer, _encoding, done) {
          const [copy, flight] = [Buffer.from(bytes), flights[own]! + 1];
          setImmediate(() => {
            flights[1 - own] = Math.max(flights[1 - own]!, flight);
            ends[1 - own]!.push(copy);
          });
          done();
        },
      }),
  );
  return { ends, flights };
}

describe('the login between devices', () => {
  it('sends the first frame after two round trips', async () => {
    const { ends, flights } = countingPair();
    const accepted = acceptSshChannel(ends[1]!, { seed: new Uint8Array(32).fill(1) });
    const seed = new Uint8Array(32).fill(2);
    const client = await startSshClientChannel(ends[0]!, { seed, expected: null });
    await client.send(Uint8Array.of(7));
    const first = await (await accepted).frames().next();
    for (const end of ends) end.destroy();
    assert.deepEqual([...first.value], [7]);
    assert.equal(flights[1], 5);
  });
});
