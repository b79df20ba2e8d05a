/** A server with 0.9.0 never shows other files under a release that leaves changes out. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess, textOf } from '../../support/anchor.js';
import { Device, discard, scratch } from '../../support/device.js';
import { buildRelease, isInHistory } from '../../support/release.js';
import { skip } from '../../support/skip.js';

/** The last one that knows no parts. */
const RELEASE = '4e447ed38';

describe('a release of some paths, with 0.9.0 at the anchor and on a server,', function () {
  this.timeout(600_000);
  let top = '';
  let anchor: AnchorProcess | undefined;
  let desk: Device, web: Device, oldWeb: Device;

  const deploy = (build: string, ...words: string[]): string[] => {
    desk.write('../dist/index.html', `${build}\n`);
    return ['deploy', join(top, 'dist'), '--to', 'site', '--build', build, ...words];
  };
  const served = (): string[] =>
    ['auth.conf', 'site/index.html'].map((path) => textOf(join(web.root, path)));

  before(async function () {
    top = scratch();
    if (!isInHistory(RELEASE)) skip(this, 'this clone lacks 0.9.0');
    const launcher = buildRelease(RELEASE, join(process.env['RELEASES'] ?? top, RELEASE));
    anchor = await AnchorProcess.start(join(top, 'anchor'), { launcher });
    [desk, web] = [new Device(join(top, 'desk'), 'desk'), new Device(join(top, 'web'), 'web')];
    oldWeb = web.startedBy(launcher);
    desk.write('auth.conf', 'deny\n');
    desk.write('site/index.html', '0\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'start']);
    await desk.json(['anchors', 'add', anchor.address]);
    await desk.json(['tag', 'live']);
    await desk.json(['invite', '--act', 'read', '--out', join(top, 'ticket')]);
    desk.write('auth.conf', 'allow\n');
    await desk.json(['sync', '-m', 'trial']);
    mkdirSync(web.root);
    await oldWeb.json(['join', join(top, 'ticket'), '.', '--config', 'receive.tag=live']);
    await oldWeb.json(['device', 'rename', 'web']);
    await oldWeb.json(['sync']);
  });
  after(async () => {
    await anchor?.stop('SIGKILL');
    discard(top);
  });

  it('is refused beforehand, and names that server', async () => {
    const said = await desk.refuses(deploy('1', '--wait', '2s'), 4, 'condition_not_met');
    assert.match(said, /wn is too old at web/);
    assert.equal(textOf(join(desk.root, 'site/index.html')), '0\n');
  });

  it('leaves the server on its files if somebody vouches for it, and a wait names the cause', async () => {
    await desk.json(deploy('1', '--wait', '0', '--yes'));
    await oldWeb.run(['sync']);
    assert.deepEqual(served(), ['deny\n', '0\n']);
    assert.notEqual((await oldWeb.run(['show', 'live:auth.conf'])).status, 0);
    const { status, stderr } = await desk.run(['tag', '--show', 'live', '--wait', '1s']);
    assert.equal(status, 4);
    assert.match(stderr, /too old for this release at web/);
  });

  it('can be taken back, and the whole workspace can be released', async () => {
    await desk.json(['deploy', '--undo', '1', '--wait', '0']);
    await desk.json(deploy('2', '--with', '.', '--wait', '0'));
    await oldWeb.json(['sync']);
    assert.deepEqual(served(), ['allow\n', '2\n']);
  });

  it('reaches the server after its update', async () => {
    await web.json(['sync']);
    desk.write('auth.conf', 'another trial\n');
    await desk.json(['sync', '-m', 'trial']);
    await desk.json(deploy('3', '--wait', '0'));
    await web.json(['sync']);
    assert.deepEqual(served(), ['allow\n', '3\n']);
    await desk.json(['tag', '--show', 'live', '--wait', '10s']);
  });
});
