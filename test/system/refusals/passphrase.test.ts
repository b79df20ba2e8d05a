/** The key of a device is encrypted, and the passphrase is missing or wrong. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expectFollowed } from '../../commands/followHints.js';
import { type Machine, workspaceOfOne } from '../../commands/machine.js';
import { skip } from '../../support/skip.js';

describe('a hint on an encrypted key', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n' }));
  });
  afterEach(() => dispose());

  it('leads to the passphrase of a key', async function () {
    await desk.ok('id');
    const file = join(desk.home, 'device_ed25519');
    const change = ['-p', '-a', '1', '-P', '', '-N', 'secret', '-f', file];
    if (spawnSync('ssh-keygen', change).error !== undefined) skip(this, 'no ssh-keygen here');
    const given = join(desk.root, 'passphrase');
    const name = (path: string) => () => void (desk.env['WN_PASSPHRASE_FILE'] = path);
    await expectFollowed(desk, [
      () => fs.writeFileSync(given, 'secret\n'),
      ['id', /name the file in WN_PASSPHRASE_FILE/, name(given)],
      () => fs.writeFileSync(given, 'wrong\n'),
      ['id', /correct the file that/, () => fs.writeFileSync(given, 'secret\n')],
      name(`${given}-none`),
      ['id', /correct WN_PASSPHRASE_FILE or unset it/, name(given)],
    ]);
  });
});
