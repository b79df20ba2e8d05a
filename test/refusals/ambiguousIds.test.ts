/** The ids of two files begin alike. */
import assert from 'node:assert/strict';
import { ID_PREFIX_CHARS_MIN } from '../../src/core/limits.js';
import { type Machine, workspaceOfOne, type Json } from '../commands/machine.js';

describe('a hint on the beginning of an id', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({}));
  });
  afterEach(() => dispose());

  /** Makes files until the ids of two begin alike. Returns that beginning. */
  async function sharedPrefix(round = 0): Promise<string> {
    for (let at = 0; at < 1_000; at++) desk.write(`${round}/${at}`, '');
    await desk.ok('commit', '--force');
    const { items } = await desk.ok('list', '--limit', '0');
    const begun: string[] = items.map(({ id }: Json) => id.slice(0, ID_PREFIX_CHARS_MIN)).sort();
    return begun.find((prefix, at) => prefix === begun[at + 1]) ?? sharedPrefix(round + 1);
  }

  it('leads from the beginning of two ids to each of them', async () => {
    const { failure } = await desk.run('show', await sharedPrefix());
    const longer = /^write more of it: (.*)$/.exec(failure?.hint ?? '')?.[1]?.split(', ') ?? [];
    assert.ok(longer.length >= 2, failure?.message);
    for (const prefix of longer) assert.ok((await desk.ok('show', prefix)).id.startsWith(prefix));
  });
});
