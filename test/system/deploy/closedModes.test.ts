/** A site that is made under a umask of 027, and that nginx serves under its own account. */
import assert from 'node:assert/strict';
import { discard, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';
import { createHosts, whyNoHosts, type Host } from '../support/hosts.js';
import { Network } from '../support/namespaces.js';
import { WebServer, whyNoNginx } from '../support/webServer.js';

describe('a site from a copy with a umask of 027', () => {
  let top: string;
  let network: Network;
  let web: Host;

  const statuses = (...paths: string[]): Promise<string> =>
    web.run(
      paths.map((path) => `curl -so /dev/null -w '%{http_code} ' 127.0.0.1/${path}`).join('; '),
    );
  const publish = (): Promise<string> => web.run('umask 027; wn -C site sync');

  before(async function () {
    const why = whyNoHosts() ?? whyNoNginx();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    web = createHosts(network, top, ['host']).get('host')!;
    await new WebServer(web, 1).startNginx();
    await web.run(`
      echo 'server { listen 127.0.0.1:80; root /srv/live; }' > /etc/nginx/conf.d/site.conf
      nginx -s stop; while [ -e /run/nginx.pid ]; do sleep 0.1; done; nginx
      umask 027; wn init -q desk --no-recovery-key; cd desk
      mkdir html; echo one > html/a; wn commit -qm start
      cd; wn clone -q desk site --config publish.link=/srv/live`);
  });

  after(() => {
    network?.close();
    if (top !== undefined) discard(top);
  });

  it('is served, also after commits under the umask of cron', async () => {
    await web.run(`
      cd desk; umask 027; echo two >> html/a; mkdir news; echo b > news/b
      umask 022; wn commit -qm cron`);
    await publish();
    assert.equal(await web.run('stat -c %a desk/news desk/news/b'), '750\n640\n');
    assert.equal(await statuses('html/a', 'news/b'), '200 200 ');
  });

  it('is served after wn deploy under the umask of cron', async () => {
    await web.run(`
      umask 027; mkdir -p dist/css; echo c > dist/css/c
      cd desk; umask 022; wn deploy ../dist --to built --build 1 --wait 0`);
    await publish();
    assert.equal(await statuses('built/css/c'), '200 ');
  });

  it('keeps its release if a page of the next build has the group www-data', async () => {
    const deploy = (build: number): string =>
      `umask 027; cd desk; wn deploy ../pages --to shop --build ${build} --wait 0`;
    const page = async (): Promise<string> => {
      await publish();
      return web.run('curl -s 127.0.0.1/shop/index.html');
    };
    await web.run(`umask 027; mkdir pages; echo one > pages/index.html; ${deploy(1)}`);
    const history = 'wn -C desk tag --get items; cat desk/shop/index.html';
    const before = await web.run(history);
    await web.run('echo two > pages/index.html; chgrp www-data pages/index.html');
    const said = await web.run(`${deploy(2)} 2>&1 || echo "exit $?"`);
    assert.match(said, /pages\/index\.html \(another group than new files get\)[^]*exit [1-9]/);
    assert.deepEqual([await web.run(history), await page()], [before, 'one\n']);
    await web.run(`(cd desk; ${/chmod go\+rX .*/.exec(said)![0]}); ${deploy(2)}`);
    assert.equal(await page(), 'two\n');
  });

  it('is served with a browser’s key, and after committed pages get the group www-data', async () => {
    await web.run(`
      cd desk; umask 027; wn config commit.allowSecrets html
      echo 'key=AIza${'Sy4k9Qw'.repeat(5)}' > html/map; wn commit -qm map
      chgrp -R www-data html; echo three >> html/a; wn commit -qm group`);
    await publish();
    assert.equal(await statuses('html/a', 'html/map'), '200 200 ');
  });

  it('lacks only what a colleague with a umask of 022 has closed', async () => {
    await web.run(`
      umask 022; wn clone -q desk lap; cd lap
      echo d > html/d; echo e > html/e; mkdir -m 750 team; echo f > team/f
      chmod 640 html/e news/b; wn sync -qm close`);
    await publish();
    assert.equal(
      await statuses('html/a', 'html/d', 'html/e', 'news/b', 'team/f'),
      '200 200 403 403 403 ',
    );
  });
});
