/** An anchor keeps its vote wherever its disk goes, and loses it with data that has forgotten votes. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AnchorProcess } from '../../support/anchor.js';
import { AnchorGroup } from '../support/anchorgroup.js';
import { skip } from '../../support/skip.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';

const PATIENCE = ['--timeout', '60s'];

describe('an anchor that votes', function () {
  this.timeout(3 * PRODUCT_TEST_MS);
  let group: AnchorGroup;
  beforeEach(async () => {
    group = await AnchorGroup.begin(0, 9);
  });
  afterEach(() => group.clear());

  const claim = async (task: number): Promise<number> => {
    const { result } = await group.desk.json(['claim', `tasks/${task}.md`, ...PATIENCE]);
    return Number(result?.['token']);
  };
  const listen = ({ address }: AnchorProcess): string => address.slice(address.indexOf('@') + 1);

  /** Words that run a command under another host name and machine id, as a container does. */
  function container(name: string): readonly string[] {
    const id = join(group.folder, `${name}.id`);
    writeFileSync(id, `${Buffer.from(name.padEnd(16)).toString('hex')}\n`);
    const script = 'hostname "$1" && mount --bind "$2" /etc/machine-id && shift 2 && exec "$@"';
    return ['unshare', '--mount', '--uts', 'sh', '-c', script, 'sh', name, id];
  }

  it('votes on in another container, also after it was killed', async function () {
    const { status } = spawnSync('unshare', ['--mount', '--uts', 'true']);
    if (status !== 0) skip(this, 'no namespaces for this user');
    const root = join(group.folder, 'volume');
    const first = await group.add(root, { launcher: container('one') });
    await claim(1);
    await first.stop('SIGKILL');
    const second = await group.start(root, { launcher: container('two'), listen: listen(first) });
    await claim(2);
    assert.deepEqual(second.log('cannot_vote'), []);
  });

  it('stays the only one where the founder is set back to a time before it', async () => {
    const data = join(group.desk.root, '.wn');
    const saved = join(group.folder, 'saved');
    await claim(1);
    execFileSync('cp', ['-a', data, saved]);
    const anchor = await group.add();
    await claim(2);
    await anchor.stop('SIGTERM');
    execFileSync('cp', ['-a', `${saved}/.`, data]);
    await group.desk.refuses(['claim', 'tasks/3.md', '--timeout', '2s'], 13, 'no_quorum');
    await group.restart(anchor);
    await group.desk.json(['remote', 'add', 'anchor', anchor.address]);
    await claim(3);
    await group.desk.refuses(['claim', 'tasks/2.md', ...PATIENCE], 14, 'conflict');
  });
});
