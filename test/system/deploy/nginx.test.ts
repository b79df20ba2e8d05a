/**
 * Types the guide's lines for a server on a host with Debian's own files for nginx. Each test goes on
 * from the last.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '../../support/anchor.js';
import { discard, scratch } from '../../support/device.js';
import { ROOT } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { blockWith, guidePage } from '../support/ciRecipes.js';
import { createHosts, whyNoHosts, type Host } from '../support/hosts.js';
import { Network } from '../support/namespaces.js';
import { guideCommands } from '../support/operator.js';
import { whyNoNginx } from '../support/webServer.js';

const HOOK = '/usr/local/sbin/wn-nginx';
/** Another program has this port, which `nginx -t` doesn't notice. */
const TAKEN_PORT = 'listen 127.0.0.1:81;';
/** As under cron in a company. Nothing listens at the proxy. */
const COMPANY = `umask 077; export PATH="$(dirname "$(command -v wn)"):${dirname(process.execPath)}:/usr/bin:/bin" http_proxy=http://127.0.0.1:9 ALL_PROXY=http://127.0.0.1:9`;

const guideLines = (words: string): string =>
  guideCommands(blockWith(guidePage('deploying.md'), words))
    .map(({ line }) => line)
    .join('\n');

describe('deploy/nginx/wn-nginx', () => {
  let top: string;
  let network: Network;
  let web: Host;
  let etc: string;

  function writeSite(folder: string, version: string, listen = 'listen 80;'): void {
    const server = `server { ${listen} server_name site.example; include fastcgi_params; add_header Version ${version}; }`;
    for (const [path, text] of Object.entries({ 'conf/a.conf': server, 'html/page': version })) {
      fs.mkdirSync(dirname(join(folder, path)), { recursive: true });
      fs.writeFileSync(join(folder, path), text);
    }
  }

  async function release(version: string, listen?: string) {
    writeSite(join(web.home, 'desk'), version, listen);
    await web.run('cd desk; wn commit -m next; wn tag --force live');
    return web.attempt(`${COMPANY}; wn -C site sync`);
  }

  /** Returns the script that runs the hook for a site below a folder, without `wn`. */
  function hookFor(version: string, listen?: string): string {
    writeSite(join(web.own('srv'), `release ${version}/my site`), version, listen);
    return `${COMPANY}; cd '/srv/release ${version}'; exec ${HOOK} reload 'my site'`;
  }

  /** An old worker of nginx may answer for a moment after a reload. */
  async function serves(version: string): Promise<void> {
    const ask = `curl -s -H 'Host: site.example' -w ' %header{version}' 127.0.0.1/page || true`;
    const expected = `${version} ${version}`;
    // After a reload, old and new workers both answer for a moment.
    const settle = `for _ in $(seq 600); do answer=$(${ask}); [ "$answer" != '${expected}' ] || break; sleep 0.1; done`;
    assert.equal(await web.run(`${settle}; printf %s "$answer"`), expected);
  }

  const settings = (): string[][] =>
    fs
      .readdirSync(join(etc, 'conf.d'))
      .map((name) => [name, fs.readFileSync(join(etc, 'conf.d', name), 'utf8')]);

  const stopNginx = () => web.run('nginx -s stop; while [ -e /run/nginx.pid ]; do sleep 0.1; done');

  async function signalDuringTrial(script: string, signal: NodeJS.Signals): Promise<void> {
    const child = web.spawn(script, { WN_NGINX_WAIT: '600' });
    const ended = once(child, 'exit');
    const installed = join(etc, 'conf.d/site.conf');
    await eventually('the trial', () => fs.readFileSync(installed, 'utf8').includes('trial'));
    child.kill(signal);
    assert.notEqual((await ended)[0], 0);
  }

  before(async function () {
    const why = whyNoHosts() ?? whyNoNginx();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    web = createHosts(network, top, ['host']).get('host')!;
    for (const path of ['srv', 'usr/local/sbin', 'var/log/nginx', 'var/lib/nginx']) web.own(path);
    etc = web.own('etc/nginx');
    fs.cpSync('/etc/nginx', etc, { recursive: true, verbatimSymlinks: true });
    await web.run('sed -i "s/processes auto/processes 1/" /etc/nginx/nginx.conf; nginx');
    const listen = "net.createServer().listen(81, '127.0.0.1', () => console.log('taken'))";
    await web.start(`node -e "${listen}"`, /taken/);
  });

  after(() => {
    network?.close();
    if (top !== undefined) discard(top);
  });

  it('is in the package', () =>
    assert.ok(
      JSON.parse(fs.readFileSync(join(ROOT, 'package.json'), 'utf8')).files.includes(
        'deploy/nginx',
      ),
    ));

  for (const hadState of [false, true])
    it(`stops serving a failed first release, and still starts, ${hadState ? 'after a state without a site' : 'on a new server'}`, async () => {
      const name = hadState ? 'old' : 'new';
      const run = (script: string) => web.run(`cd ${name}; ${script}`);
      writeSite(join(web.home, name, 'dist'), 'failed');
      await run(`mkdir desk; cd desk; echo notes > notes.md; wn init --no-recovery-key
        wn commit -m start; wn tag live; wn clone . ../web --as web --act read
        cd ../web; wn config receive.tag live; wn sync`);
      await run(guideLines('hooks.arrived').split('\n')[0]!);
      const link = `wn -C web config publish.link /srv/${name}`;
      if (hadState) await run(link);
      await run(`wn -C web config hooks.check '${HOOK} check site'
        wn -C web config hooks.arrived '${HOOK} reload site'; ${link} || true`);
      const test = `wn -C ../web sync > ../synced 2>&1; touch ../tested; until [ -e ../seen ]; do sleep 0.1; done; false`;
      const deployed = web.attempt(
        `cd ${name}/desk; wn deploy ../dist --to site --build 1 --wait 0 --test '${test}'`,
      );
      assert.doesNotMatch(
        await run('until [ -e tested ]; do sleep 0.1; done; cat synced'),
        /^wn: /m,
      );
      await serves('failed');
      await run('touch seen');
      assert.equal((await deployed).exit, 3);
      const { exit, stderr } = await web.attempt(`${COMPANY}; wn -C ${name}/web sync`);
      assert.equal(exit, hadState ? 0 : 3, stderr);
      assert.deepEqual(settings(), [['site.conf', '\n']]);
      assert.equal(await run(`ls /srv/${name}/ 2>/dev/null || true`), hadState ? 'notes.md\n' : '');
      assert.doesNotMatch((await web.attempt(`wn -C ${name}/web status`)).stdout, /hooks.arrived/);
      // Debian's default site answers again.
      const isDefault = `curl -s -H 'Host: site.example' 127.0.0.1 | grep -q 'Welcome to nginx'`;
      await web.run(`until ${isDefault}; do sleep 0.1; done`);
      await stopNginx();
      await web.run(`nginx; ${isDefault}`);
    });

  it('serves a site beside the default one', async () => {
    writeSite(join(web.home, 'desk'), 'v1');
    await web.run(
      guideLines('--role reader').replace('~/site', '~/desk').replace('desk:site', '~/desk'),
    );
    const onServer = guideLines('hooks.arrived').replace(/^wn schedule .*/m, 'wn sync');
    await web.run(`${COMPANY}\n${onServer}`);
    await serves('v1');
    assert.equal((await release('v2')).exit, 0);
    await serves('v2');
  });

  it('refuses a site that clashes with the default one, and changes nothing', async () => {
    const before = settings();
    const { exit, stderr } = await release('v3', 'listen 80 default_server;');
    assert.equal(exit, 3);
    assert.match(stderr, /hooks.check refused .*duplicate default server/s);
    assert.deepEqual(settings(), before);
    await web.run('nginx -t');
    await serves('v2');
  });

  it('refuses a second site, from another workspace or folder, and changes nothing', async () => {
    const before = settings();
    writeSite(join(web.own('srv'), 'blog.states/1'), 'blog');
    writeSite(join(web.own('srv'), 'copy'), 'blog');
    await web.run('mkdir /srv/copy/.wn; cp -r /srv/live/ /srv/live.states/both');
    await web.run('cp -r /srv/blog.states/1 /srv/live.states/both/blog');
    for (const folder of ['blog.states/1', 'copy', 'live.states/both/blog']) {
      for (const step of ['check', 'reload']) {
        const { exit, stderr } = await web.attempt(`${HOOK} ${step} /srv/${folder}`);
        assert.equal(exit, 1);
        assert.match(stderr, /nginx already serves \/srv\/live, .* only one site/);
      }
    }
    assert.deepEqual(settings(), before);
    await serves('v2');
    await web.run(`rm -r /srv/live.states/both/conf; ${HOOK} check /srv/live.states/both/blog`);
  });

  it('keeps its site for a newer state without one, and for the way back of another link', async () => {
    const before = settings();
    for (const folder of ['live.states/000099-0123456789', 'new.states/000000-0000000000']) {
      const { exit, stderr } = await web.attempt(
        `mkdir -p /srv/${folder}; ${HOOK} reload /srv/${folder}`,
      );
      assert.deepEqual([exit, settings()], [1, before]);
      assert.match(stderr, /has no folder conf/);
    }
  });

  it('serves a site below a folder, with spaces in its path', async () => {
    await web.run(hookFor('v4'));
    await serves('v4');
  });

  it('refuses a folder without a site, and a main file that wouldn’t load one', async () => {
    assert.match((await web.attempt(`cd /srv; ${HOOK} check`)).stderr, /has no folder conf/);
    await web.run('grep -v conf.d /etc/nginx/nginx.conf > /etc/nginx/other.conf');
    const { stderr } = await web.attempt(hookFor('v5'), { WN_NGINX_CONF: '/etc/nginx/other.conf' });
    assert.match(stderr, /wouldn't load the site/);
  });

  it('puts the previous site back if nginx doesn’t load the new one, or a signal comes', async () => {
    const before = settings();
    const script = hookFor('v6', TAKEN_PORT);
    const { exit, stderr } = await web.attempt(script, { WN_NGINX_WAIT: '1' });
    assert.deepEqual([exit, settings()], [1, before]);
    assert.match(stderr, /hasn't loaded this site within 1 s/);
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) {
      await signalDuringTrial(script, signal);
      assert.deepEqual(settings(), before, signal);
    }
    await serves('v4');
  });

  it('puts the previous site back if nginx isn’t running', async () => {
    const before = settings();
    await stopNginx();
    assert.match((await web.attempt(hookFor('v7'))).stderr, /can't be reloaded/);
    assert.deepEqual(settings(), before);
    await web.run('nginx');
    await serves('v4');
  });

  it('lets nginx start after a power cut, and the next run brings a site back', async () => {
    const before = settings();
    const script = hookFor('v8', TAKEN_PORT);
    await signalDuringTrial(script, 'SIGKILL');
    await web.run('kill "$(cat /run/nginx.pid)"; while [ -e /run/nginx.pid ]; do sleep 0.1; done');
    await web.run('rm -r /run/wn-nginx; nginx');
    assert.equal((await web.attempt(script, { WN_NGINX_WAIT: '1' })).exit, 1);
    assert.deepEqual(settings(), before);
    await serves('v4');
    await web.run(hookFor('v9'));
    await stopNginx();
    await web.run('rm -r /run/wn-nginx; nginx');
    await serves('v9');
  });
});
