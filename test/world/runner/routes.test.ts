/** A job's answer is true on each route: at anchors, from a summary, and in a temporary copy. */
import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import { ALL_ROUNDS } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimWorld } from '../world.js';
import { setUp } from './places.js';
import { copyFolder } from '../../conform/tempdir.js';

const RIGHTS = ['--act', 'write,strong,execute'];
const ROUTES = ['anchors', 'summary', 'temporary copy'] as const;
type Route = (typeof ROUTES)[number];

/** The ticket of a temporary copy names only a bucket, while three anchors decide. */
async function onRoute(world: SimWorld, route: Route, rights = RIGHTS) {
  const place = await setUp(world, route === 'summary' ? 'bucket' : 3);
  const { desk, invite, ok } = place;
  if (route === 'temporary copy') await desk.ok('remote', 'add', 'store', 's3://bucket/state');
  await invite(...rights, ...(route === 'temporary copy' ? ['--via', 'store'] : []));
  if (route === 'summary') await ok('new', 'builds/first.txt', '--body', 'Leaves a summary.');
  await desk.ok('sync');
  return place;
}

/** Moves `live` through versions of site.txt, from a copy that the desk doesn't hear from. */
async function release(world: SimWorld, ticket: string, versions: string[], flags: string[]) {
  const builder = world.machine('builder');
  const file = join(world.root, 'builder.ticket');
  writeFileSync(file, ticket);
  await builder.ok('join', file, '.');
  await builder.ok('sync');
  for (const version of versions) {
    builder.write('site.txt', `${version}\n`);
    await builder.ok('commit', '-m', version);
    await builder.ok('tag', '--force', 'live', ...flags);
  }
  await builder.ok('sync');
  return builder;
}

const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      status: { values: [open, done], default: open }
      n: { strong: true }
`;

/** `F` is a name that differs between the copy and the job. */
const LINES = [
  'set tasks/F.md n++',
  'set tasks/F.md n++ --strong',
  'set tasks/F.md n++ --strong',
  'set tasks/F.md tags+=y votes++ title=007 --strong -m why',
  'set tasks/F.md tags-=x votes-=3 title= --strong',
  'set tasks/F.md status=done --strong --expect tasks/F.md#n=4',
  'set tasks/F.md status=open --strong --expect tasks/F.md#n=7',
  'set tasks/F.md status=wrong --strong',
  'set tasks/F.md status=open --expect tasks/F.md#n=2',
  'new tasks/F-2.md --set n=5 --set due=2026-12-01 --set votes++ --body text',
  'new tasks/F-3/',
  'new tasks/F.md/inner.md',
  'new tasks/F-4.txt --set n=1',
  'new builds/F.txt --body text',
  'new builds/F.txt --body again',
  'new --task F-fails --set status=wrong',
  'new --task F-fails',
  'new --task F-fails',
  'show tasks/F-2.md --get fields',
  'show builds/F.txt --raw',
  'tag F-tag',
  'tag F-tag old',
  'tag F-tag old --force -m why',
  'tag F-tag old',
  'tag F-tag F-tag@{1} --expect old',
  'tag F-tag F-tag@{1} --expect old --strong',
  'tag F-tag old --expect old',
  'tag F-tag F-tag@{9} --force',
  'tag F-tag missing --force',
  'tag 1F',
  'show F-tag:builds/F.txt',
  'show F-tag@{1}:builds/F.txt',
  'show builds/0.txt --at old --raw',
  'show old:counters.md --get fields',
  'tag --delete F-tag',
  'tag --delete F-tag',
  'tag --list ol*',
];

const VARYING =
  /"(commit|hlc|index|term|receipt|time|owner|ownerName|device|deviceName|state|previous)":("[^"]*"|\d+)/g;

for (const route of ROUTES) {
  /** Three anchors are costly, so usual runs try most cases from a summary and on one other route. */
  const isTried = (other: Route): boolean => ALL_ROUNDS || route === 'summary' || route === other;

  describe(`a job’s answer, by ${route}`, () => {
    it('has the results and errors that a copy gives', () =>
      inWorld(async (world) => {
        const { desk, run } = await onRoute(world, route);
        desk.write('wn.yaml', SCHEMA);
        for (const name of ['own', 'job'])
          desk.write(`tasks/${name}.md`, '---\nn: 1\ntags: [x]\n---\n');
        await desk.ok('commit', '-m', 'tasks');
        await desk.ok('tag', 'old');
        await desk.ok('sync');
        const shape = ({ exit, result, failure, text }: Json, name: string, line: string) =>
          JSON.stringify([exit, failure?.code, line.startsWith('show') ? text : result])
            .replace(VARYING, '$1')
            .replace(new RegExp(`\\b${name}\\b`, 'g'), 'F');
        const argv = (line: string, name: string) => line.replaceAll('F', name).split(' ');
        const expected = [];
        for (const line of LINES)
          expected.push(shape(await desk.run(...argv(line, 'own')), 'own', line));
        await desk.ok('sync');
        for (const [at, line] of LINES.entries()) {
          const given = await run(...argv(line, 'job'));
          assert.equal(shape(given, 'job', line), expected[at], line);
          // Only a copy can warn that a counter goes back.
          if (line.includes('votes-=3')) assert.match(given.notices, /goes back from 1 to -2/);
          else if (route === 'anchors') assert.doesNotMatch(given.notices, /temporary copy/, line);
        }
        await desk.ok('sync');
        for (const end of ['.md', '-2.md'])
          assert.equal(desk.read(`tasks/job${end}`), desk.read(`tasks/own${end}`));
        assert.match(await desk.text('log', 'tasks/job.md'), / ci .*why/);
        assert.deepEqual((await desk.ok('conflicts')).items, []);
        await desk.ok('fsck');
      }));

    for (const rights of [RIGHTS, ['--act', 'write']]) {
      if (!isTried(rights === RIGHTS ? 'anchors' : 'temporary copy')) continue;
      it(`has a task’s own path, for parallel jobs with ${rights.join(' ')}`, () =>
        inWorld(async (world) => {
          const { desk, start } = await onRoute(world, route, rights);
          const jobs = [1, 2, 3, 4].map((number) =>
            start('new', '--task', 'Build failed', '--body', `log ${number}`, '--get', 'path'),
          );
          const paths = [];
          for (const job of jobs) paths.push((await job.wait()).text.trim() || job.output);
          await desk.ok('sync');
          for (const [at, path] of paths.entries())
            assert.match(desk.read(path), new RegExp(`^log ${at + 1}$`, 'm'));
          const plain = ['-2', '-3', '-4', ''].map((end) => `build-failed${end}.md`);
          if (rights === RIGHTS) assert.deepEqual(paths.sort(), plain);
        }));
    }

    if (isTried('temporary copy'))
      it('gives parallel tasks different numbers', () =>
        inWorld(async (world) => {
          const { desk, start } = await onRoute(world, route);
          desk.write('wn.yaml', `${SCHEMA}    task: { id: id }\n`);
          await desk.ok('sync', '-m', 'tasks');
          const jobs = ['a', 'b', 'c'].map((title) => start('new', '--task', title));
          const numbers = [];
          for (const job of jobs) numbers.push(/\d+/.exec((await job.wait()).result.path)?.[0]);
          assert.deepEqual(numbers.sort(), ['1', '2', '3']);
        }));

    if (isTried('anchors'))
      it('lets one of the jobs that add the same path succeed', () =>
        inWorld(async (world) => {
          const { desk, start } = await onRoute(world, route);
          for (const path of ['builds/7.txt', 'reports/7.txt']) {
            const jobs = [0, 1, 2].map((number) => start('new', path, '--body', String(number)));
            const codes = [];
            for (const job of jobs) codes.push((await job.wait()).failure?.code ?? 'ok');
            assert.deepEqual(codes.toSorted(), ['exists', 'exists', 'ok']);
            await desk.ok('sync');
            assert.equal(desk.read(path), `${codes.indexOf('ok')}\n`);
          }
        }));

    for (const flags of [[], ['--strong']]) {
      // The flag changes only how the builder has moved the tag, so one route is enough for it.
      if (!isTried(flags.length > 0 ? 'summary' : 'anchors')) continue;
      it(`rolls back by one release, as a stale desk does ${flags.join('')}`, () =>
        inWorld(async (world) => {
          const { desk, job, ok } = await onRoute(world, route);
          const versions = ['v1', 'v2', 'v3', 'v4'];
          const builder = await release(world, job.env['WN_TICKET']!, versions, flags);
          const live = async () => (await ok('show', 'live:site.txt')).text;
          const rollBack = ['tag', '--force', 'live', 'live@{1}'];
          await ok(...rollBack);
          assert.equal(await live(), 'v3\n');
          await builder.ok('sync');
          assert.equal(await builder.text('show', 'live:site.txt'), 'v3\n');
          for (const version of ['v5', 'v6']) {
            builder.write('site.txt', `${version}\n`);
            await builder.ok('sync', '-m', version);
            await ok('tag', '--force', 'live');
          }
          await desk.ok(...rollBack);
          await desk.ok('sync');
          assert.equal(await live(), 'v5\n');
          const { moves } = (await ok('tag', '--show', 'live')).result;
          assert.deepEqual(moves, (await desk.ok('tag', '--show', 'live')).moves);
          assert.equal(moves[1].deviceName, 'ci');
          // The builder hasn't seen that rollback, and its own would release v6 again.
          assert.equal((await builder.run(...rollBack)).failure?.code, 'conflict');
        }));
    }

    if (isTried('anchors'))
      it('moves a tag only with the right, and under a claim only while that lasts', () =>
        inWorld(async (world) => {
          const { desk, invite, ok, run } = await onRoute(world, route);
          desk.write('large.bin', Buffer.alloc(3_000_000, '\0one'));
          await desk.ok('commit', 'large.bin', '--force', '-m', 'large');
          await desk.ok('sync');
          const token = ['--token', (await ok('claim', 'deploy.md', '--get', 'token')).text.trim()];
          await ok('tag', 'live', ...token);
          await ok('release', ...token);
          desk.write('large.bin', Buffer.alloc(3_000_000, '\0two'));
          await desk.ok('commit', 'large.bin', '--force', '-m', 'larger');
          await desk.ok('sync');
          assert.equal((await run('tag', '-f', 'live', ...token)).failure?.code, 'fenced');
          assert((await ok('show', 'live:large.bin')).text === '\0one'.repeat(750_000));
          await invite('--act', 'write,strong');
          assert.match((await run('tag', '-f', 'live')).failure!.hint!, /write,strong,execute$/);
          await desk.ok('sync');
          assert.equal((await desk.ok('tag', '--show', 'live')).moves.length, 1);
        }));

    if (isTried('anchors'))
      it('starts no command while a conflict hides a holder’s work, and warns of others', () =>
        inWorld(async (world) => {
          const { desk, job, start, ok } = await onRoute(world, route);
          desk.write('app.conf', 'port 80\n');
          await desk.ok('sync', '-m', 'settings');
          const laptop = await release(world, job.env['WN_TICKET']!, [], []);
          desk.write('app.conf', 'port 8080\n');
          await desk.ok('sync', '-m', 'desk');
          await ok('claim', 'deploy.md', '--', 'true');
          await world.advance(1_000);
          laptop.write('app.conf', 'port 9090\n');
          // The change of the lock ends a summary.
          laptop.write('deploy.md', 'The lock of app.conf.\n');
          await laptop.ok('sync', '-m', 'laptop');
          await desk.ok('sync');
          const claim = async (path: string) => {
            const before = world.kernel.children.length;
            const command = start('claim', path, '-q', '--', 'true');
            const { exit, failure } = await command.wait();
            const runs = world.kernel.children.length - before;
            return { ending: [exit, runs], failure, output: command.output };
          };
          for (const attempt of ['first', 'retry']) {
            const { ending, failure } = await claim('deploy.md');
            assert.deepEqual(ending, [14, 0], attempt);
            assert.match(failure!.message, /a conflict in app.conf may hide the work/);
            assert.match(
              failure!.hint!,
              /^the claim is released.*in a copy: wn conflicts app.conf$/,
            );
          }
          const other = await claim('builds/0.txt');
          assert.deepEqual(other.ending, [0, 1]);
          assert.match(other.output, /app.conf still has a conflict; to choose, run in a copy/);
          await desk.ok('conflicts', 'app.conf', '--resolve', 'mine');
          await desk.ok('sync');
          const decided = await claim('deploy.md');
          assert.deepEqual(decided.ending, [0, 1]);
          assert.doesNotMatch(decided.output, /conflict/);
        }));

    if (route === 'summary') return;

    it('isn’t a success while no majority has the file or the move', () =>
      inWorld(async (world) => {
        const { anchors, ok, run } = await onRoute(world, route);
        await anchors[2]!.stop();
        await ok('new', 'builds/1.txt', '--body', 'two of three');
        await anchors[1]!.stop();
        for (const argv of [
          ['new', 'builds/2.txt', '--body', 'one of three'],
          ['tag', 'live'],
        ])
          assert.equal((await run(...argv, '--timeout', '1s')).exit, 13, argv[0]);
      }));
  });
}

describe('a job with a summary', () => {
  it('leaves a path to the temporary copy that has reserved it', () =>
    inWorld(async (world) => {
      const { desk, start, run } = await onRoute(world, 'summary');
      const bucket = world.network.buckets[0]!;
      const slots = () => [...bucket.files.keys()].filter((name) => name.includes('/log-')).length;
      const before = slots();
      const withCopy = start('new', 'builds/7.md', '--set', 'by=copy');
      await world.until(() => slots() > before);
      await withCopy.kill();
      const startMs = world.clock.monotonicMs();
      assert.equal((await run('new', 'builds/7.md', '--body', 'second')).exit, 0);
      assert(world.clock.monotonicMs() - startMs > 20_000);
      await desk.ok('sync');
      assert.equal(desk.read('builds/7.md'), 'second\n');
    }));
});

describe('an anchor that was moved to another disk, and so can’t vote', () => {
  it('confirms a job’s file only with a majority', () =>
    inWorld(async (world) => {
      const { anchors, ok, run } = await setUp(world, 3);
      for (const anchor of anchors) await anchor.stop();
      const [moved, second] = anchors.map(({ command }) => command.machine);
      const [root, old] = [join(moved!.folder, 'root'), join(moved!.folder, 'old')];
      renameSync(root, old);
      copyFolder(old, root);
      await moved!.serveAnchor();
      const { failure } = await run('new', 'builds/1.txt', '--timeout', '1s');
      assert.equal(failure?.code, 'unknown_outcome');
      await second!.serveAnchor();
      await ok('new', 'builds/2.txt');
    }));
});

describe('a runner with a copy', () => {
  for (const argv of [
    ['set', 'counters.md', 'build++', '--strong'],
    ['claim', 'deploy.md'],
  ]) {
    it(`is known by its name after wn ${argv[0]} alone`, () =>
      inWorld(async (world) => {
        const { desk, job } = await setUp(world, 1);
        await job.ok('join', join(world.root, 'ticket1'), '.', '--as', 'nightly');
        await job.ok(...argv);
        await desk.ok('sync');
        const { byName, claim } = await desk.ok('show', argv[1]!);
        assert.equal(claim?.ownerName ?? byName, 'nightly');
      }));
  }
});

describe('a copy that moves a tag to where a tag has been', () => {
  for (const [rev, meant] of [
    ['live@{1}', 'v3'],
    ['live@{2}', 'v2'],
    ['live~1', 'v3'],
    ['live', 'v4'],
  ] as const) {
    it(`counts ${rev} from the newest move`, () =>
      inWorld(async (world) => {
        const { desk, job } = await onRoute(world, 'summary');
        await desk.ok('tag', 'live');
        await desk.ok('tag', 'next');
        await desk.ok('sync');
        await release(world, job.env['WN_TICKET']!, ['v2', 'v3', 'v4'], []);
        await desk.ok('tag', '--force', 'next', rev);
        assert.equal(await desk.text('show', 'next:site.txt'), `${meant}\n`);
      }));
  }

  it('says what it couldn’t check, also with -q, unless a majority has answered', () =>
    inWorld(async (world) => {
      const { desk, anchors } = await setUp(world, 3);
      await desk.ok('tag', 'live');
      await desk.ok('new', 'site.txt');
      await desk.ok('tag', '--force', 'live');
      const rollBack = ['tag', '--force', 'live', 'live@{1}'];
      await anchors[2]!.stop();
      assert.equal((await desk.ok(...rollBack)).unchecked, undefined);
      await anchors[1]!.stop();
      assert.equal((await desk.ok(...rollBack)).unchecked.length, 2);
      await anchors[0]!.stop();
      const command = desk.start(...rollBack, '-q');
      assert.equal((await command.wait()).exit, 0);
      assert.match(command.output, /couldn’t check whether live has moved elsewhere.*anchor/);
    }));
});

describe('a script that releases with only a ticket', () => {
  const commands = [
    'tag --force staging',
    'show staging:builds/7.txt',
    'tag --force canary staging --wait 5m',
    'tag --force live staging --strong -m build --wait 5m',
    'tag --show live --get rollback',
    'tag --force live $good --wait 5m',
  ].map((line) => line.split(' '));

  it('releases what it has read, stops at the canary, and goes back to what the servers took', () =>
    inWorld(async (world) => {
      const { desk, ok, run } = await onRoute(world, 'anchors');
      const [stage, read, tryOut, publish, findGood, rollBack] = commands;
      const ticket = join(world.root, 'servers.ticket');
      await desk.ok('invite', '--act', 'read', '--out', ticket);
      for (const tag of ['canary', 'live']) {
        await desk.ok('tag', tag);
        await desk.ok('sync');
        const settings = [`receive.tag=${tag}`, 'hooks.arrived=test ! -e typo.html'];
        const server = world.machine(tag);
        await server.ok('join', ticket, '.', ...settings.flatMap((each) => ['--config', each]));
        server.start('sync', '--follow');
      }
      const served = () => world.machine('live').read('builds/7.txt');
      for (const text of ['one\n', 'two\n', 'three\n']) {
        desk.write('builds/7.txt', text);
        await desk.ok('sync', '-m', 'edit');
        await ok(...stage!);
        assert.equal((await ok(...read!)).text, text);
        desk.write('builds/7.txt', 'not tested\n');
        await desk.ok('sync', '-m', 'edit');
        await ok(...tryOut!);
        await ok(...publish!);
        assert.equal(served(), text);
      }
      desk.write('typo.html', '');
      await desk.ok('sync', '-m', 'typo');
      await ok(...stage!);
      assert.equal((await run(...tryOut!)).exit, 3);
      const good = (await ok(...findGood!)).text.trim();
      await ok(...rollBack!.map((word) => word.replace('$good', good)));
      assert.equal(served(), 'two\n');
    }));
});

describe('a job that types accents in another form', () => {
  const [typed, stored] = ['Geh\u00e4lter', 'Geha\u0308lter'];
  for (const route of ROUTES) {
    it(`finds the stored folder, by ${route}`, () =>
      inWorld(async (world) => {
        const { desk, ok } = await onRoute(world, route);
        desk.write(`${stored}/t.md`, '---\nn: 0\n---\n');
        await desk.ok('sync', '-m', 'pay');
        // The second round meets the summary that the first has left.
        for (const n of [1, 2]) {
          await ok('set', `${typed}/t.md`, 'n++', '--strong');
          await ok('new', `${typed}/${n}.txt`, '--body', 'paid');
        }
        assert.equal((await ok('show', `${typed}/t.md`)).result.fields.n, 2);
        await ok('claim', `${typed}/t.md`);
        await desk.ok('sync');
        const { items } = await desk.ok('list', 'path~lter');
        assert.deepEqual(
          items.map(({ path }) => path),
          ['1.txt', '2.txt', 't.md'].map((name) => `${stored}/${name}`),
        );
      }));
  }
});
