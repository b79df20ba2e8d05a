/**
 * A scheduled run works wherever `wn sync` does. Two copies on one host meet the same condition. One
 * is synced by hand, and the other by its line of the crontab.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { discard, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';
import { createHosts, whyNoHosts, type Ending, type Host } from '../support/hosts.js';
import { protectSshKey } from '../support/loginSetups.js';
import { Network } from '../support/namespaces.js';
import { typeLine } from '../support/terminalUser.js';

/** Each script runs for both copies, in a folder with a disk of its own. It has `notes` and `home`. */
interface Condition {
  /** Comes before the first command of `wn`. */
  readonly fromStart?: string;
  /** Comes when the schedule is set up, and the server has a change for the copy. */
  readonly later?: string;
  /** Comes after both syncs, before `wn status --check`. It must succeed. */
  readonly last?: string;
  /** The remote is the server's folder, for which no key is needed. Otherwise it is reached by SSH. */
  readonly isByFolder?: true;
  /** The SSH key has a passphrase. The user types it, and agrees to what `wn schedule` offers. */
  readonly isKeyProtected?: true;
  /** True if no sync can work. */
  readonly fails?: true;
  /** What the first run prints. A run that works prints nothing. */
  readonly mail?: RegExp;
}

const FILL = '{ cat /dev/zero > ballast || :; } 2> /dev/null';
const USE_INODES = 'mkdir -p many; while touch many/$((++n)) 2> /dev/null; do :; done';
const readOnly = (folder: string): string =>
  `mount --bind ${folder} ${folder}; mount -o remount,bind,ro ${folder}`;

const CONDITIONS: Readonly<Record<string, Condition>> = {
  'a linked home': { fromStart: 'mkdir -m 700 dotfiles; ln -s dotfiles home' },
  'a home that others may list': { later: 'chmod 755 home' },
  'a missing home': { later: 'rm -r home', isByFolder: true, mail: /lack the variables/ },
  'a read-only home': { later: readOnly('home') },
  'files in the way of its records': {
    later: 'touch home/reported; mkdir notes/.wn/schedule.{lock,begun}',
  },
  'a full disk': { later: FILL },
  'a slow login': { later: 'touch ~/slow', last: '[ $(wc -l < ~/slow) -ge 2 ]' },
  'a protected key': { isKeyProtected: true },
  'a disk that stays full': {
    later: `rm notes/.wn/spare.bin; ${FILL}`,
    last: 'rm ballast',
    fails: true,
  },
  'a disk without inodes': { later: `rm notes/.wn/spare.bin; ${USE_INODES}`, fails: true },
  'a read-only copy': { later: readOnly('notes'), last: 'umount notes', fails: true },
  'a read-only disk': { later: 'mount -o remount,ro "$PWD"', fails: true },
};

/** Runs the line as cron does. The daemon would wait for its minute. */
const CRON_RUN = `line=$(crontab -l | cut -d ' ' -f 6-); cd; env -i HOME="$HOME" PATH=/usr/bin:/bin sh -c "$line"`;
const LOGIN_SECONDS = 3;

describe('a scheduled run and wn sync', function () {
  this.timeout(240_000);
  let top: string;
  let network: Network;
  let desk: Host;
  let server: Host;

  const at = (copy: string, script: string): string =>
    `cd ~/${copy}; export WN_HOME=$PWD/home; ${script}`;
  const filesOf = (copy: string): Promise<string> =>
    desk.run(at(copy, 'cd notes; grep -r --exclude-dir=.wn . | sort'));

  beforeEach(async function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    [desk, server] = [...createHosts(network, top, ['desk', 'server']).values()] as [Host, Host];
    await desk.shareNamespaces();
    // sshd runs this file in each session, before the command.
    const rc = `[ ! -e ${desk.home}/slow ] || { sleep ${LOGIN_SECONDS}; echo >> ${desk.home}/slow; }\n`;
    fs.writeFileSync(join(server.home, '.ssh/rc'), rc);
    await server.startSshd();
    await server.run('mkdir notes; cd notes; echo one > a.md; wn init; wn commit -m one');
  });

  afterEach(() => {
    network?.close();
    if (top) discard(top);
  });

  for (const [name, condition] of Object.entries(CONDITIONS))
    it(`give the same files with ${name}`, async () => {
      const { fromStart = ':', later = ':', last = ':', isByFolder, fails, mail } = condition;
      const byUser = async (script: string): Promise<Ending> => {
        if (!condition.isKeyProtected) return desk.attempt(script);
        const { exit, screen } = await typeLine(desk, script, { keys: [['[y/N]', 'y\n']] });
        return { exit, stdout: screen, stderr: '' };
      };
      const address = isByFolder ? join(server.home, 'notes') : 'server:notes';
      for (const copy of ['hand', 'cron']) {
        await desk.run(`mkdir ${copy}; mount -t tmpfs -o size=48m,nr_inodes=300 none ${copy}`);
        const ticket = join(top, `${copy}.ticket`);
        await server.run(`wn -C notes invite --via ${address} --out ${ticket}`);
        await desk.run(at(copy, `${fromStart}; wn join ${ticket} notes; wn -C notes sync`));
      }
      if (condition.isKeyProtected) protectSshKey(desk);
      const made = await byUser(at('cron', 'wn -C notes schedule --using cron --jitter 0s'));
      assert.equal(made.exit, 0, made.stdout + made.stderr);
      await server.run('cd notes; echo two > a.md; echo new > b.md; wn commit -m two');
      for (const copy of ['hand', 'cron']) await desk.run(at(copy, later));

      // Neither may use a login that is still open.
      const byHand = await byUser(at('hand', 'rm -rf /run/user/*; wn -C notes sync'));
      const byCron = await desk.attempt(`rm -rf /run/user/*; ${CRON_RUN}`);
      const printed = byCron.stdout + byCron.stderr;
      assert.equal(byHand.exit !== 0, fails === true, byHand.stdout + byHand.stderr);
      assert.equal(byCron.exit, byHand.exit, printed);
      assert.match(printed, mail ?? (fails ? /./ : /^$/));
      assert.equal(await filesOf('hand'), fails ? 'a.md:one\n' : 'a.md:two\nb.md:new\n');
      assert.equal(await filesOf('cron'), await filesOf('hand'));

      await desk.run(at('cron', last));
      const status = await desk.attempt(at('cron', 'wn -C notes status --check'));
      assert.equal(status.exit, fails ? 4 : 0, status.stdout + status.stderr);
      assert.equal(/scheduled (sync failed|runs can’t write)/.test(status.stdout), fails === true);
    });
});
