import assert from 'node:assert/strict';
import fc from 'fast-check';
import { TreeEntries } from '../../src/tree/snapshot/entries.js';
import type { TreeEntry } from '../../src/tree/snapshot/entry.js';
import { NodePaths } from '../../src/tree/snapshot/nodePaths.js';

const NODES = [1, 2, 3, 4].map((each) => String(each).repeat(32));
const PATHS = ['a', 'b', 'c', 'd'];

class Places {
  private readonly entries = new TreeEntries();
  readonly whereabouts = new NodePaths(this.entries);

  constructor() {
    for (const [at, path] of PATHS.slice(0, 3).entries()) this.set(path, NODES[at] ?? '');
  }

  change(path: string, node: string | null): void {
    const before = this.entries.get(path)?.node ?? null;
    if (node === null) this.entries.delete(path);
    else this.set(path, node);
    this.whereabouts.note(path, before, node);
  }

  private set(path: string, node: string): void {
    const rest = { type: 'file', stamp: null, hash: '', base: null, invalid: false } as const;
    this.entries.set(path, { path, node, ...rest } satisfies TreeEntry);
  }

  all(): unknown {
    const { whereabouts } = this;
    return [[...whereabouts.leftovers].sort(), NODES.map((node) => whereabouts.pathOf(node))];
  }
}

describe('tree/whereabouts', () => {
  it('says the same whether it is asked after each change or only at the end', () => {
    const CHANGE = fc.tuple(fc.constantFrom(...PATHS), fc.constantFrom(null, ...NODES));
    fc.assert(
      fc.property(fc.array(CHANGE, { maxLength: 12 }), (changes) => {
        const [asked, left] = [new Places(), new Places()];
        asked.all();
        for (const [path, node] of changes) {
          asked.change(path, node);
          left.change(path, node);
          asked.all();
        }
        assert.deepEqual(left.all(), asked.all());
      }),
    );
  });

  it('has the old file of a moved worknode go, until its path is taken or forgotten', () => {
    const places = new Places();
    places.change('d', NODES[0] ?? '');
    assert.deepEqual([...places.whereabouts.leftovers], ['a']);
    assert.equal(places.whereabouts.pathOf(NODES[0] ?? ''), 'd');
    places.change('a', null);
    assert.deepEqual([...places.whereabouts.leftovers], []);
  });
});
