/** Runs 0.7.0's scripts for releases against real nginx. Each test goes on from the last. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { skip } from '../support/skip.js';
import { WAIT_MS } from './support/ciJob.js';
import { NginxFleet } from './support/nginxFleet.js';
import { JOB_LINES, RELEASE_SH, ROLLBACK_SH } from './support/oldRecipe.js';
import { whyNoNginx } from './support/webServer.js';

describe('the old recipe for releases, with nginx', function () {
  this.timeout(4 * WAIT_MS);
  let fleet: NginxFleet;

  function release(build: number, exit = 0, key?: string) {
    fleet.writeBuild(`job${build}/dist`, build, key);
    fleet.write(`job${build}/release.sh`, RELEASE_SH);
    fleet.write(`job${build}/rollback.sh`, ROLLBACK_SH);
    const variables = `export BUILD=${build} WN_TICKET="$(cat ../desk/ci.ticket)"`;
    return fleet.run(`job${build}`, `${variables}\n${JOB_LINES}`, exit);
  }

  const rollBack = (build: number, exit = 0, wait = '5m') =>
    fleet.run(`job${build}`, `cd state; BUILD=${build}\n${ROLLBACK_SH.replace('5m', wait)}`, exit);

  before(async function () {
    const why = whyNoNginx();
    if (why !== null) skip(this, why);
    await (fleet = new NginxFleet()).setUp();
  });

  after(() => fleet?.tearDown());

  it('ships exactly the newer build of two jobs at once', async () => {
    await Promise.all([release(1), release(2)]);
    await fleet.serves(2);
  });

  it('keeps a harmful release away when its job and its rollback are repeated', async () => {
    await release(3);
    await release(3);
    await rollBack(2, 14);
    await fleet.serves(3);
    await fleet.stopFollowing('web2');
    await rollBack(3, 4, '2s');
    await fleet.serves(2, ['web1']);
    fleet.follow('web2');
    await rollBack(3);
    await fleet.serves(2);
  });

  it('goes back by only one release when a server is broken', async () => {
    fleet.write('web2/broken', '');
    await release(4, 3);
    await fleet.serves(2, ['canary', 'web1']);
    fs.rmSync(fleet.path('web2/broken'));
    await fleet.run('web2', 'wn -C site sync');
  });

  it('leaves the good release live when the canary’s nginx rejects a reload', async () => {
    await release(5, 1, '$host');
    await rollBack(5);
    await fleet.serves(2);
  });

  it('has never served a mix of two builds', () => {
    assert.ok(fleet.answers.has('2 2') && fleet.answers.has('3 3'));
    for (const answer of fleet.answers) assert.match(answer, /^([0-4]) \1$/);
  });
});
