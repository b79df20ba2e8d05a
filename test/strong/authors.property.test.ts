/** After several people have lost one race, `wn conflicts` names for each line the person who wrote it. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { rounds, SEED } from '../support/seed.js';
import { shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';

const FILE = 'services.conf';
const NOTE = 'list.md';
const KEYS = ['replicas', 'workers', 'retries'];
const LINES = 9;

/** Each block has the same lines, so no line is known by its words. */
const textOf = (values) =>
  values
    .map((value, at) => `${at % 3 === 0 ? `[service${at}]\n` : ''}${KEYS[at % 3]} = ${value}\n`)
    .join('');
const START = Array.from({ length: LINES }, () => 1);
const lineNumberOf = (at) => at + Math.floor(at / 3) + 2;

function type(who, edits) {
  const lines = who.read(FILE).split('\n');
  for (const [at, value] of edits) lines[lineNumberOf(at) - 1] = `${KEYS[at % 3]} = ${value}`;
  who.write(FILE, lines.join('\n'));
}

const NAMES = new Map();

function withFourPeople(text, test, file = FILE) {
  return inWorld(async (world) => {
    const people = ['desk', 'ben', 'cy', 'dee'].map((name) => world.machine(name));
    people[0].write(file, text);
    await shareFolder(world, 'folder', people.slice(1));
    NAMES.clear();
    for (const who of people) NAMES.set((await who.ok('id')).device, who.name);
    await test(...people);
  });
}

/** Each listed version as [line, text, author], line by line. */
async function listedLines(who, file = FILE) {
  const versions = (await who.ok('conflicts')).items.flatMap(
    ({ kept, lost, place, waiting = [], isWaiting }) => [
      ...lost.map((side) => ({ ...side, line: place.line })),
      ...waiting,
      ...(isWaiting ? [] : [{ ...place.keptBy, value: kept, line: place.line, isKept: true }]),
    ],
  );
  const shown = who.read(file).split('\n');
  return versions.flatMap(({ line, value, by, isKept, alsoBy = [] }) =>
    value
      .split('\n')
      .filter(Boolean)
      .map((text, at) => [line + at, text, [{ by }, ...alsoBy].map((one) => NAMES.get(one.by))])
      // A version repeats the lines of its place that it leaves as they are.
      .filter(([number, text]) => isKept || text !== shown[number - 1]),
  );
}

describe('the authors in the list of conflicts', () => {
  it('are those who changed each line, also of neighbouring and of equal lines', async () => {
    const edits = fc.uniqueArray(fc.tuple(fc.nat(LINES - 1), fc.constantFrom(2, 10, 21)), {
      minLength: 1,
      maxLength: 3,
      selector: ([at]) => at,
    });
    const property = fc.property(edits, edits, edits, (ofAnn, ofBen, ofCy) =>
      withFourPeople(textOf(START), async (ann, ben, cy) => {
        const all = [
          [ben, ofBen],
          [cy, ofCy],
          [ann, ofAnn],
        ];
        for (const [who, own] of all) {
          type(who, own);
          await who.ok('commit', ...(who === ann ? ['--strong'] : []));
        }
        for (const who of [ben, cy, ann]) await who.run('sync');
        for (const [line, text, names] of await listedLines(ann)) {
          const writers = all.flatMap(([who, own]) =>
            own.some(([at, value]) => lineNumberOf(at) === line && text.endsWith(` ${value}`))
              ? who.name
              : [],
          );
          assert.ok(
            writers.length === 0 || writers.some((name) => names.includes(name)),
            `line ${line}, "${text}", is by ${writers.join()}, but is listed for ${names.join()}`,
          );
        }
      }),
    );
    await fc.assert(property, {
      seed: SEED,
      numRuns: rounds(150, 10),
      endOnFailure: true,
      includeErrorInReport: true,
    });
  });

  it('get an entry each for neighbouring lines', () =>
    withFourPeople(
      'Top.\n\n- tea\n- milk\n- rice\n',
      async (ann, ben, cy) => {
        ben.write(NOTE, ben.read(NOTE).replace('tea', 'green tea'));
        cy.write(NOTE, cy.read(NOTE).replace('milk', 'oat milk'));
        ann.write(NOTE, ann.read(NOTE).replace('Top', 'List'));
        for (const who of [ben, cy]) await who.ok('commit');
        await ann.ok('commit', '--strong');
        for (const who of [ben, cy, ann]) await who.run('sync');
        assert.deepEqual(await listedLines(ann, NOTE), [
          [3, '- green tea', ['ben']],
          [4, '- oat milk', ['cy']],
        ]);
        await ann.ok('conflicts', NOTE, '--line', '3', '--resolve', 'kept', '--strong');
        await ann.ok('conflicts', NOTE, '--line', '4', '--resolve', 'lost', '--strong');
        assert.equal(ann.read(NOTE), 'List.\n\n- tea\n- oat milk\n- rice\n');
      },
      NOTE,
    ));

  it('are both named for lines that they have added at one place', () =>
    withFourPeople('first = 1\n\nlast = 1\n', async (ann, ben, cy) => {
      for (const who of [ben, cy]) {
        who.write(FILE, `${who.read(FILE)}${who.name} = 1\n`);
        await who.ok('commit');
      }
      ann.write(FILE, ann.read(FILE).replace('first = 1', 'first = 2'));
      await ann.ok('commit', '--strong');
      for (const who of [ben, cy, ann]) await who.run('sync');
      const lines = await listedLines(ann);
      for (const name of ['ben', 'cy'])
        assert.ok(lines.some(([, text, names]) => text === `${name} = 1` && names.includes(name)));
    }));

  it('name the winner of a line, although the other loser has decided since', () =>
    withFourPeople(textOf(START), async (ann, ben, cy, dee) => {
      type(ann, [[0, 2]]);
      await ann.ok('commit', '--strong');
      await ann.ok('sync');
      type(ben, [
        [0, 3],
        [6, 2],
      ]);
      type(cy, [[0, 4]]);
      type(dee, [[0, 5]]);
      await dee.ok('commit');
      for (const who of [ben, cy]) assert.equal((await who.run('commit', '--strong')).exit, 14);
      await ben.ok('conflicts', FILE, '--resolve', 'theirs', '--strong');
      for (const who of [ben, dee, cy, ben]) await who.run('sync');
      for (const who of [cy, dee, ben]) {
        const [, , names] = (await listedLines(who)).find(([, text]) => text === 'replicas = 2');
        assert.deepEqual(names, ['desk'], who.name);
      }
      await dee.ok('strong', 'release', FILE);
      await ben.ok('sync');
      for (const who of [dee, ben]) {
        const [, , names] = (await listedLines(who)).find(([, text]) => text === 'replicas = 2');
        assert.deepEqual(names, ['desk'], `${who.name}, after the release`);
      }
    }));
});
