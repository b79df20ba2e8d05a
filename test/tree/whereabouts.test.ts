import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { NodePaths } from '../../src/tree/snapshot/nodePaths.js';

const NODES = [1, 2, 3, 4].map((each) => String(each).repeat(32));
const PATHS = ['a', 'b', 'c', 'd'];

class Places {
  private readonly nodes = new Map(PATHS.slice(0, 3).map((path, at) => [path, NODES[at]!]));
  readonly whereabouts = new NodePaths({
    pathOfNode: (node) => PATHS.slice(0, 3)[NODES.indexOf(node)] ?? null,
  });

  change(path: string, node: string | null): void {
    const before = this.nodes.get(path) ?? null;
    if (node === null) this.nodes.delete(path);
    else this.nodes.set(path, node);
    this.whereabouts.note(path, before, node);
  }

  all(): unknown {
    const { whereabouts } = this;
    return [[...whereabouts.leftovers].sort(), NODES.map((node) => whereabouts.pathOf(node))];
  }
}

describe('tree/whereabouts', () => {
  it('says the same whether it is asked after each change or only at the end', async () => {
    const CHANGE = fc.tuple(fc.constantFrom(...PATHS), fc.constantFrom(null, ...NODES));
    await fc.assert(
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
