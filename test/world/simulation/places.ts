/**
 * The anchors and storages of a run with an operator, and who has had a chance to learn of them. A
 * member or ticket that has heard of a place which still exists must manage without help.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { withoutAnchorSecret } from '../../../src/app/remotes/connect/address.js';
import { decodeTicket } from '../../../src/caps/ticket.js';
import type { SimMachine, SimWorld } from '../world.js';
import { Service, type Cluster } from './cluster.js';
import { insist, insistOnRemoval, repeatUntil, waitUntil, type Steps } from './script.js';

/** A new address makes a new place. A new key at the same address doesn't. */
export interface Place {
  readonly name: string;
  url: string;
  /** The address that an anchor has printed, which may include its secret. */
  printed?: string;
  /** Missing for a storage. */
  readonly service?: Service;
  isGone: boolean;
}

export interface Ticket {
  readonly file: string;
  readonly places: readonly Place[];
}

export class Places {
  /** The anchors or the storage, as of the last change that the operator has finished. */
  deciding: readonly Place[] = [];
  readonly tickets: Ticket[] = [];
  readonly knownTo = new Map<SimMachine, readonly Place[]>();
  /** True while a device joins. It isn't in `knownTo` yet, so no place may vanish. */
  isJoining = false;
  workspace = '';
  #count = 0;

  constructor(
    private readonly world: SimWorld,
    private readonly cluster: Cluster,
  ) {}

  /** Starts an anchor on a new machine, or on a new port of `machine`. */
  *startAnchor(machine?: SimMachine): Steps<Place> {
    const number = ++this.#count;
    const host = machine ?? this.world.machine(`host${number}`);
    const flags = [
      '--root',
      join(host.folder, 'root'),
      '--listen',
      `${host.name}:${5000 + number}`,
    ];
    const service = new Service(host.start('anchor', ...flags, '--json'));
    this.cluster.servers.push(service);
    return { name: host.name, ...(yield* this.addressOf(service)), service, isGone: false };
  }

  *addressOf(service: Service): Steps<Pick<Place, 'url' | 'printed'>> {
    yield this.world.advance(20);
    yield* waitUntil(() => service.command.stdout.includes('"address"'));
    const printed = `${JSON.parse(service.command.stdout).address}/${this.workspace}`;
    return { url: withoutAnchorSecret(printed), printed };
  }

  /** A bucket or a Git repository, or the same kind as `like`. */
  newStorage(like?: Place): Place {
    const name = `store${++this.#count}x`;
    const kinds = [`s3://${name}/work`, `https://storage/team/${name}.git`];
    const url = like?.url.replace(like.name, name) ?? this.world.random.pick(kinds);
    return { name, url, isGone: false };
  }

  /** Has each member sync once that knows none of `places`. */
  *announce(places: readonly Place[]): Steps {
    for (;;) {
      yield* waitUntil(() => !this.isJoining);
      const unaware = [...this.knownTo].find(
        ([, known]) => !known.some((one) => places.includes(one)),
      );
      if (unaware === undefined) return;
      const [member] = unaware;
      // A sync also succeeds with a place that lags, so only the list of remotes shows the end.
      const hasLearned = (): boolean =>
        places.every(({ url }) => member.remotes.some((one) => one.url === url));
      yield* repeatUntil(hasLearned, member, 'sync');
      this.knownTo.set(member, places);
    }
  }

  *switchOff(place: Place): Steps {
    const { servers } = this.cluster;
    place.isGone = true;
    if (place.service === undefined) return this.world.network.moveStorage(place.name, null);
    servers.splice(servers.indexOf(place.service), 1);
    yield place.service.command.kill();
  }

  /** Whoever has typed a place's address must remove that remote, too. Learned remotes stay. */
  *removeTypedRemotes({ url }: Place): Steps {
    for (const device of this.cluster.devices) {
      for (const { name } of device.remotes.filter((one) => one.url === url && !one.learned))
        yield* insistOnRemoval(device, 'remote', 'remove', name);
    }
  }

  /** Makes a ticket with the default addresses. */
  *invite(founder: SimMachine): Steps {
    for (;;) {
      const file = join(this.world.root, `ticket${++this.#count}`);
      const invite = founder.start('invite', '--act', 'write,strong', '--out', file);
      yield invite;
      yield* insist(founder, 'sync');
      if (invite.answer?.exit !== 0) continue;
      // All machines share one disk here, so a ticket that names only the founder's folder would work.
      const { addresses } = decodeTicket(
        readFileSync(file, 'utf8').trim(),
        this.world.clock.wallMs(),
      );
      for (const { name, url } of this.deciding)
        assert.ok(addresses.includes(url), `a ticket doesn’t name ${name}`);
      return void this.tickets.push({ file, places: this.deciding });
    }
  }

  /** Joins with a ticket. Names an address only if all of the ticket's are gone, as the hint says. */
  *join(device: SimMachine, ticket: Ticket): Steps {
    const existing = (places: readonly Place[]): Place[] => places.filter(({ isGone }) => !isGone);
    yield* waitUntil(() => !this.isJoining && existing(this.deciding).length > 0);
    this.isJoining = true;
    const named = existing(ticket.places);
    const told = named.length > 0 ? [] : existing(this.deciding).slice(0, 1);
    const via = told.flatMap(({ url }) => ['--via', url]);
    for (let pauseMs = 1_000; ; pauseMs *= 1.5) {
      const join = device.start('join', ticket.file, '.', ...via);
      yield join;
      if (join.answer?.exit === 0) break;
      // Begins again in an empty folder, as a CI job does.
      device.emptyFolder();
      yield pauseMs;
    }
    this.knownTo.set(device, [...named, ...told]);
    this.cluster.devices.push(device);
    this.isJoining = false;
  }
}
