/**
 * A member's device with a malicious client: real keys and connections, but it breaks the protocol.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import ssh2 from 'ssh2';
import { signerFromSeed, type Signer } from '../../src/core/model/crypto.js';
import { hlcFromMs } from '../../src/core/model/hlc.js';
import { createDiskPorts } from '../../src/app/workspace/repository.js';
import { realWorld } from '../../src/node/world/world.js';
import { loadOrCreateDeviceKey } from '../../src/node/home.js';
import { formatOpenSshKey, keyPairFromSeed } from '../../src/node/opensshKey.js';
import { startSshClientChannel } from '../../src/node/ssh/secureSsh.js';
import { dialTcp } from '../../src/node/net/tcp.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import type { FramePosition } from '../../src/core/model/frame.js';
import { parseDevice } from '../../src/core/model/ids.js';
import type { SecureChannel } from '../../src/core/ports.js';
import { channelWithReplay } from '../../src/sync/session/readHello.js';
import type { CommitRun } from '../../src/sync/session/store.js';
import type { Device } from './device.js';
import { eventually } from './anchor.js';
import { Forger } from './forger.js';
import { greetingOf, Speaker, type Identity } from '../sync/speaker.js';
import { openReplica } from '../../src/repo/openReplica.js';

/** The daemon to attack, from its address `wn://DEVICE@HOST:PORT…`. */
export interface Target {
  readonly device: string;
  readonly port: number;
}

export function targetOf(address: string): Target {
  const [, device, port] = /\/\/(z\w{47})\w*@[^/]*:(\d+)/.exec(address) ?? [];
  assert.ok(device !== undefined, `no address of a device: ${address}`);
  return { device: parseDevice(`did:key:${device}`), port: Number(port) };
}

export class Member {
  private logs = 0;

  private constructor(
    readonly identity: Identity,
    /** The place of the next commit in its log. */
    readonly next: FramePosition,
    readonly signer: Signer,
    private readonly seed: Uint8Array,
  ) {}

  /** Reads keys and capabilities from a device's disk. The device must have committed before. */
  static async of({ root, home }: Device): Promise<Member> {
    const { seed } = await loadOrCreateDeviceKey(home);
    const replica = await openReplica(
      createDiskPorts(realWorld, { root, data: join(root, '.wn') }),
    );
    try {
      const { ws, device, history } = replica;
      const credential = new ReplicaStore(replica).credential();
      const own = history.allLogs().find(({ dev }) => dev === device);
      assert.ok(own !== undefined, 'it has committed');
      const at = { log: history.logIdOf(own), seq: own.stored.seq + 1 };
      const next = history.place(at);
      return new Member({ workspace: ws, device, credential }, next, signerFromSeed(seed), seed);
    } finally {
      await replica.close();
    }
  }

  /** Starts another log for this device, as a copy of its repository would. */
  log(): Forger {
    const { next, signer } = this;
    this.logs += 1;
    const epoch = this.logs.toString(16).padStart(16, '0');
    const place = { ...next, epoch, seq: 0, prev: null, cap: null };
    return new Forger(place, next.cap, signer, hlcFromMs(Date.now()));
  }

  greeting(): Uint8Array {
    return greetingOf(this.identity);
  }

  /** Opens a session without sending any message. */
  async call({ device, port }: Target): Promise<Speaker> {
    const line = await dialTcp({ host: '127.0.0.1', port });
    const channel = await startSshClientChannel(line, { seed: this.seed, expected: device });
    return new Speaker(channel, this.identity);
  }

  /** Opens a connection for questions to the consensus group. */
  async ask({ device, port }: Target): Promise<SecureChannel> {
    const line = await dialTcp({ host: '127.0.0.1', port });
    const channel = await startSshClientChannel(line, { seed: this.seed, expected: device });
    await channel.send(greetingOf(this.identity, { mode: 'group' }));
    const frames = channel.frames()[Symbol.asyncIterator]();
    await frames.next();
    return channelWithReplay(channel, [], frames);
  }

  async push(target: Target, runs: readonly CommitRun[]): Promise<void> {
    await this.say(await this.call(target), runs);
  }

  /**
   * Pushes runs in an otherwise correct session. Resolves when the other side has processed them.
   */
  async say(speaker: Speaker, runs: readonly CommitRun[]): Promise<void> {
    const heard = (type: string): boolean => speaker.heard.some((message) => message.type === type);
    speaker.hello({ mode: 'push' });
    speaker.send({ type: 'have', basis: null, logs: [], last: true });
    await eventually('the greeting', () => heard('hello'));
    if (runs.length > 0) speaker.send({ type: 'runs', runs });
    speaker.end();
    const isThrough = (): boolean => heard(runs.length > 0 ? 'done' : 'end') || heard('error');
    await eventually('the receipt', isThrough, 60_000);
    await speaker.channel.close();
  }

  /** The raw byte stream below the frames, after the device was authenticated. */
  async bytes({ port }: Target): Promise<Duplex> {
    const sock = await dialTcp({ host: '127.0.0.1', port });
    const client = new ssh2.Client();
    client.on('error', () => undefined);
    return new Promise((resolve, reject) => {
      client.on('close', () => reject(new Error('not let in')));
      client.on('ready', () => {
        client.subsys('wn-sync', (error, stream) => {
          if (error !== undefined) return reject(error);
          stream.on('error', () => undefined);
          stream.once('close', () => client.destroy());
          resolve(stream);
        });
      });
      const privateKey = formatOpenSshKey(keyPairFromSeed(this.seed), 'wn', 0);
      client.connect({ sock, username: 'wn', privateKey });
    });
  }
}
