/** Two real processes of `wn up`: what a person sees of the other device, and of a conflict. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { workspaceOfTwo, type Machine } from '../../commands/machine.js';
import { wn } from '../../support/program.js';

const FILE = 'WN-CONFLICTS.md';

describe('trouble under wn up', function () {
  it('shows in wn status, on the desktop and in the folder, and a crash doesn’t end that', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'We meet at noon.\n' });
    const script = '#!/bin/sh\nprintf "%s\\n" "$4" >> "$WN_HOME/shown"\n';
    fs.writeFileSync(join(desk.root, 'notify-send'), script, { mode: 0o755 });
    // The loop that restarts a crashed process calls `sleep` first. This one lasts while `hold` exists.
    const hold = join(lap.home, 'hold');
    const pause = '#!/bin/sh\nwhile /bin/sleep 0.1; [ -e "$WN_HOME/hold" ]; do :; done\n';
    fs.writeFileSync(join(desk.root, 'sleep'), pause, { mode: 0o755 });
    const up = async (machine: Machine, ...args: string[]) => {
      const PATH = `${desk.root}:/usr/bin:/bin`;
      const env = { WN_HOME: machine.home, HOME: desk.root, WN_SERVICE: 'none', PATH };
      const { status, stdout } = await wn([...args, '--json'], { cwd: machine.folder, env });
      assert.equal(status, 0, stdout);
      return JSON.parse(stdout).result;
    };
    const until = async (isDone: () => boolean | Promise<boolean>): Promise<void> => {
      for (let tries = 0; !(await isDone()); tries++) {
        assert.ok(tries < 300, `${isDone.toString()}\n${await lap.text('status')}`);
        await sleep(100);
      }
    };
    const says = (pattern: RegExp) => until(async () => pattern.test(await lap.text('status')));
    const shownFile = join(lap.home, 'shown');
    const shown = () => (fs.existsSync(shownFile) ? fs.readFileSync(shownFile, 'utf8') : '');
    try {
      desk.write('a.md', 'We meet at six.\n');
      await desk.ok('commit');
      lap.write('a.md', 'We meet at nine.\n');
      await lap.ok('config', 'commit.newFileBytesMax', '30');
      lap.write('large.txt', 'x'.repeat(31));
      const { address } = await up(desk, 'up', '--listen', '127.0.0.1:0');
      await lap.ok('remote', 'add', 'origin', address);
      await lap.ok('commit', 'a.md');
      const { pid } = await up(lap, 'up', '--listen', '127.0.0.1:0');
      await says(/^desk {2}direct.* up to date$/m);
      await until(
        () =>
          lap.has(FILE) &&
          lap.read(FILE).includes('Keep both') &&
          desk.has(FILE) &&
          shown().includes('Two devices changed') &&
          shown().includes('large.txt'),
      );

      fs.writeFileSync(hold, '');
      process.kill(pid, 'SIGKILL');
      await says(/should sync in the background, but doesn’t/);
      fs.rmSync(hold);
      await says(/^desk {2}direct/m);
      lap.write(FILE, lap.read(FILE).replace(/\[ \] (Keep both|Sync it)/g, '[x] $1'));
      await until(() => !lap.has(FILE) && !desk.has(FILE) && desk.has('large.txt'));
      await until(() => desk.read('a.md') === 'We meet at six.\nWe meet at nine.\n');

      await up(desk, 'down');
      await says(/^desk {2}not connected/m);
      lap.write('b.md', 'Bring food.\n');
      await says(/^desk {2}not connected {2}1 commit behind, last seen .*: \w/m);
      assert.deepEqual(
        shown()
          .match(/^.{20}/gm)
          ?.sort(),
        ['A file stays on this', 'Two devices changed '],
      );
    } finally {
      for (const machine of [desk, lap]) await up(machine, 'down');
      dispose();
    }
  });
});
