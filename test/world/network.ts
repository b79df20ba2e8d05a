/**
 * A network in memory. A machine's name is its host name. It has connections between devices
 * (`wn://`), DHTs, storages, and on request a local network and hosts with SSH, whose logins always
 * succeed. The system tier tests the real `ssh`, and relays.
 */
import { join } from 'node:path';
import { WorkingCopyHost } from '../../src/app/servers/copyHost.js';
import { repositoryLocationAt } from '../../src/app/workspace/location.js';
import { splitWords } from '../../src/core/text/shellWords.js';
import { WnError } from '../../src/core/errors.js';
import { signerFromSeed } from '../../src/core/model/crypto.js';
import type { Clock, FileStorage, SecureChannel } from '../../src/core/ports.js';
import { busyListenerError } from '../../src/node/net/busyNotices.js';
import { noConnectionError, type HostPort } from '../../src/node/net/tcp.js';
import type { StorageAddress } from '../../src/node/storage/openFileStorage.js';
import { nodeNetwork, type AcceptOptions, type Network } from '../../src/node/world/network.js';
import { SimLine } from '../sim/channel.js';
import { SimBucket } from '../sim/filestorage.js';
import { SimLan } from '../sim/lan.js';
import { SimDhts } from './dht.js';
import type { SimProcess } from './process.js';
import type { SimMachine } from './world.js';
import { otherDevice } from '../../src/node/ssh/secureSsh.js';

const CONNECT_MS = 10_000;
/** One for TCP, and the two of SSH that `test/node/sshLogin.test.ts` counts. */
const LOGIN_TRIPS = 3;
const SYN_RETRY_MS = 1_000;
/** How long a caller waits for the other side to close, too. */
const LINGER_MS = 2_000;
const WINDOW_BYTES = 16 * 1024 * 1024;
const FIRST_FREE_PORT = 40_000;
const LOOPBACK = /^(localhost|127\.0\.0\.1|::1?|0\.0\.0\.0)$/;

interface Server {
  readonly process: SimProcess;
  readonly device: string;
  readonly accept: (channel: SecureChannel, from: string) => Promise<void>;
}

const pairOf = (a: string, b: string): string => [a, b].sort().join(' ');

export class SimNetwork {
  /** The host name of every bucket and Git host, for `cut`. */
  readonly storageHost = 'storage';
  /** The longest delay of a frame. */
  latencyMs = 2;
  /** The probability that a frame breaks its connection, or that a storage's request goes wrong. */
  lossRate = 0;
  /** By machine, the time that a round trip adds on the connections which it dials. */
  readonly roundTripMs = new Map<string, number>();
  /** By machine, the time that a round trip adds on the connections which others dial to it. */
  readonly distanceMs = new Map<string, number>();
  /** Each is a machine, a space, and another whose `distanceMs` doesn't apply to it. */
  readonly besides = new Set<string>();
  /** By machine, the bytes of the frames that it has got from other machines. */
  readonly receivedBytes = new Map<string, number>();
  readonly #logins: { readonly from: string; readonly to: string }[] = [];
  readonly #servers = new Map<string, Server>();
  readonly #buckets = new Map<string, SimBucket>();
  /** Open connections, each with its pair of machines. */
  readonly #lines = new Map<SimLine, string>();
  readonly #statusPages = new Map<string, (path: string) => Promise<string>>();
  readonly #dhts = new SimDhts();
  readonly #cuts = new Set<string>();
  readonly #goneStorages: string[] = [];
  #nextPort = FIRST_FREE_PORT;
  #lan: SimLan | null = null;

  /** `wallMs` is the right time. All storages tell it, except Git hosts by SSH. */
  constructor(private readonly wallMs: () => number) {}

  /** The requests that all buckets have got. */
  get storageRequests(): number {
    return [...this.#buckets.values()].reduce((sum, { requests }) => sum + requests, 0);
  }

  /** The other machines that a machine has dialled, in order. */
  loginsOf(machine: string): string[] {
    return this.#logins.flatMap(({ from, to }) => (from === machine && to !== machine ? to : []));
  }

  /** Puts all machines into one local network. Call this before their processes start. */
  openLan(clock: Clock): void {
    this.#lan = new SimLan(clock);
  }

  /** Drops all packets between two machines. As with TCP, connections only stall. */
  cut(a: string, b: string): void {
    this.#cuts.add(pairOf(a, b));
    for (const [line, pair] of this.#lines) if (pair === pairOf(a, b)) line.stall();
  }

  /** Ends all cuts, and lets a storage's delayed writes arrive. */
  heal(): void {
    this.#cuts.clear();
    for (const line of this.#lines.keys()) line.resume();
    for (const bucket of this.#buckets.values()) bucket.arrive();
  }

  /** Renames the storage that has `name` in its address, or deletes it. The old address fails from now on. */
  moveStorage(name: string, newName: string | null): void {
    this.#goneStorages.push(name);
    for (const [address, bucket] of [...this.#buckets].filter(([at]) => at.includes(name))) {
      this.#buckets.delete(address);
      if (newName !== null) this.#buckets.set(address.replaceAll(name, newName), bucket);
    }
  }

  /** The network as a process sees it. */
  of(process: SimProcess): Network {
    const unsimulated = Object.keys(nodeNetwork).map((name) => [
      name,
      () => Promise.reject(new WnError('unreachable', `the simulated network has no ${name}`)),
    ]);
    return {
      ...(Object.fromEntries(unsimulated) as Network),
      dial: (...args) => this.#dial(process, ...args),
      listen: (options) => this.#listen(process, options),
      ...(this.#lan && this.#lanOf(process, this.#lan)),
      ...(this.sshHosts.size > 0 && this.#sshOf(process)),
      dialLoopback: (port, seed, options) => {
        const device = signerFromSeed(seed).publicKey;
        return this.#dial(process, { host: '127.0.0.1', port, device }, seed, options);
      },
      listenLoopback: (seed, handlers) =>
        this.#listen(process, { ...handlers, seed, place: { host: '127.0.0.1', port: 0 } }),
      dht: async (access) =>
        this.#dhts.join(access, {
          machine: process.machine,
          isCutOff: () => this.#cuts.has(pairOf(process.machine, 'dht')),
          dial: (...args) => this.#dial(process, ...args),
          listen: (options) => this.#listen(process, options),
        }),
      serveStatus: async (place, routes) => {
        this.#statusPages.set(process.machine, (path) =>
          process.enter(async () => (await routes[path]!()).body),
        );
        return { place: this.#bound(place), close: async () => undefined };
      },
      openStorage: (address, options) =>
        address.kind === 'folder'
          ? nodeNetwork.openStorage(address, options)
          : this.#openBucket(process, address),
    };
  }

  /** A page of the server on a machine, such as `/metrics`. */
  statusPage(machine: string, path: string): Promise<string> {
    return this.#statusPages.get(machine)!(path);
  }

  /** By name, the machines that SSH reaches. A path there begins in the world's root. */
  readonly sshHosts = new Map<string, SimMachine>();

  /** An address that contains one of these texts leads to its bucket. */
  readonly aliases = new Map<string, SimBucket>();

  /** Machines whose listeners have no room for another caller. */
  readonly full = new Set<string>();

  /** Each is a machine, a space, and a part of the storage addresses that it can't reach. */
  readonly barred = new Set<string>();

  /** The buckets and Git repositories that commands have opened. */
  get buckets(): readonly SimBucket[] {
    return [...this.#buckets.values()];
  }

  #lanOf(process: SimProcess, lan: SimLan): Pick<Network, 'lan' | 'dialLan'> {
    const own = lan.at(process.machine);
    return {
      lan: async () => ({
        ...own,
        browse: (seen) => own.browse((sighting) => process.clock.after(0, () => seen(sighting))),
      }),
      dialLan: ({ device, ...place }, { seed }, { connectMs }) =>
        this.#dial(process, { ...place, device: device ?? '' }, seed, { connectMs }),
    };
  }

  #sshOf(process: SimProcess): Pick<Network, 'dialSystemSsh' | 'runBySystemSsh'> {
    const logIn = (host: string) => {
      const machine = this.sshHosts.get(host);
      if (machine === undefined || this.#cuts.has(pairOf(process.machine, host)))
        throw noConnectionError({ host, port: 22 }, 'ENETUNREACH');
      return { machine, shell: { cwd: machine.world.root, env: {} } };
    };
    return {
      runBySystemSsh: async (_command, { host }, line) => {
        const { machine, shell } = logIn(host);
        const command = machine.startWith(shell, splitWords(line).slice(1));
        while (command.isRunning) await process.sleep(this.latencyMs);
        return { stdout: command.stdout, stderr: command.stderr };
      },
      dialSystemSsh: async (_command, { host }, { path }) => {
        const { machine, shell } = logIn(host);
        const { process: server, context } = machine.newProcess(process.random, shell);
        const { machineClock: clock, random } = process;
        const line = new SimLine({ clock, random: random.fork(), windowBytes: WINDOW_BYTES });
        const served = server
          .enter(async () => {
            const copy = new WorkingCopyHost(context, repositoryLocationAt(join(shell.cwd, path))!);
            await copy.answer(ownedBy(server, line.b), 'standard input');
          })
          .finally(() => server.end());
        const channel = ownedBy(process, line.a);
        return { channel, fault: async () => null, gone: () => process.receive(served) };
      },
    };
  }

  #bound({ host, port }: HostPort): HostPort {
    return { host, port: port === 0 ? this.#nextPort++ : port };
  }

  async #listen(process: SimProcess, options: AcceptOptions): ReturnType<Network['listen']> {
    const place = this.#bound(options.place);
    const name = `${process.machine}:${place.port}`;
    if (this.#servers.has(name)) throw new WnError('usage', `can’t listen at ${name}: EADDRINUSE`);
    const sessions = new Map<SecureChannel, Promise<void>>();
    const accept: Server['accept'] = (channel, from) => {
      const session = options
        .serve(channel, from)
        .finally(() => channel.close())
        .catch(options.failed)
        .finally(() => sessions.delete(channel));
      sessions.set(channel, session);
      return session;
    };
    this.#servers.set(name, { process, device: signerFromSeed(options.seed).publicKey, accept });
    process.resources.set(name, () => this.#servers.delete(name));
    const close = async (drainMs: number): Promise<void> => {
      this.#servers.delete(name);
      process.resources.delete(name);
      await Promise.race([Promise.all(sessions.values()), process.sleep(drainMs)]);
      for (const channel of sessions.keys()) await channel.close();
    };
    return { place, close };
  }

  async #dial(
    process: SimProcess,
    ...[address, seed, { connectMs = CONNECT_MS, signal } = {}]: Parameters<Network['dial']>
  ): ReturnType<Network['dial']> {
    const host = LOOPBACK.test(address.host) ? process.machine : address.host;
    const pair = pairOf(process.machine, host);
    const findServer = (): Server | undefined => this.#servers.get(`${host}:${address.port}`);
    const deadlineMs = process.clock.monotonicMs() + connectMs;
    const aborted = new Promise((resolve) => signal?.addEventListener('abort', resolve));
    const isBeside = this.besides.has(`${process.machine} ${host}`);
    const distanceMs = isBeside ? 0 : (this.distanceMs.get(host) ?? 0);
    const rttMs =
      host === process.machine ? 0 : (this.roundTripMs.get(process.machine) ?? 0) + distanceMs;
    const countFor = (machine: string) => (frame: Uint8Array) => {
      if (host === process.machine) return;
      this.receivedBytes.set(machine, (this.receivedBytes.get(machine) ?? 0) + frame.byteLength);
    };
    this.#logins.push({ from: process.machine, to: host });
    await process.sleep(LOGIN_TRIPS * rttMs + 2 * process.random.float() * this.latencyMs);
    for (;;) {
      if (signal?.aborted === true) throw noConnectionError(address, 'given up');
      if (!this.#cuts.has(pair) && findServer()?.process.state !== 'suspended') break;
      const leftMs = deadlineMs - process.clock.monotonicMs();
      if (leftMs < 1) throw noConnectionError(address, 'no answer in time');
      await Promise.race([process.sleep(Math.min(leftMs, SYN_RETRY_MS)), aborted]);
    }
    const server = findServer();
    if (server === undefined) throw noConnectionError(address, 'ECONNREFUSED');
    if (this.full.has(host)) throw busyListenerError('too many connections');
    if (address.device !== '' && server.device !== address.device) throw otherDevice(server.device);
    const line = new SimLine({
      clock: process.machineClock,
      random: process.random.fork(),
      latencyMs: this.latencyMs,
      distanceMs: rttMs / 2,
      piecesMax: 1,
      cutChance: this.lossRate,
      windowBytes: WINDOW_BYTES,
      devices: [signerFromSeed(seed).publicKey, server.device],
    });
    void aborted.then(() => line.cut());
    this.#lines.set(line, pair);
    const served = server.process.enter(() =>
      server.accept(ownedBy(server.process, line.b, countFor(process.machine)), process.machine),
    );
    return {
      channel: ownedBy(process, line.a, countFor(host)),
      fault: async () => null,
      gone: () => Promise.race([process.receive(served), process.sleep(LINGER_MS)]),
    };
  }

  #openBucket(process: SimProcess, address: StorageAddress): FileStorage {
    const name = JSON.stringify(address);
    const [, same] = [...this.aliases].find(([part]) => name.includes(part)) ?? [];
    const bucket = same ?? this.#buckets.get(name) ?? new SimBucket();
    if (address.kind !== 'git-ssh') bucket.timeMs = () => Math.floor(this.wallMs() / 1_000) * 1_000;
    this.#buckets.set(name, bucket);
    const travel = async (): Promise<void> => {
      bucket.requesters.push(process.machine);
      await process.sleep(process.random.float() * this.latencyMs);
      const barred = [...this.barred].map((each) => each.split(' '));
      const isGone =
        this.#goneStorages.some((gone) => name.includes(gone)) ||
        barred.some(([machine, part]) => machine === process.machine && name.includes(part!));
      if (!isGone && !this.#cuts.has(pairOf(process.machine, this.storageHost))) return;
      throw noConnectionError({ host: this.storageHost, port: 443 }, 'ENETUNREACH');
    };
    return bucket.at(process.random.fork(), this.lossRate, travel);
  }
}

/** A connection's end that only a running process can use, and that closes when the process ends. */
function ownedBy(
  process: SimProcess,
  end: SecureChannel,
  onSend: (frame: Uint8Array) => void = () => undefined,
): SecureChannel {
  process.resources.set(end, () => end.close());
  return {
    peer: end.peer,
    send(frame) {
      onSend(frame);
      return process.receive(end.send(frame));
    },
    frames: () => ({
      [Symbol.asyncIterator]() {
        const frames = end.frames()[Symbol.asyncIterator]();
        return { next: () => process.receive(frames.next()) };
      },
    }),
    close() {
      process.resources.delete(end);
      return end.close();
    },
  };
}
