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
          // The server's version line waits for nothing, and may arrive before the client has begun.
          const isUnasked = own === 1 && flights[own] === 0;
          const [copy, flight] = [Buffer.from(bytes), isUnasked ? 0 : flights[own]! + 1];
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
  for (const isLate of [false, true]) {
    it(`sends the first frame after two round trips, if the ${isLate ? 'server' : 'client'} speaks first`, async () => {
      const { ends, flights } = countingPair();
      const accepted = acceptSshChannel(ends[1]!, { seed: new Uint8Array(32).fill(1) });
      while (isLate && ends[0]!.readableLength === 0) await new Promise(setImmediate);
      const seed = new Uint8Array(32).fill(2);
      const client = await startSshClientChannel(ends[0]!, { seed, expected: null });
      await client.send(Uint8Array.of(7));
      const first = await (await accepted).frames().next();
      for (const end of ends) end.destroy();
      assert.deepEqual([...first.value], [7]);
      assert.equal(flights[1], 5);
    });
  }
});
