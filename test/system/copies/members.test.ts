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
    assert.equal(result?.['next'], `wn anchors add origin`);
    const added = await ann.json(['member', 'add', 'ben', '--out', invitation]);
    assert.match(String(added.result?.['warnings']), /first run: wn anchors add origin/);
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

  it('lets in a colleague who has another account there, or names the login', async () => {
    const folder = join(top, 'accounts');
    for (const name of ['ann', 'ben', 'home/me', 'home/other'])
      fs.mkdirSync(join(folder, name), { recursive: true });
    // Stands in for OpenSSH. LOGIN is the user in the client's settings, and KEYS_AT has its key.
    const ssh = `#!/bin/sh
wn() { '${process.execPath}' '${ROOT}/bin/wn.js' "$@"; }
for word; do
  [ "$before" != -l ] || LOGIN=$word
  case $word in -G) asks=1 ;; *@server) LOGIN=\${word%@*} ;; esac
  before=$word
done
[ -z "$asks" ] || exec printf 'hostname server\\nuser %s\\n' "$LOGIN"
case $KEYS_AT in *$LOGIN*) ;; *) echo "$LOGIN@server: Permission denied (publickey)." >&2; exit 255 ;; esac
cd '${folder}/home/'$LOGIN && export WN_HOME=$PWD/key && eval "$word"
`;
    fs.writeFileSync(join(folder, 'ssh'), ssh, { mode: 0o755 });
    const person = (name: string, LOGIN: string, KEYS_AT: string): Device =>
      new Device(join(folder, name), name).with({
        WN_SSH_COMMAND: join(folder, 'ssh'),
        LOGIN,
        KEYS_AT,
      });
    const [ann, invitation] = [person('ann', 'me', 'me'), join(folder, 'invitation')];
    await ann.json(['init']);
    await ann.json(['clone', '.', 'server:notes']);
    const add = ['member', 'add', 'ben', '--yes', '--timeout', '2m', '--out', invitation];
    const { result } = await ann.json(add);
    assert.deepEqual(result?.['addresses'], ['me@server:notes']);
    assert.match(String(result?.['warnings']), /ben needs an SSH login to the account me@server/);

    const [outside, joining] = [person('ben', 'other', 'other'), ['join', invitation, '.']];
    assert.match(
      await outside.refuses(joining, 15, 'unreachable'),
      /in the account me, so ssh me@server/,
    );
    assert.match(
      await outside.refuses([...joining, '--via', 'server:notes'], 15, 'unreachable'),
      /account that has the copy.*--via USER@server:notes/,
    );
    const ben = person('ben', 'other', 'other me');
    await ben.json(joining);
    ben.write('b.md', 'By Ben.\n');
    await ben.json(['sync', '-m', 'two']);
    assert.ok(fs.existsSync(join(folder, 'home/me/notes/b.md')));
  });
});
