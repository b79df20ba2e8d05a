/** Members with nothing but the README's copy on a server. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { ROOT } from '../../support/program.js';

describe('members with one SSH server', function () {
  this.timeout(PRODUCT_TEST_MS);
  let top: string;

  before(() => void (top = scratch()));
  after(() => discard(top));

  it('can join after the one command that each step names', async () => {
    const wn = `wn() { '${process.execPath}' '${ROOT}/bin/wn.js' "$@"; }`;
    const login = `for last; do [ "$last" != -G ] || exit 1; done\n${wn}\ncd '${top}' && export WN_HOME=$PWD/key && eval "$last"`;
    fs.writeFileSync(join(top, 'login'), `#!/bin/sh\n${login}\n`, { mode: 0o755 });
    const [ann, ben] = ['ann', 'ben'].map((name) => {
      fs.mkdirSync(join(top, name));
      return new Device(join(top, name), name).with({ WN_SSH_COMMAND: join(top, 'login') });
    }) as [Device, Device];
    const invitation = join(top, 'invitation');
    await ann.json(['init']);
    await ann.json(['clone', '.', 'localhost:notes']);
    const { result } = await ann.json(['member', 'init', '--name', 'ann', '--yes']);
    assert.equal(result?.['next'], `wn -C ${ann.root} anchors add origin`);
    const added = await ann.json(['member', 'add', 'ben', '--out', invitation]);
    assert.match(String(added.result?.['warnings']), /first run: wn -C \S+ anchors add origin/);
    assert.match(
      await ben.refuses(['join', invitation, '.'], 13, 'no_quorum'),
      /wn (-C \S+ )?anchors add/,
    );

    await ann.json(['anchors', 'add', 'origin']);
    await ben.json(['join', invitation, '.']);
    ben.write('b.md', 'By Ben.\n');
    await ben.json(['sync', '-m', 'two']);
    await ann.json(['member', 'remove', 'ben', '--timeout', '2m']);
    assert.ok(fs.existsSync(join(ann.root, 'b.md')));
    await ben.refuses(['sync'], 12, 'denied');
  });
});
