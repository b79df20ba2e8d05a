/** A user without a home folder, as in a container that runs with any user id. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expectFollowed } from '../commands/followHints.js';
import { workspaceOfOne } from '../commands/machine.js';
import { needs } from '../support/needs.js';

describe('a user without a home folder', () => {
  let place: Awaited<ReturnType<typeof workspaceOfOne>>;
  let temporary: string;

  beforeEach(async function () {
    needs(this, 'file modes');
    place = await workspaceOfOne({ 'a.md': 'one\n' });
    temporary = join(place.desk.root, 'tmp');
    fs.mkdirSync(temporary);
    Object.assign(place.desk.env, { WN_HOME: '', HOME: '/dev/null', TMPDIR: temporary });
  });
  afterEach(() => place?.dispose());

  it('is told where the key is, and keeps it when the temporary files vanish', async () => {
    const { desk } = place;
    fs.mkdirSync(join(desk.root, 'new'));
    fs.writeFileSync(join(desk.root, 'new/a.md'), 'one\n');
    const { notices } = await desk.run('-C', '../new', 'init', '--no-recovery-key');
    assert.match(notices, /key is kept in \.wn\/device/);
    await desk.ok('-C', '../new', 'commit', '-m', 'start');
    fs.rmSync(temporary, { recursive: true });
    fs.mkdirSync(temporary);
    await desk.ok('-C', '../new', 'set', 'a.md', 'n++', '--strong');

    await desk.ok('-C', '../new', 'clone', '.', '../second');
    await desk.ok('-C', '../second', 'set', 'a.md', 'k=1');
    await desk.ok('-C', '../new', 'clone', '.', '../bot', '--as', 'bot');
    const keyOf = (name: string) =>
      fs.readFileSync(join(desk.root, name, '.wn/device/device_ed25519'), 'utf8');
    assert.notEqual(keyOf('bot'), keyOf('new'));
  });

  it('is led back to the home that has the key of a copy', async () => {
    const { desk } = place;
    await expectFollowed(desk, [
      ['set a.md k=1', /set WN_HOME to that folder/, () => void (desk.env['WN_HOME'] = desk.home)],
    ]);
  });
});
