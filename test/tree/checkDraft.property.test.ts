/** The check before a commit must raise no false alarm, whatever people type into front matter. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { WorkCopy } from '../../src/tree/commit/workCopy.js';
import { World } from '../simulation/world.js';
import { rounds } from '../support/seed.js';
import { documents, textEdits } from './gen.js';

const SCHEMA = 'types: { task: { match: "*.md", fields: { votes: { type: counter } } } }\n';
const VALUES = [
  '',
  '0',
  '2',
  '-1',
  '2.0',
  '"3"',
  '1e3',
  'many',
  '[]',
  '[b, a, b]',
  '\n  - a',
  '{ a: 1 }',
];

const setsKey = fc.tuple(fc.constantFrom('votes', 'labels'), fc.constantFrom(...VALUES)).map(
  ([key, value]) =>
    (text: string) =>
      text
        .replace(new RegExp(`^${key}:.*\n( .*\n)*`, 'm'), '')
        .replace('---\n', `---\n${key}: ${value}\n`),
);
const edits = fc.oneof(
  textEdits,
  setsKey,
  documents.map((text) => () => text),
);

describe('the check of a draft', () => {
  it('finds no mismatch in edits of front matter, and the file stays as it was saved', () =>
    fc.assert(
      fc.property(documents, fc.array(edits, { maxLength: 8 }), async (first, later) => {
        const world = await World.begin(1, 1);
        const { replica, dir, files, signer } = world.device(0);
        const work = new WorkCopy(replica, dir, async () => signer, 0, {
          onRecorded: async ({ mismatched }) => assert.deepEqual(mismatched, [], 'a false alarm'),
        });
        files.save('wn.yaml', SCHEMA);
        let [text, wasValid] = ['', true];
        for (const edit of [() => first, ...later]) {
          const saved = Buffer.from(edit(text)).toString();
          files.save('note.md', saved);
          world.passTime();
          assert.deepEqual((await work.commit({ message: null })).refused, []);
          text = Buffer.from(dir.read('note.md')!).toString();
          const isValid = (await work.invalidPaths()).length === 0;
          if (wasValid && isValid) assert.equal(text, saved);
          wasValid = isValid;
        }
      }),
      { numRuns: rounds(300) },
    ));
});
