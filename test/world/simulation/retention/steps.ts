/** What people do in a run, and what happens to their disks. Each step counts its effect. */
import type { Answer } from '../../../commands/machine.js';
import { checkFsck, commitsIn, type Erasures } from './properties.js';
import { CopyStore, markedBytes, type DamageKind, type Store } from './stores.js';
import type { SecretFile, Team } from './team.js';

/** Just above the size from which `wn gc` drops old versions. */
const LARGE_BYTES = 1_060_000;
const SECRET_BYTES = 130_000;
/** Nothing, room for a few short writes, a part of the reserve, and a little more than the reserve. */
const LEFT_BYTES = [0, 0, 30_000, 600_000, 5_000_000, 9_000_000];

export class RetentionSteps {
  #ids = 0;
  #largeVersionsLeft = 3;

  constructor(
    private readonly team: Team,
    private readonly erasures: Erasures,
  ) {}

  get #random() {
    return this.team.world.random;
  }

  /** Gives the later steps something to drop and to purge. */
  async prepare(): Promise<void> {
    const { ann, devices } = this.team;
    const author = this.#random.pick(devices);
    await this.#writeVersion(author, true);
    await this.#writeVersion(author, true);
    await this.#addSecret();
    if (author !== ann) await author.run('sync');
    for (const device of devices) await device.run('sync');
  }

  async step(): Promise<void> {
    const { team } = this;
    const random = this.#random;
    const device = random.pick(team.devices);
    const weighted: [number, () => unknown][] = [
      [2, () => this.#writeVersion(device, this.#largeVersionsLeft > 0 && random.chance(0.3))],
      [2, () => this.#editSecret(device)],
      [3, () => this.#purge()],
      [5, () => this.#exchange(device)],
      [3, () => this.#gc(random.chance(0.15) ? random.pick(team.copies) : device)],
      [4, () => this.#damage(random.pick(team.stores))],
      [team.small.isFull ? 1 : 3, () => this.#fillOrEmptyDisk()],
      [2, () => checkFsck(team, random.pick(team.copies), ...(random.bool() ? ['--repair'] : []))],
    ];
    await random.pick(weighted.flatMap(([weight, step]) => Array(weight).fill(step)))();
  }

  #count(step: string, copy: CopyStore, outcome: string): void {
    const { small } = this.team;
    this.team.count(`${step}: ${outcome}`);
    if (small.isFull && small.copy === copy) this.team.count(`${step} on a full disk`);
    if (copy.damaged.size > 0) this.team.count(`${step} in a damaged copy`);
  }

  /** Commits one path. Returns the commit, or null if it has failed or left the file out. */
  async #commit(device: CopyStore, path: string, message: string): Promise<string | null> {
    const { exit, result }: Answer = await device.run('commit', path, '--force', '-m', message);
    const commit = (exit === 0 && result.commit) || null;
    this.#count('commit', device, commit === null ? 'refused' : 'done');
    return commit;
  }

  /** Each file has one author, so that a version has exactly the bytes that were written. */
  async #writeVersion(author: CopyStore, isLarge: boolean): Promise<void> {
    const id = ++this.#ids;
    const path = `${author.name}.${isLarge ? 'bin' : 'md'}`;
    const content = isLarge
      ? markedBytes(LARGE_BYTES, (part) => `KEPT-${id}-${part + 1}-`)
      : Buffer.from(`Version ${id}.\n`);
    if (isLarge) this.#largeVersionsLeft -= 1;
    author.machine.write(path, content);
    const commit = await this.#commit(author, path, `KEPT-${id}-0-`);
    const mayBeLost = this.team.mayLackCommits.has(author);
    if (commit !== null) this.team.versions.push({ id, author, path, content, commit, mayBeLost });
  }

  async #addSecret(): Promise<void> {
    const id = ++this.#ids;
    const path = `SECRET-${id}-name-.${this.#random.pick(['md', 'bin'])}`;
    const secret: SecretFile = { id, path, purgeNumber: null, edits: new Map(), known: [] };
    this.team.secrets.push(secret);
    await this.#writeSecret(this.team.ann, secret, true);
  }

  /** The edit is late if the device hasn't heard of the file's purge. */
  async #editSecret(device: CopyStore): Promise<void> {
    const here = this.team.secrets.filter(({ path }) => device.machine.has(path));
    if (here.length === 0) return this.#addSecret();
    await this.#writeSecret(device, this.#random.pick(here), this.#random.chance(0.75));
  }

  async #writeSecret(author: CopyStore, secret: SecretFile, commits: boolean): Promise<void> {
    const { machine } = author;
    const { path } = secret;
    const marker = `SECRET-${secret.id}-${++this.#ids}-`;
    const before = machine.has(path) ? machine.read(path) : '';
    const isText = path.endsWith('.md');
    machine.write(
      path,
      isText ? `${before}${marker}\n\n` : markedBytes(SECRET_BYTES, () => marker),
    );
    secret.edits.set(marker, { author, commit: null });
    const commit = commits ? await this.#commit(author, path, 'edit') : null;
    for (const edit of secret.edits.values()) if (edit.author === author) edit.commit ??= commit;
    const when = secret.purgeNumber === null ? 'before' : 'after';
    this.team.count(`secret: ${commit ? 'committed' : 'only saved'} ${when} its purge`);
  }

  async #purge(): Promise<void> {
    const { ann, secrets, devices } = this.team;
    const secret = secrets.find(({ purgeNumber }) => purgeNumber === null);
    if (secret === undefined) return this.#addSecret();
    // Another device often has an edit that Ann hasn't seen.
    const other = this.#random.pick(devices.slice(1));
    if (other.machine.has(secret.path) && this.#random.chance(0.3))
      await this.#writeSecret(other, secret, this.#random.chance(0.75));
    if (ann.machine.has(secret.path) && this.#random.chance(0.25)) {
      const path = secret.path.replace(/.*\./, `renamed-${++this.#ids}.`);
      await ann.run('mv', secret.path, path);
      if (ann.machine.has(path)) secret.path = path;
    }
    const seen = await commitsIn(ann);
    const known = [...secret.edits].filter(([, { commit }]) => commit && seen?.has(commit));
    secret.known = [`SECRET-${secret.id}-name-`, ...known.map(([marker]) => marker)];
    const { exit, result } = await ann.run('purge', secret.path, '--yes');
    this.#count('purge', ann, `exit ${exit}`);
    // A purge that has failed may have been decided all the same.
    const status = result ?? (await ann.run('purge', '--status')).result;
    const decided = secrets.filter(({ purgeNumber }) => purgeNumber !== null).length;
    if (status?.purges.length > decided) secret.purgeNumber = decided + 1;
    if (status) await this.erasures.checkStatus(ann, status);
  }

  async #exchange(device: CopyStore): Promise<void> {
    const verb = this.#random.pick(['sync', 'sync', 'sync', 'pull', 'push']);
    const { exit } = await device.run(verb);
    this.#count('exchange', device, exit === 0 ? 'done' : 'partly or not');
    await this.askStatus(device);
  }

  /** Returns true if the device says that all places have erased. */
  async askStatus(device: CopyStore): Promise<boolean> {
    if (this.team.secrets.every(({ purgeNumber }) => purgeNumber === null)) return true;
    const { result } = await device.run('purge', '--status');
    return result !== null && this.erasures.checkStatus(device, result);
  }

  async #gc(copy: CopyStore): Promise<void> {
    const { exit, result } = await copy.run('gc', '--old-versions', '0');
    const dropped = result?.oldVersions?.freed > 0;
    this.#count('gc', copy, dropped ? 'old versions dropped' : `none dropped, exit ${exit}`);
  }

  #fillOrEmptyDisk(): void {
    const { small, record } = this.team;
    const leftBytes = this.#random.pick(LEFT_BYTES);
    small.isFull = !small.isFull;
    if (small.isFull) small.disk.fill(leftBytes);
    else small.disk.empty();
    record.note(`${small.copy.name}’s disk has ${small.disk.freeBytes} bytes free`);
    this.team.count(small.isFull ? 'disk: filled' : 'disk: emptied');
  }

  /** Only one place at a time has damaged commits or decisions, so that a run knows what may be lost. */
  #damageKindsFor(place: Store): DamageKind[] {
    const { stores, ann, anchor } = this.team;
    const isFree = stores.every(
      (each) => each === place || !each.hasDamage('log', 'ledger', 'segment'),
    );
    if (!(place instanceof CopyStore)) return isFree ? ['segment'] : [];
    // No other place is sure to have the newest decisions of the only voter.
    const isVoter = place === (anchor ?? ann);
    const ofHistory: DamageKind[] = isVoter ? ['log', 'log'] : ['log', 'log', 'ledger'];
    return ['chunk', 'chunk', 'index', 'tree', ...(isFree ? ofHistory : [])];
  }

  async #damage(place: Store): Promise<void> {
    const { team } = this;
    const kinds = this.#damageKindsFor(place);
    if (kinds.length === 0) return;
    const kind = this.#random.pick(kinds);
    const isDevice = place instanceof CopyStore && !place.isAnchor;
    const hasUnsent = isDevice && kind === 'log' && (await this.#mayHaveUnsentCommits(place));
    const planted = place.damage(kind);
    if (planted === null) return;
    team.record.note(`damage ${place.name}’s ${planted.how}`);
    team.count(`damage: ${kind}`);
    const elsewhere = new Set(team.stores.flatMap((each) => [...each.keptMarkers()]));
    const lastCopies = planted.markers.filter((marker) => !elsewhere.has(marker));
    if (hasUnsent) team.mayLackCommits.add(place);
    if (kind === 'chunk' || kind === 'segment') team.mayLackChunks = true;
    for (const version of team.versions) {
      const prefix = `KEPT-${version.id}-`;
      const isUnsent = hasUnsent && version.author === place && !this.#isSent(place, `${prefix}0-`);
      version.mayBeLost ||= isUnsent || lastCopies.some((marker) => marker.startsWith(prefix));
    }
    if (isDevice && this.#random.chance(0.25)) {
      team.record.note(`${place.name} reboots`);
      await place.machine.reboot();
    }
  }

  async #mayHaveUnsentCommits(device: CopyStore): Promise<boolean> {
    const { result } = await device.run('remote', 'list');
    return !result?.items.some(({ ahead }: { ahead: number }) => ahead === 0);
  }

  #isSent(author: Store, marker: string): boolean {
    const others = this.team.stores.filter((each) => each !== author);
    return others.some((each) => [...each.keptMarkers()].includes(marker));
  }
}
