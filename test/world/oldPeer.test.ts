/** A peer below the oldest protocol: each way of connecting says which machine to update. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { overrideChannel } from '../../src/core/channels.js';
import { encodeMessage, type MessageOf } from '../../src/sync/session/frames.js';
import { inWorld } from './load.js';
import type { SimWorld } from './world.js';

type Refusal = Omit<MessageOf<'error'>, 'type'>;

/** What real releases answer to today's greetings. 0.1.0 doesn't know their modes. */
const REFUSALS: Record<string, Refusal> = {
  '0.5.0': { code: 'version', text: 'no protocol version in common: 1, 2, 3, 4, 5, 6, 7, 8 here' },
  '0.1.0': { code: 'protocol', text: 'a mode that nobody knows' },
};

/** While `wire.refusal` is set, it is all that a caller hears. */
function tap(world: SimWorld) {
  const wire = { refusal: null as Refusal | null };
  const of = world.network.of.bind(world.network);
  world.network.of = (process) => {
    const network = of(process);
    const dial: typeof network.dial = async (...args) => {
      const connection = await network.dial(...args);
      const { refusal } = wire;
      if (refusal === null) return connection;
      async function* frames(): AsyncGenerator<Uint8Array> {
        yield encodeMessage({ type: 'error', ...refusal! });
      }
      const send = async (): Promise<void> => undefined;
      return { ...connection, channel: overrideChannel(connection.channel, { send, frames }) };
    };
    return { ...network, dial };
  };
  return wire;
}

async function setUp(world: SimWorld) {
  const wire = tap(world);
  const [ann, job, ticket] = [world.machine('ann'), world.machine('job'), join(world.root, 't')];
  ann.write('a.md', 'One.\n');
  await ann.ok('init');
  await ann.ok('commit', '-m', 'start');
  await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
  await ann.ok('sync');
  return { wire, ann, job, ticket };
}

describe('an anchor that is too old', () => {
  for (const [release, refusal] of Object.entries(REFUSALS)) {
    it(`is named by each kind of call, and nothing is lost, with ${release}`, () =>
      inWorld(async (world) => {
        const { wire, ann, job, ticket } = await setUp(world);
        wire.refusal = refusal;
        ann.write('a.md', 'Two.\n');
        for (const [machine, ...line] of [
          [ann, 'sync', '-m', 'two'],
          [ann, 'pull'],
          [ann, 'claim', 'a.md'],
          [ann, 'set', 'a.md', 'n=1', '--strong'],
          [job, 'show', 'a.md', '--ticket', ticket],
          [job, 'claim', 'a.md', '--ticket', ticket],
        ] as const) {
          const { failure } = await machine.run(...line);
          const said = `${line.join(' ')}: ${failure?.message}; ${failure?.hint}`;
          assert.match(said, /at (anchor|a1) runs a wn that is too old for this version/);
          assert.match(said, /(is safe|nothing was changed); update wn there/);
        }
        assert.match(JSON.stringify((await ann.run('doctor')).result), /at anchor runs a wn that/);
        wire.refusal = null;
        await ann.ok('sync');
        assert.equal((await job.ok('show', 'a.md', '--ticket', ticket)).body, 'Two.\n');
      }));
  }

  it('isn’t blamed if it has the newer protocol', () =>
    inWorld(async (world) => {
      const { wire, ann } = await setUp(world);
      wire.refusal = { code: 'version', text: 'no protocol version in common: 10, 11 here' };
      assert.match((await ann.run('sync')).failure!.message, /in common: 10, 11 here/);
    }));
});
