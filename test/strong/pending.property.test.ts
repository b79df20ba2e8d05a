/**
 * A commit of several files fails, and random work follows. Nobody else gets any of its content or its
 * renames until a person commits or drops it, by a command that `wn status` prints.
 */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { dirname, extname, join } from 'node:path';
import { Seeded } from '../sim/random.js';
import { rounds, SEED } from '../support/seed.js';
import { filesOn, shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const STEPS = 14;
/** In each file that the failed commit edits or adds, and nowhere else. */
const HELD = '7070';
/** In each new name that Ben gives a file or folder of that commit. */
const RENAMED = 'by-ben';
const DOCS = ['till', 'proxy', 'fresh', 'guide'];
const config = (name: string, port: string): string =>
  `name: ${name}\n\nowner: nobody\n\nlevel: info\n\nport: ${port}\n`;

class Office {
  readonly trace: string[] = [];
  #count = 0;

  constructor(
    readonly world: SimWorld,
    readonly random: Seeded,
    readonly ann: SimMachine,
    readonly ben: SimMachine,
  ) {}

  async wn(who: SimMachine, ...argv: string[]) {
    const answer = await who.run(...argv);
    this.trace.push(`${who.name}: wn ${argv.join(' ')} # ${answer.failure?.message ?? 'ok'}`);
    assert.notEqual(answer.failure?.code, 'internal');
    return answer;
  }

  pathOf(who: SimMachine, doc: string): string | undefined {
    const files = Object.entries(filesOn(who));
    return files.find(
      ([path, text]) => !path.startsWith('WN-') && text.includes(`name: ${doc}`),
    )?.[0];
  }

  edit(who: SimMachine, doc: string, key: string, value = `v${++this.#count}`): string {
    const path = this.pathOf(who, doc)!;
    who.replace(path, who.read(path).replace(new RegExp(`${key}: .*`), `${key}: ${value}`));
    this.trace.push(`${who.name}: ${path}: ${key} = ${value}`);
    return path;
  }

  rename(who: SimMachine, doc: string): void {
    const from = this.pathOf(who, doc);
    if (from === undefined) return;
    const folder = this.random.pick(['', `dir${this.#count}/`]);
    const to = `${folder}by-${who.name}${++this.#count}${extname(from)}`;
    who.write(to, '');
    who.rename(from, to);
    this.trace.push(`${who.name}: mv ${from} ${to}`);
  }

  renameFolder(doc: string): void {
    const from = dirname(this.pathOf(this.ben, doc) ?? '');
    if (from === '.') return;
    const to = `${RENAMED}${++this.#count}`;
    this.ben.rename(from, to);
    this.trace.push(`ben: mv ${from} ${to}`);
  }

  async decide(key: string): Promise<void> {
    await this.wn(this.ann, 'sync');
    const path = this.edit(this.ann, 'till', key);
    assert.equal((await this.wn(this.ann, 'commit', '--strong', path)).exit, 0);
  }

  async fail(code: string, ...flags: string[]): Promise<void> {
    const { failure } = await this.wn(this.ben, 'commit', '-m', 'move', ...flags);
    assert.equal(failure?.code, code);
  }

  async endedToken(): Promise<string> {
    const { token } = await this.ben.ok('claim', 'lock.md', '--for', '1m');
    await this.world.advance(120_000);
    return String(token);
  }

  /** Kills the commit once it has stored what it means. Its request can reach nobody. */
  async kill(): Promise<void> {
    const { world, ben } = this;
    world.network.cut('ben', 'anchor');
    world.network.cut('ben', 'desk');
    const command = ben.start('commit', '--strong', '-m', 'move');
    const stored = (): string[] => readdirSync(join(ben.folder, '.wn/tree/pending'));
    await world.until(
      () => ben.has('.wn/tree/pending') && stored().some((name) => name[0] !== '.'),
    );
    const last = command.process.events + this.random.pick([1, 2, 4, 8]);
    await world.until(() => !command.isRunning || command.process.events >= last);
    await command.kill();
    world.network.heal();
  }

  /** Runs a command as it is printed. A simulated machine can't start `wn` from `wn claim`. */
  async follow(hint: string) {
    const [outer, inner] = hint.split(' -- ').map((line) => line.split(' ').slice(1));
    if (inner === undefined) return this.wn(this.ben, ...outer!);
    const { token } = await this.ben.ok(...outer!);
    const answer = await this.wn(this.ben, ...inner, '--token', String(token));
    await this.ben.ok('release', '--token', String(token));
    return answer;
  }

  async pending() {
    const { pendingCommits = [], findings } = await this.ben.ok('status');
    const lines = findings.filter(({ line }) => line?.includes('pending commit'));
    assert.deepEqual([pendingCommits.length, lines.length], [1, 1]);
    const [commit] = pendingCommits;
    assert.ok(lines[0].line.includes(commit.commitWith) && lines[0].line.includes(commit.dropWith));
    return commit;
  }
}

const FAILURES: Record<string, (office: Office) => Promise<void>> = {
  async 'a race on the same line'(office) {
    await office.decide('port');
    await office.fail('conflict', '--strong');
  },
  async 'a race on another line'(office) {
    await office.decide('owner');
    await office.fail('conflict', '--strong');
  },
  async 'no majority'(office) {
    for (const other of ['anchor', 'desk']) office.world.network.cut('ben', other);
    const { exit } = await office.wn(office.ben, 'commit', '--strong', '-m', 'move');
    assert.equal(exit, 13);
    office.world.network.heal();
  },
  async 'an unknown outcome'(office) {
    const { world, ben } = office;
    for (const other of ['anchor', 'desk']) world.network.cut('ben', other);
    const command = ben.start('commit', '--strong', '-m', 'move');
    await world.until(() => ben.has('.wn/strong/pending'));
    await world.advance(100);
    await command.kill();
    world.network.heal();
    assert.equal((await office.pending()).commitWith, 'wn commit --resume');
  },
  'a refused token': async (office) => office.fail('fenced', '--token', await office.endedToken()),
  'a refused token of a strong commit': async (office) =>
    office.fail('fenced', '--strong', '--token', await office.endedToken()),
  async 'a refused token of a sync'(office) {
    const { ben } = office;
    ben.env['WN_TOKEN'] = await office.endedToken();
    assert.equal((await office.wn(ben, 'sync', '-m', 'move')).failure?.code, 'fenced');
    delete ben.env['WN_TOKEN'];
  },
  'a kill': (office) => office.kill(),
};

const ACTIONS: Record<string, (office: Office) => unknown> = {
  sync: (office) => office.wn(office.ben, 'sync'),
  cron: (office) => office.wn(office.ben, 'schedule', 'run', '--quiet', '--commit'),
  script: (office) => office.wn(office.ben, 'sync', '-m', 'work'),
  async up({ ben, world }) {
    const up = await ben.serve('up', '--foreground', '--listen', 'ben:5000');
    await world.advance(2_000);
    await up.command.stop();
  },
  choose: (office) => office.wn(office.ben, 'conflicts', '.', '--resolve', 'mine'),
  cleanUp: (office) => office.wn(office.ben, 'commit', '--drop'),
  release: (office) =>
    office.wn(office.ann, 'strong', 'release', office.pathOf(office.ann, 'till')!),
  decide: (office) => office.decide('level'),
  async colleague(office) {
    office.edit(office.ann, 'proxy', 'owner');
    await office.wn(office.ann, 'sync', '-m', 'owner');
  },
  async colleagueRenames(office) {
    office.rename(office.ann, 'proxy');
    await office.wn(office.ann, 'sync', '-m', 'rename');
  },
  rename: (office) => office.rename(office.ben, office.random.pick(DOCS)),
  renameFolder: (office) => office.renameFolder(office.random.pick(DOCS)),
  edit: (office) => office.edit(office.ben, office.random.pick(['proxy', 'fresh']), 'level'),
  note: ({ ben, trace }) => ben.write('note.txt', `${trace.length}\n`),
};

async function commitByHints(office: Office): Promise<void> {
  for (let tries = 0; tries < 4; tries++) {
    const { isDisputed, commitWith } = await office.pending();
    if (isDisputed) await office.wn(office.ben, 'conflicts', '.', '--resolve', 'mine');
    else {
      const { exit, failure } = await office.follow(commitWith);
      // A decision that this copy hadn't seen is a new race.
      if (exit !== 14) return assert.ok([0, 3].includes(exit), failure?.message);
    }
  }
  assert.fail('the hints lead nowhere');
}

async function play(office: Office, fail: (office: Office) => Promise<void>): Promise<void> {
  const { ann, ben, random } = office;
  const atAnn = async () => {
    await ann.run('sync');
    const held = Object.values(filesOn(ann)).filter((text) => text.includes(HELD));
    const renamed = Object.keys(filesOn(ann)).filter((path) => path.includes(RENAMED));
    return [held.length, ann.has('old.conf'), renamed];
  };
  for (const doc of ['till', 'proxy']) office.edit(ben, doc, 'port', HELD);
  ben.write('fresh.ini', config('fresh', HELD));
  ben.remove('old.conf');
  office.renameFolder('guide');
  if (random.pick([false, true])) office.rename(ben, 'till');
  await fail(office);
  for (let step = 0; step < STEPS; step++) {
    await random.pick(Object.values(ACTIONS))(office);
    assert.deepEqual(await atAnn(), [0, true, []]);
  }
  await ACTIONS['note']!(office);
  await ACTIONS['cron']!(office);
  assert.deepEqual(await atAnn(), [0, true, []]);
  assert.equal(ann.read('note.txt'), ben.read('note.txt'));
  const ownerAt = (who: SimMachine) => /owner: .*/.exec(who.read(office.pathOf(who, 'proxy')!))![0];
  const owner = ownerAt(ann);
  // A renamed file gets the changes of others only with its commit.
  if (!office.pathOf(ben, 'proxy')!.includes(RENAMED)) assert.equal(ownerAt(ben), owner);
  assert.equal((await ben.run('status', '--check')).exit, 4);

  const drops = random.pick([false, false, true]);
  const dropped = drops ? await office.follow((await office.pending()).dropWith) : null;
  if (dropped !== null) assert.equal(dropped.exit, 0);
  else {
    await commitByHints(office);
    await ben.run('sync');
    await ann.run('sync');
    for (const doc of ['till', 'guide'])
      assert.equal(office.pathOf(ann, doc), office.pathOf(ben, doc));
  }
  await ACTIONS['cron']!(office);
  assert.equal((await ben.ok('status')).pendingCommits, undefined);
  const [count, hasOld] = await atAnn();
  // After a drop, the other settings still wait if the strong file does.
  const waits = dropped !== null && !dropped.result.toSend.includes(office.pathOf(ben, 'till'));
  assert.ok(
    waits ? count === 1 : !hasOld && Number(count) >= 2,
    `${String(count)} files have arrived`,
  );
  for (const path of dropped?.result.toSend ?? [])
    assert.equal(filesOn(ann)[path], filesOn(ben)[path]);
}

describe('a commit of several files stays one piece', () => {
  for (const [index, [name, fail]] of Object.entries(FAILURES).entries())
    for (let round = 0; round < rounds(12, 1); round++)
      it(`after ${name}, round ${round}`, () =>
        inWorld(async (world) => {
          const [ann, ben] = [world.machine('desk'), world.machine('ben')];
          ann.write('till.yaml', config('till', '8080'));
          ann.write('proxy.conf', config('proxy', '8080'));
          ann.write('docs/guide.txt', config('guide', '8080'));
          ann.write('old.conf', 'unused\n');
          ann.write('lock.md', 'The lock.\n');
          await shareFolder(world, 'anchor', [ben]);
          const office = new Office(world, new Seeded(SEED + 100 * round + index), ann, ben);
          // A commit under a token is an ordinary one, and can't take a strong file.
          if (!/token( of a sync)?$/.test(name)) await office.decide('level');
          await ben.ok('sync');
          await play(office, fail).catch((cause: unknown) => {
            throw new Error(`${String(cause)}\n${office.trace.join('\n')}`, { cause });
          });
        }));
});
