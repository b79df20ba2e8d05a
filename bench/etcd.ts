/**
 * An etcd cluster with three members on loopback (Debian's package), each with its own data folder,
 * and a client.
 */
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { PeerProcess } from './peerProcess.js';

const FAIL_OVER_MS_MAX = 60_000;

/** The parts of `etcd3` that are used here. Only the benchmarks install this package. */
interface EtcdClient {
  if(key: string, column: 'Mod', operator: '==', value: number): Comparison;
  get(key: string): { exec(): Promise<{ kvs: { mod_revision: string }[] }> };
  put(key: string): { value(value: string): unknown };
  close(): void;
}
interface Comparison {
  then(...ops: unknown[]): {
    commit(): Promise<{ succeeded: boolean; header: { revision: string } }>;
  };
}

interface Member {
  readonly client: string;
  readonly args: readonly string[];
  process: PeerProcess;
}

export class Etcd {
  /** Revision of the last write by the single client. */
  private single = 0;

  private constructor(
    private readonly members: readonly Member[],
    private readonly client: EtcdClient,
  ) {}

  static async start(folder: string, count: number): Promise<Etcd> {
    const ports = await freePorts(2 * count);
    const url = (port: number | undefined): string => `http://127.0.0.1:${port ?? 0}`;
    const names = Array.from({ length: count }, (_, n) => `m${n}`);
    const cluster = names.map((name, n) => `${name}=${url(ports[2 * n])}`).join(',');
    const members = names.map((name, n): Member => {
      const [peer, client] = [url(ports[2 * n]), url(ports[2 * n + 1])];
      const args = [
        ...['--name', name, '--data-dir', join(folder, name)],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--initial-cluster', cluster, '--log-level', 'error'],
      ];
      return { client, args, process: new PeerProcess(['etcd', ...args]) };
    });
    const require = createRequire(join(import.meta.dirname, 'package.json'));
    const { Etcd3 } = require('etcd3') as { Etcd3: new (options: object) => EtcdClient };
    const hosts = members.map(({ client }) => client);
    // The client's own retries would hide the time of a fail-over and could count a write twice.
    const policy = await noRetries(require);
    const client = new Etcd3({ hosts, faultHandling: { global: policy, host: () => policy } });
    const etcd = new Etcd(members, client);
    await etcd.ready();
    return etcd;
  }

  private async ready(): Promise<void> {
    for (let tries = 0; tries < 300; tries++) {
      if ((await this.put('ready', 0)) !== null || (await this.revision('ready')) > 0) return;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    throw new Error(`etcd did not start in time: ${this.members[0]!.process.log()}`);
  }

  async swap(): Promise<void> {
    const next = await this.put('single', this.single);
    if (next === null) throw new Error('etcd lost a compare-and-set that nobody else makes');
    this.single = next;
  }

  async perSecond(inFlight: number, windowMs: number): Promise<number> {
    const endMs = performance.now() + windowMs;
    let done = 0;
    const keys = Array.from({ length: inFlight }, (_, n) => `n${n}`);
    await Promise.all(
      keys.map(async (key) => {
        let last = await this.revision(key);
        for (; performance.now() < endMs; done++) last = (await this.put(key, last)) ?? last;
      }),
    );
    return (done * 1_000) / windowMs;
  }

  async failOver(): Promise<number> {
    const leads = await this.leader();
    const startedMs = performance.now();
    leads.process.child.kill('SIGKILL');
    let last = this.single;
    for (;;) {
      const next = await this.put('single', last);
      if (next !== null) {
        this.single = next;
        break;
      }
      if (performance.now() - startedMs > FAIL_OVER_MS_MAX) throw new Error('etcd has no leader');
      // The write may have succeeded although its answer was lost.
      last = await this.revision('single').catch(() => last);
    }
    const tookMs = performance.now() - startedMs;
    leads.process = new PeerProcess(['etcd', ...leads.args]);
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    return tookMs;
  }

  /** The leader, as `etcdctl` reports it. */
  private async leader(): Promise<Member> {
    const hosts = this.members.map(({ client }) => client).join(',');
    const words = ['--endpoints', hosts, 'endpoint', 'status', '-w', 'json'];
    const env = { ...process.env, ETCDCTL_API: '3' };
    const all = JSON.parse(execFileSync('etcdctl', words, { env, encoding: 'utf8' })) as {
      Endpoint: string;
      Status: { header: { member_id: number }; leader: number };
    }[];
    const leads = all.find(({ Status }) => Status.header.member_id === Status.leader);
    const found = this.members.find(({ client }) => client === leads?.Endpoint);
    if (found === undefined) throw new Error('nobody leads etcd');
    return Promise.resolve(found);
  }

  private async revision(key: string): Promise<number> {
    const { kvs } = await this.client.get(key).exec();
    return Number(kvs[0]?.mod_revision ?? 0);
  }

  /**
   * Writes a key if `last` is its current revision. Returns the new revision, or null if it wasn't.
   */
  private async put(key: string, last: number): Promise<number | null> {
    try {
      const write = this.client.put(key).value(`${last}`);
      const answer = await this.client.if(key, 'Mod', '==', last).then(write).commit();
      return answer.succeeded ? Number(answer.header.revision) : null;
    } catch {
      return null;
    }
  }

  stop(): void {
    this.client.close();
    for (const { process } of this.members) process.child.kill('SIGKILL');
  }
}

async function noRetries(require: NodeJS.Require): Promise<unknown> {
  const { noop } = require('cockatiel') as { noop: unknown };
  return Promise.resolve(noop);
}

async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  const ports = await Promise.all(
    servers.map(
      (server) =>
        new Promise<number>((resolve) => {
          server.listen(0, '127.0.0.1', () => {
            const address = server.address();
            resolve(typeof address === 'object' && address !== null ? address.port : 0);
          });
        }),
    ),
  );
  await Promise.all(servers.map((server) => new Promise((closed) => server.close(closed))));
  return ports;
}
