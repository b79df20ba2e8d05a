/** An access list is a part of a file's mode. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { sharedClock } from '../../commands/clock.js';
import { workspaceOfTwo, type Machine } from '../../commands/machine.js';
import { skip, whyNo } from '../../support/skip.js';

describe('an access list', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  let umaskBefore: number;

  before(function () {
    const why = whyNo('setfacl', '--version', 'acl');
    if (why !== null) skip(this, why);
  });
  beforeEach(async () => {
    umaskBefore = process.umask(0o022);
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'web/db.php': 'one\n', 'web/img/a': 'a\n' }));
  });
  afterEach(() => {
    process.umask(umaskBefore);
    dispose();
  });

  const sh = (script: string, on = desk): string =>
    execFileSync('sh', ['-ec', script], { cwd: on.folder, encoding: 'utf8' }).trim();
  const lists = (...paths: string[]): string => sh(`getfacl -cn ${paths.join(' ')}`);

  const SETUPS = {
    'lets one service in': 'chmod 600 web/db.php; setfacl -m u:4033:r web/db.php',
    'keeps one account out': 'setfacl -m u:4200:- web/db.php web/img',
    'is only the folder’s default': 'setfacl -m d:u:4200:rwx web',
    'is the top folder’s default': 'setfacl -m d:u:4200:rwx .',
    'is the folder’s default above 640': 'chmod 640 web/db.php; setfacl -m d:u:4200:r web',
    'differs from the folder’s default':
      'setfacl -m u:4033:r web/db.php; setfacl -m d:u:4034:r web/img; setfacl -m d:u:4200:r web',
  };

  for (const [what, setup] of Object.entries(SETUPS)) {
    it(`that ${what} stays through an edit, a move, a restore and a return`, async () => {
      sh(setup);
      const before = lists('web/db.php', 'web/img');
      // A scan takes no note of a folder that has changed in the last milliseconds.
      sharedClock(desk).aheadMs += 1_000;
      await desk.ok('commit');
      await lap.ok('sync');
      lap.write('web/db.php', 'two\n');
      await lap.ok('sync', '-m', 'edit');
      assert.equal(desk.read('web/db.php'), 'two\n');
      assert.equal(lists('web/db.php', 'web/img'), before, 'edit');

      sh('rm -r web');
      await desk.ok('restore', 'web');
      assert.equal(lists('web/db.php', 'web/img'), before, 'restore');

      sh('rm -r web/db.php web/img', lap);
      await lap.ok('sync', '-m', 'delete');
      assert.equal(desk.has('web/db.php'), false);
      await lap.ok('undo');
      await lap.ok('sync');
      assert.equal(lists('web/db.php', 'web/img'), before, 'return');

      await lap.ok('mv', 'web/db.php', 'web/new.php');
      lap.write('web/new.php', 'two\nthree\n');
      await lap.ok('sync', '-m', 'move');
      assert.equal(lists('web/new.php', 'web/img'), before, 'move');
    });
  }

  it('that keeps the group out makes a file private, although the umask explains its mode', async () => {
    process.umask(0o027);
    sh('echo a > key.conf; chmod 600 key.conf; echo b > page; setfacl -m u:4033:r key.conf page');
    assert.equal(sh('stat -c %a key.conf page'), '640\n640');
    await desk.ok('commit');
    process.umask(0o022);
    await lap.ok('sync');
    assert.equal(sh('stat -c %a key.conf page', lap), '600\n644');
  });

  it('that shuts an account out makes a new path private elsewhere, and one that lets it in doesn’t', async () => {
    sh(`for f in user group mask grant; do echo $f > $f; done; mkdir shut; echo a > shut/a
      setfacl -m u:4200:- user; setfacl -m g:4200:w group; setfacl -m u:4200:r,m::x mask
      setfacl -m u:4200:rw grant; setfacl -m u:4200:x shut
      umask 027; echo b > closed; mkdir passage; echo c > passage/c
      setfacl -m u:4200:- closed; setfacl -m u:4033:x passage`);
    process.umask(0o027);
    await desk.ok('commit');
    process.umask(0o022);
    await lap.ok('sync');
    assert.equal(
      sh('echo $(stat -c %a user group mask shut closed grant passage)', lap),
      '600 600 600 700 600 644 755',
    );
    assert.deepEqual((await desk.ok('status')).changes, []);
  });

  it('that has made a path private stays here, and --force opens the path only without it', async () => {
    sh('echo one > plan; mkdir team; echo a > team/a; setfacl -m u:4200:- plan team');
    const before = lists('plan', 'team');
    await desk.ok('commit');
    await lap.ok('sync');
    lap.write('plan', 'two\n');
    await lap.ok('sync', '-m', 'edit');
    assert.equal(lists('plan', 'team'), before, 'edit');
    sh('rm -r plan team');
    await desk.ok('restore', 'plan', 'team');
    assert.equal(lists('plan', 'team'), before, 'restore');
    sh('mv plan idea; mv team crew', lap);
    await lap.ok('sync', '-m', 'move');
    assert.equal(lists('idea', 'crew'), before, 'move');
    sh('setfacl -b crew');
    await desk.ok('commit', '--force', 'idea', 'crew');
    await lap.ok('sync');
    assert.equal(sh('stat -c %a idea crew', lap), '600\n755');
  });

  it('that shuts an account out of a committed file counts only with --force', async () => {
    sh('setfacl -m u:4200:- web/db.php');
    for (const [flags, mode] of [
      [[], '644'],
      [['--force'], '600'],
    ] as const) {
      await desk.ok('commit', ...flags, 'web/db.php');
      await lap.ok('sync');
      assert.equal(sh('stat -c %a web/db.php', lap), mode);
    }
  });

  it('that shuts an account out stops a build, and the hint lets it pass', async () => {
    sh('mkdir ../dist; echo a > ../dist/page; setfacl -m u:4200:- ../dist/page');
    const line = ['deploy', '../dist', '--to', 'www', '--build', '1', '--wait', '0'];
    const { failure } = await desk.run(...line);
    assert.match(failure!.message, /dist\/page \(an access list shuts an account out\)/);
    sh(/setfacl -b .*/.exec(failure!.hint!)![0]);
    await desk.ok(...line);
    assert.equal(sh('stat -c %a www/page'), '644');
  });

  for (const rights of ['rw', '-'])
    it(`with the rights ${rights} opens no file that has become private while it was gone`, async () => {
      sh(`setfacl -m u:4200:${rights} web/db.php`);
      await desk.ok('commit');
      sh('chmod 600 web/db.php', lap);
      sh('rm web/db.php');
      await lap.ok('sync', '-m', 'close');
      await desk.ok('restore', 'web/db.php');
      assert.equal(sh('stat -c %a web/db.php'), '600');
    });
});
