/**
 * Olga has made the workspace. While the others work, she changes its anchors and storages as the
 * guides describe, and new devices join with tickets from before those changes.
 */
import type { Answer, Json } from '../../commands/machine.js';
import type { SimMachine, SimWorld } from '../world.js';
import { createWorkspace, NAMES, type Cluster, type ClusterShape } from './cluster.js';
import { Places, type Place } from './places.js';
import type { RunRecord } from './record.js';
import {
  attempt,
  followAdvice,
  insist,
  insistOnRemoval,
  repeatUntil,
  Script,
  waitUntil,
  type Steps,
} from './script.js';
import { DRAW, pickWeighted } from './workload.js';

export type Change =
  | 'invite'
  | 'addAnchor'
  | 'replaceAnchor'
  | 'wipeAnchor'
  | 'wipeEachAnchor'
  | 'renameAnchor'
  | 'renameStorage'
  | 'recoverRenamed'
  | 'wipeStorage'
  | 'moveToAnchor'
  | 'moveToStorage'
  | 'joinDuringMove'
  | 'moveOverFounder';

/** The changes of one run. More would cost time, and find no more than further seeds do. */
const CHANGES = 3;
const PAUSE_MS_MAX = 1_000;
const JOIN_AFTER_MS_MAX = 6_000;
const DRAW_AGAIN_MS = 3_000;
/** Just large enough for copies to leave old versions to their remotes. */
const VIDEO_BYTES = 1_050_000;

/** Nobody types the address of a remote here: all come from tickets and from the ledger. */
export async function startOperatedCluster(
  world: SimWorld,
  shape: ClusterShape,
  record: RunRecord,
): Promise<Cluster> {
  const olga = world.machine('olga');
  const people = NAMES.slice(0, shape.people).map((name) => world.machine(name));
  const cluster: Cluster = {
    shape,
    people,
    devices: [olga],
    servers: [],
    clients: [],
    scripts: [],
  };
  const places = new Places(world, cluster);
  places.workspace = await createWorkspace(olga);
  const operator = new Operator(olga, cluster, places, record);
  await new Script(world, operator.setUp()).runAlone();
  cluster.scripts.push(
    new Script(world, operator.work()),
    new Script(world, operator.welcomeMeanwhile()),
  );
  return cluster;
}

class Operator {
  readonly #world: SimWorld;
  #newcomers = 0;

  constructor(
    private readonly olga: SimMachine,
    private readonly cluster: Cluster,
    private readonly places: Places,
    private readonly record: RunRecord,
  ) {
    this.#world = olga.world;
  }

  *setUp(): Steps {
    const { places, cluster } = this;
    if (cluster.shape.anchors === 0) yield* this.#moveTo(places.newStorage());
    for (let count = 0; count < cluster.shape.anchors; count++) yield* this.#addAnchor();
    yield* places.invite(this.olga);
    for (const person of cluster.people) yield* places.join(person, places.tickets[0]!);
  }

  *work(): Steps {
    const { random } = this.#world;
    const { changes } = this.cluster.shape;
    for (let count = 0; count < (changes?.length ?? CHANGES); count++) {
      yield random.int(0, PAUSE_MS_MAX);
      const [choices, change] = [this.#choices(), changes?.[count]];
      yield* change === undefined
        ? pickWeighted(random, Object.values(choices))
        : choices[change][1]();
    }
    yield* this.#joinAndDraw();
  }

  *welcomeMeanwhile(): Steps {
    yield this.#world.random.int(0, JOIN_AFTER_MS_MAX);
    yield* this.#joinAndDraw();
  }

  /** A change has the weight 0 if it isn't possible now. */
  #choices(): Record<Change, [weight: number, () => Steps]> {
    const { places } = this;
    const place = this.#world.random.pick(places.deciding);
    const anchors = place.service === undefined ? 0 : places.deciding.length;
    return {
      invite: [1, () => places.invite(this.olga)],
      addAnchor: [anchors === 1 || anchors === 2 ? 3 : 0, () => this.#addAnchor()],
      replaceAnchor: [anchors > 0 ? 4 : 0, () => this.#replaceAnchor(place)],
      wipeAnchor: [anchors > 2 ? 3 : 0, () => this.#wipeAnchor(place, this.#world.random.bool())],
      wipeEachAnchor: [anchors > 2 ? 1 : 0, () => this.#wipeEachAnchor()],
      renameAnchor: [anchors > 2 ? 2 : 0, () => this.#renameAnchor(place)],
      renameStorage: [anchors === 0 ? 3 : 0, () => this.#renameStorage(place, false)],
      recoverRenamed: [anchors === 0 ? 1 : 0, () => this.#renameStorage(place, true)],
      wipeStorage: [anchors === 0 ? 1 : 0, () => this.#wipeStorage(place)],
      moveToAnchor: [anchors === 0 ? 3 : 0, () => this.#moveToAnchor()],
      moveToStorage: [2, () => this.#moveTo(places.newStorage())],
      joinDuringMove: [1, () => this.#moveTo(places.newStorage(), true)],
      moveOverFounder: [1, () => this.#moveOverFounder()],
    };
  }

  *#joinAndDraw(): Steps {
    const device = this.#world.machine(`new${++this.#newcomers}`);
    // A CI job can't wait for other devices to sync. Without faults, it must manage alone.
    const mustSucceed = this.record.haveFaultsEnded;
    yield* this.places.join(device, this.#world.random.pick(this.places.tickets));
    for (;;) {
      const answer = yield* attempt(device, ...DRAW);
      this.record.noteDraw(answer);
      if (answer?.exit === 0 || !mustSucceed) return;
      yield DRAW_AGAIN_MS;
    }
  }

  *#addAnchor(machine?: SimMachine): Steps {
    const { places } = this;
    const anchor = yield* places.startAnchor(machine);
    yield* insist(this.olga, 'anchors', 'add', anchor.printed!);
    places.deciding = [...places.deciding, anchor];
  }

  *#replaceAnchor(old: Place): Steps {
    const { olga, places, record } = this;
    const { random, network } = this.#world;
    record.note(`olga replaces ${old.name}`);
    yield* this.#addAnchor();
    const others = places.deciding.filter((one) => one !== old);
    if (others.length > 2 && random.bool()) {
      record.note(`cut ${old.name} from the other anchors`);
      for (const { name } of others) network.cut(old.name, name);
    }
    yield* this.#leaveOldVersion(old);
    const result = yield* insist(olga, 'anchors', 'remove', old.url);
    places.deciding = others;
    yield* followAdvice(olga, [result.warning ?? '']);
    yield* this.#retire([old]);
  }

  /** Gives an old version of a large file to one place, and drops it from Olga's copy. */
  *#leaveOldVersion({ url }: Place): Steps {
    const { olga, record } = this;
    if (record.oldVersion !== null) return;
    const [path, content] = ['video', '\0'.repeat(VIDEO_BYTES)];
    olga.write(path, content);
    const { commit } = yield* insist(olga, 'commit', '--force', '-m', 'a video');
    olga.write(path, '\0');
    yield* insist(olga, 'commit', '--force', '-m', 'a shorter video');
    yield* insist(olga, 'push', remoteNameOf(olga, url));
    yield* attempt(olga, 'gc', '--old-versions', '0');
    if (typeof commit === 'string') record.oldVersion = { path, commit, content };
  }

  *#wipeEachAnchor(): Steps {
    for (const anchor of this.places.deciding) yield* this.#wipeAnchor(anchor, false);
  }

  /** The anchor comes back at its address, without the workspace. */
  *#wipeAnchor(anchor: Place, keepsKey: boolean): Steps {
    const { olga, places } = this;
    const [service, before] = [anchor.service!, { ...anchor }];
    yield* repeatUntil(isHealthy, olga, 'anchors', 'status');
    yield* waitUntil(() => !places.isJoining);
    const lost = keepsKey ? `root/${places.workspace}` : 'root';
    this.record.note(`${anchor.name} loses ${lost}`);
    yield service.command.kill();
    service.command.machine.remove(lost);
    service.restartIfEnded();
    Object.assign(anchor, yield* places.addressOf(service));
    yield* insist(olga, 'anchors', 'add', anchor.printed!);
    if (keepsKey) return;
    yield* insistOnRemoval(olga, 'anchors', 'remove', before.url);
    yield* places.removeTypedRemotes(before);
  }

  *#renameAnchor(old: Place): Steps {
    const { places } = this;
    places.deciding = places.deciding.filter((one) => one !== old);
    this.record.note(`${old.name} gets a new address`);
    yield* this.#retire([old]);
    yield* this.#addAnchor(old.service!.command.machine);
  }

  *#renameStorage(old: Place, recovers: boolean): Steps {
    const { olga, places, cluster } = this;
    const renamed = places.newStorage(old);
    yield* places.announce([old]);
    this.record.note(`${old.name} becomes ${renamed.name}`);
    this.#world.network.moveStorage(old.name, renamed.name);
    old.isGone = true;
    for (const device of cluster.devices)
      yield* insist(device, 'remote', 'set-url', remoteNameOf(device, old.url), renamed.url);
    // A recovery is needless here, but it must not drop the decisions at the new address.
    if (recovers) yield* this.#recover(remoteNameOf(olga, renamed.url));
    yield* insist(olga, 'anchors', 'add', renamed.url);
    places.deciding = [renamed];
  }

  /** The storage is lost with its files. Olga recovers from all copies, and names a new storage. */
  *#wipeStorage(old: Place): Steps {
    const { olga, places, cluster } = this;
    yield* insist(olga, 'pull', '--old-versions');
    yield* places.announce([old]);
    this.record.note(`${old.name} is lost`);
    yield* places.switchOff(old);
    const members = cluster.devices.filter((device) => device !== olga);
    yield 500;
    for (const { name, folder } of members) yield* insist(olga, 'remote', 'add', name, folder);
    yield* this.#recover(...members.map(({ name }) => name));
    for (const { name } of members) yield* insistOnRemoval(olga, 'remote', 'remove', name);
    const storage = places.newStorage();
    yield* insist(olga, 'anchors', 'add', storage.url);
    for (const device of members)
      yield* insist(device, 'remote', 'set-url', remoteNameOf(device, old.url), storage.url);
    yield* places.removeTypedRemotes(old);
    places.deciding = [storage];
  }

  /** Recovers once a dry run would drop nothing that these remotes have. */
  *#recover(...names: readonly string[]): Steps {
    const dropsNothing = ({ exit, result }: Answer): boolean =>
      exit === 0 && !result.dropped.some(({ place }: Json) => names.includes(place));
    yield* repeatUntil(dropsNothing, this.olga, 'anchors', 'recover', '--dry-run');
    const isRecovered = ({ exit, failure }: Answer): boolean =>
      exit === 0 || failure?.code === 'conflict';
    yield* repeatUntil(isRecovered, this.olga, 'anchors', 'recover', '--skip', '0');
  }

  *#moveOverFounder(): Steps {
    this.record.note('olga takes the decisions back');
    yield* this.#letDecide('.');
    yield* this.#world.random.bool()
      ? this.#moveToAnchor()
      : this.#moveTo(this.places.newStorage());
  }

  *#moveToAnchor(): Steps {
    yield* this.#moveTo(yield* this.places.startAnchor(), this.#world.random.chance(0.3));
  }

  *#moveTo(place: Place, hasNewcomer = false): Steps {
    const { places } = this;
    const before = places.deciding;
    this.record.note(`olga moves the decisions to ${place.name}`);
    // So the new place gets entries of the old one before the move exists.
    this.record.noteDraw(yield* attempt(this.olga, ...DRAW));
    yield* this.#letDecide(place.printed ?? place.url);
    places.deciding = [place];
    if (hasNewcomer) yield* this.#joinAndDraw();
    yield* this.#retire(before);
  }

  *#letDecide(url: string): Steps {
    const { olga, places } = this;
    const { notes = [] } = yield* insist(olga, 'anchors', 'add', url);
    for (const former of places.deciding) {
      const name = olga.remotes.find((one) => one.url === former.url)?.name;
      yield* followAdvice(
        olga,
        notes.filter((note: string) => note.includes(former.url)),
      );
      if (notes.some((note: string) => note.startsWith(`${name} `)))
        yield* insist(olga, 'sync', name!);
    }
  }

  /** Switches places off for good, once every member knows another. */
  *#retire(old: readonly Place[]): Steps {
    const { places } = this;
    yield* places.announce(places.deciding);
    for (const place of old) {
      this.record.note(`olga switches ${place.name} off`);
      yield* places.switchOff(place);
    }
    for (const place of old) yield* places.removeTypedRemotes(place);
  }
}

/** True if `wn anchors status` says that any one anchor may be lost. */
function isHealthy({ exit, result }: Answer): boolean {
  const isCurrent = ({ state, lacks }: Json): boolean =>
    (state === 'leader' || state === 'follower') && lacks === undefined;
  return exit === 0 && result.members.every(isCurrent);
}

function remoteNameOf(device: SimMachine, url: string): string {
  const remote = device.remotes.find((one) => one.url === url);
  if (remote === undefined) throw new Error(`${device.name} has no remote for ${url}`);
  return remote.name;
}
