/** Each answer to a conflict does the same in an ordinary, a strong and a released text. */
import assert from 'node:assert/strict';
import { combinations } from '../support/seed.js';
import { shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine } from '../world/world.js';

const FILE = 'run.sh';
const KINDS = ['ordinary', 'strong', 'released'] as const;
type Kind = (typeof KINDS)[number];
type Values = Readonly<Partial<Record<'a' | 'b' | 'c' | 'd', string>>>;

const script = ({ a = '0', b = '0', c = '0', d = '0' }: Values): string =>
  `#!/bin/sh\n\na=${a}\n\nb=${b}\n\nc=${c}\n\nd=${d}\n\ne=1\n\nf=1\n\ng=1\n`;

function type(who: SimMachine, values: Values): void {
  for (const [key, value] of Object.entries(values))
    who.write(FILE, who.read(FILE).replace(new RegExp(`^${key}=.*`, 'm'), `${key}=${value}`));
}

interface Trio {
  readonly ann: SimMachine;
  readonly ben: SimMachine;
  readonly cy: SimMachine;
  /** The flags that a commit or a choice needs. */
  readonly level: readonly string[];
  readonly syncAll: () => Promise<void>;
}

/** Ben commits `lost` without a network, and Ann commits `a=ann`. Then everybody's file shows her version. */
function afterRace(kind: Kind, lost: Values, test: (trio: Trio) => Promise<void>) {
  return inWorld(async (world) => {
    const [ann, ben, cy] = ['desk', 'ben', 'cy'].map((name) => world.machine(name)) as [
      SimMachine,
      SimMachine,
      SimMachine,
    ];
    ann.write(FILE, script({}).replaceAll('=1', '=0'));
    await shareFolder(world, 'folder', [ben, cy]);
    const syncAll = async (): Promise<void> => {
      for (const who of [ben, cy, ben, ann]) await who.run('sync');
    };
    type(ben, lost);
    await ben.ok('commit');
    // She changes more lines than he does, so that an ordinary file shows her version, too.
    ann.write(FILE, script({ a: 'ann' }));
    await ann.ok('commit', ...(kind === 'ordinary' ? [] : ['--strong']));
    if (kind === 'released') await ann.ok('strong', 'release', FILE);
    await syncAll();
    await test({ ann, ben, cy, level: kind === 'strong' ? ['--strong'] : [], syncAll });
  });
}

const known = async (who: SimMachine): Promise<string> =>
  who.read(FILE) + JSON.stringify((await who.ok('conflicts')).items);

async function assertSettled({ ann, ben, cy, syncAll }: Trio, values: Values): Promise<void> {
  await syncAll();
  for (const who of [ann, ben, cy]) {
    assert.equal(who.read(FILE), script(values), who.name);
    assert.deepEqual((await who.ok('conflicts')).items, [], who.name);
  }
}

/** His list has the disputed line, and the other one comes back with his choice. */
async function assertStillWithBen(ben: SimMachine): Promise<void> {
  assert.match(await known(ben), /a=ben/);
  await ben.ok('conflicts', FILE, '--resolve', 'theirs');
  assert.match(ben.read(FILE), /a=ann.*c=ben.*d=cy/s);
}

const ANSWERS = { mine: 'ann', kept: 'ann', theirs: 'ben', lost: 'ben', 'a=new': 'new' };

describe('an answer to a disputed line', () => {
  for (const kind of KINDS)
    for (const [answer, a] of Object.entries(ANSWERS))
      it(`${answer}, in a text that is ${kind}`, () =>
        afterRace(kind, { a: 'ben', c: 'ben' }, async (trio) => {
          await trio.ann.ok('conflicts', FILE, '--resolve', answer, ...trio.level);
          await assertSettled(trio, { a, c: 'ben' });
        }));
});

describe('an answer to a line that only waits', () => {
  const TAKEN = { kept: '0', lost: 'ben' };
  for (const [kind, [answer, b]] of combinations(KINDS, Object.entries(TAKEN)))
    it(`${answer}, in a text that is ${kind}`, () =>
      afterRace(
        kind,
        { b: 'ben', c: 'ben', ...(kind === 'ordinary' && { a: 'ben' }) },
        async (trio) => {
          const { ann, level } = trio;
          // Only an open conflict holds back the lines of an ordinary text.
          const a = kind === 'ordinary' ? 'typed' : 'ann';
          type(ann, { a });
          await ann.ok('commit');
          for (const word of ['mine', 'theirs'])
            assert.equal((await ann.run('conflicts', FILE, '--resolve', word, ...level)).exit, 1);
          await ann.ok('conflicts', FILE, '--line', '5', '--resolve', answer, ...level);
          assert.match(await known(ann), /c=ben/);
          await ann.ok('conflicts', FILE, '--line', '7', '--resolve', 'lost', ...level);
          await assertSettled(trio, { a, b, c: 'ben' });
        },
      ));
});

describe('an edit of another line', () => {
  for (const kind of KINDS)
    for (const message of ['work', 'resolve issue 12: monday', 'resolve other.sh: mine'])
      it(`with the message "${message}" hides no line of a text that is ${kind}`, () =>
        afterRace(kind, { a: 'ben', c: 'ben' }, async ({ ann, ben, cy, level, syncAll }) => {
          type(cy, { d: 'cy' });
          await cy.ok('commit', '-m', message, ...level);
          await syncAll();
          // A strong write closes the shared conflict.
          if (kind === 'strong') return assertStillWithBen(ben);
          for (const who of [ann, ben, cy])
            for (const line of [/a=ben/, /c=ben/, /d=cy/]) assert.match(await known(who), line);
        }));

  it('makes a released text strong again only after a choice', () =>
    afterRace('released', { a: 'ben', c: 'ben' }, async (trio) => {
      const { cy } = trio;
      type(cy, { d: 'cy' });
      assert.equal((await cy.run('commit', '--strong')).exit, 14);
      await cy.ok('conflicts', FILE, '--resolve', 'kept');
      await cy.ok('commit', '--strong');
      await assertSettled(trio, { a: 'ann', c: 'ben', d: 'cy' });
    }));

  it('comes before a choice, under the file’s new name', () =>
    afterRace('released', { a: 'ben', c: 'ben' }, async (trio) => {
      const { ann, cy, syncAll } = trio;
      type(cy, { d: 'cy' });
      await cy.ok('commit');
      await cy.ok('mv', FILE, 'start.sh');
      await syncAll();
      await ann.ok('conflicts', 'start.sh', '--resolve', 'kept');
      await ann.ok('mv', 'start.sh', FILE);
      await assertSettled(trio, { a: 'ann', c: 'ben', d: 'cy' });
    }));
});

describe('in a released text', () => {
  it('an edit of the disputed line decides that line alone', () =>
    afterRace('released', { a: 'ben', c: 'ben' }, async ({ ann, ben, cy, syncAll }) => {
      type(cy, { a: 'cy' });
      await cy.ok('commit');
      await syncAll();
      for (const who of [ann, ben, cy]) {
        assert.match(await known(who), /c=ben/);
        assert.doesNotMatch(await known(who), /a=ben/);
      }
    }));

  it('the undo of a choice lists the conflict again, and loses no line', () =>
    afterRace('released', { c: 'ben' }, async ({ ann, cy, syncAll }) => {
      await ann.ok('conflicts', FILE, '--resolve', 'kept');
      await syncAll();
      type(ann, { a: 'one', b: 'ann' });
      type(cy, { a: 'two', d: 'cy' });
      for (const who of [ann, cy]) await who.ok('commit');
      await syncAll();
      const before = cy.read(FILE);
      await cy.ok('conflicts', FILE, '--resolve', 'kept');
      await cy.ok('undo');
      await syncAll();
      assert.equal(cy.read(FILE), before);
      for (const line of [/a=one/, /a=two/, /b=ann/, /d=cy/]) assert.match(await known(ann), line);
    }));

  it('later edits merge as usual, while a line waits', () =>
    afterRace('released', { c: 'ben' }, async ({ ann, cy, syncAll }) => {
      type(cy, { d: 'cy' });
      type(ann, { b: 'ann' });
      for (const who of [cy, ann]) await who.ok('commit');
      await syncAll();
      assert.equal(cy.read(FILE), script({ a: 'ann', b: 'ann', d: 'cy' }));
      assert.match(await known(cy), /c=ben/);
    }));

  for (const [answer, values] of [
    ['kept', null],
    ['lost', { a: 'ann', c: 'ben' }],
  ] as const)
    it(`a delete lists the line that waited, until the answer "${answer}"`, () =>
      afterRace('released', { c: 'ben' }, async ({ ann, cy, syncAll }) => {
        await cy.ok('rm', FILE);
        await syncAll();
        assert.deepEqual(
          (await ann.ok('conflicts')).items.map(({ kind }) => kind),
          ['edit'],
        );
        await ann.ok('conflicts', FILE, '--resolve', answer);
        await syncAll();
        assert.deepEqual((await cy.ok('conflicts')).items, []);
        assert.equal(cy.has(FILE) ? cy.read(FILE) : null, values && script(values));
      }));
});

describe('a field’s change beside broken front matter', () => {
  const task = (title: string, status: string): string =>
    `---\ntitle: ${title}\nowner: ann\nstatus: ${status}\n---\nFix the till.\n`;
  it('shows on each device, also after the repair', () =>
    inWorld(async (world) => {
      const [ann, ben] = [world.machine('desk'), world.machine('ben')];
      ann.write('task.md', task('Till', 'todo'));
      await shareFolder(world, 'folder', [ben]);
      await ben.ok('set', 'task.md', 'status=done');
      for (const title of ['Till: new roll', 'New roll']) {
        ann.write('task.md', ann.read('task.md').replace(/title: .*/, `title: ${title}`));
        await ann.ok('commit');
        for (const who of [ben, ann]) await who.run('sync');
        for (const who of [ann, ben]) assert.equal(who.read('task.md'), task(title, 'done'));
      }
    }));
});
