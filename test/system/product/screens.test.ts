/** The screens that the simulated world can't show: those of SSH, the service, pairing and the board. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';
import { Terminal, type RunningLine } from '../../../scripts/sessions/terminal.js';
import { assertPlainScreen } from '../../scenarios/runner/plainScreen.js';
import { Placeholders } from '../../scenarios/runner/script.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { skip } from '../../support/skip.js';
import { Network, whyNoNamespaces } from '../support/namespaces.js';

const CTRL_C = '\u0003';

describe('screens of the built program at 80 columns', function () {
  this.timeout(PRODUCT_TEST_MS);
  let terminal: Terminal | undefined;
  let network: Network | undefined;
  // A terminal sends Ctrl-C's signal before it echoes ^C, so the echo has no fixed place.
  const start = (device: string, line: string): RunningLine =>
    terminal!.start(device, `stty cols 80 -echo noflsh; ${line}`);

  async function assertScreen({ ended }: RunningLine, ...expected: string[]): Promise<void> {
    const screen = new Placeholders('[ROOT]')
      .hide(stripVTControlCharacters(await ended))
      .replace(/(?<=127\.0\.0\.1:)\d+\S*/g, '[PORT]')
      .replace(/(?<=wn join )[a-z-]+/, '[WORDS]')
      // This depends on the machine's systemd.
      .replace(/^it syncs only while you are logged in.*\n.*enable-linger.*\n/m, '');
    assertPlainScreen('wn', screen);
    assert.deepEqual(screen.split('\n'), expected);
  }

  before(function () {
    const { stdout } = spawnSync('script', ['--version'], { encoding: 'utf8' });
    if (!String(stdout).includes('util-linux')) skip(this, 'util-linux has no script here');
    terminal = new Terminal();
    terminal.run('desk', 'mkdir ~/notes; cd ~/notes; echo a > a.md; echo b > b.md');
    terminal.run('desk', 'wn init --no-recovery-key; wn commit -m start');
    terminal.run('desk', 'wn config discovery.lan false; wn config discovery.internet false');
  });
  after(() => {
    network?.close();
    terminal?.close();
  });

  it('wn clone, to a server and from there', async () => {
    terminal!.run('server', 'true');
    await assertScreen(
      start('desk', 'wn clone . server:notes'),
      'Copied 2 files to server:notes, now the remote origin.',
      'On your next device, run:  wn clone server:notes',
    );
    await assertScreen(
      start('lap', 'wn clone server:notes --grant'),
      'Copied 2 files to ~/notes.',
      'To sync it later:  wn -C notes sync',
    );
  });

  it('wn up and wn down', async function () {
    const why = whyNoNamespaces();
    if (why !== null) skip(this, why);
    // Without a loopback --listen, wn up announces itself in the local network.
    network = new Network();
    const node = network.node('desk');
    network.bridge([node]);
    const launcher = node.launcher.join(' ');
    try {
      await assertScreen(
        start('desk', `${launcher} wn up`),
        'notes syncs in the background, also after a restart.',
        'To add a device:  wn pair',
      );
    } finally {
      await assertScreen(
        start('desk', `${launcher} wn down`),
        '~/notes no longer syncs in the background',
        'To start again:  wn up',
      );
    }
  });

  it('wn pair', async () => {
    const relay = start('relay', 'wn relay --listen 127.0.0.1:0');
    try {
      const [address] = await relay.printed(/wn\+relay:\/\/[\d.:]+(?=\s)/);
      const pair = start('desk', `wn pair --no-lan --relay ${address}`);
      const [join] = await pair.printed(/wn join .*(?=\r)/);
      await start('phone', `CI=true ${join} --no-lan`).ended;
      await assertScreen(
        pair,
        'On the other device, within 10 minutes:',
        '  wn join [WORDS] --relay wn+relay://127.0.0.1:[PORT]',
        'only committed files are sent; to commit and sync each save, run wn up here',
        'sending the workspace to phone',
        'phone joined. It may write.',
        'If you don’t know that device:',
        '  wn device revoke did:key:[KEY1]',
      );
    } finally {
      relay.type(CTRL_C);
      await relay.ended.catch(() => undefined);
    }
  });

  it('a long transfer', async () => {
    terminal!.run('desk', 'head -c 20000000 /dev/urandom > film.mp4; wn commit -m film');
    const push = start('desk', 'wn push origin');
    await push.printed(/sending: [\d.]+ [KM]B/);
    await push.ended;
    const pull = start('lap', 'wn -C ~/notes pull');
    await pull.printed(/receiving files: [\d.]+ [KM]B/);
    await pull.ended;
  });

  it('wn board', async () => {
    const board = start('desk', 'trap true INT; wn board');
    await board.printed(/http:\S+\s/);
    board.type(CTRL_C);
    await assertScreen(
      board,
      'The board runs until you press Ctrl-C. Open it in a browser:',
      'http://127.0.0.1:[PORT]',
      'wn: interrupted',
    );
  });
});
