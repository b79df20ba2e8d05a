/** `wn pair` and `wn join WORDS` between machines on one switch, by each way. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { discard, scratch, Device } from '../../support/device.js';
import { startWn } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { Network, whyNoNamespaces, type Node } from '../support/namespaces.js';
import { daemon, type Daemon } from './relayed.js';

describe('pairing by four words', function () {
  let folder: string;
  let network: Network;
  let nodes: { readonly desk: Node; readonly lap: Node; readonly hub: Node };
  let desk: Device;
  let relay: Daemon;
  let atRelay: readonly string[];

  before(async function () {
    const why = whyNoNamespaces();
    if (why !== null) skip(this, why);
    folder = scratch();
    network = new Network();
    nodes = { desk: network.node('d'), lap: network.node('l'), hub: network.node('h') };
    network.bridge([nodes.desk, nodes.lap, nodes.hub]);
    desk = new Device(join(folder, 'notes'), 'desk').startedBy(nodes.desk.launcher);
    desk.write('a.md', 'one\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit']);
    const listen = ['relay', '--listen', `${nodes.hub.address}:7000`, '--dht'];
    relay = await daemon(listen, join(folder, 'home-hub'), { launcher: nodes.hub.launcher });
    atRelay = ['--no-lan', '--relay', relay.address];
  });
  after(() => {
    (network as Network | undefined)?.close();
    if ((folder as string | undefined) !== undefined) discard(folder);
  });

  function newDevice(name: string, env = {}): Device {
    mkdirSync(join(folder, name));
    return new Device(join(folder, name), name, folder, env, nodes.lap.launcher);
  }

  /** Starts `wn pair`. `ended` gives its exit code and its last line. */
  async function pair(flags: readonly string[], env = {}, inviter = desk) {
    const options = { env: { WN_HOME: inviter.home, ...env }, launcher: inviter.launcher };
    const child = startWn(['-C', inviter.root, '--json', 'pair', ...flags], options);
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const exited = once(child, 'exit');
    const { words, ways } = JSON.parse((await lines.next()).value);
    const ended = async () => ({
      ...JSON.parse((await lines.next()).value),
      exit: (await exited)[0],
    });
    return { words: words as string, ways, ended };
  }

  const wrong = (words: string) => words.replace(/\w+$/, 'pear');
  const remotesOf = ({ root }: Device): string[] =>
    JSON.parse(readFileSync(join(root, 'notes/.wn/config'), 'utf8')).remotes.map(
      ({ url }: { url: string }) => url,
    );

  it('in the local network, gives the joiner’s own key a lasting right', async () => {
    const lap = newDevice('lap');
    const { words, ways, ended } = await pair([]);
    assert.deepEqual(ways, ['lan']);
    await lap.json(['join', ...words.toUpperCase().split('-')]);
    assert.equal(readFileSync(join(lap.root, 'notes/a.md'), 'utf8'), 'one\n');
    const { exit, result } = await ended();
    const { device } = (await lap.json(['id'])).result as { device: string };
    assert.deepEqual([exit, result.device, result.expires], [0, device, null]);
    assert.ok(['write', 'strong', 'delegate'].every((right) => result.act.includes(right)));

    const server = await daemon(['-C', desk.root, 'serve', '--lan'], desk.home, desk);
    const copy = lap.in(join(lap.root, 'notes'));
    copy.write('b.md', 'two\n');
    await copy.json(['sync', '-m', 'b']);
    await server.stop('SIGTERM');
    assert.equal(readFileSync(join(desk.root, 'b.md'), 'utf8'), 'two\n');

    const third = await pair([], {}, copy);
    await newDevice('third').json(['join', third.words]);
    assert.equal((await third.ended()).exit, 0);
  });

  it('takes the old folder in after a new installation', async () => {
    const pad = newDevice('reinstalled');
    const first = await pair([]);
    await pad.json(['join', first.words, '.']);
    await first.ended();
    pad.write('unsent.md', 'unsent\n');
    await pad.json(['commit']);
    rmSync(pad.home, { recursive: true });
    const second = await pair([]);
    await pad.json(['join', second.words, '.']);
    assert.equal((await second.ended()).exit, 0);
    await desk.json(['show', 'unsent.md']);
    await pad.json(['set', 'unsent.md', 'k=1']);
    await desk.json(['rm', 'unsent.md']);
  });

  it('at a relay, outlasts a typing error, wrong words and a taken folder, and works once', async () => {
    const [nas, late] = [newDevice('nas'), newDevice('late')];
    const { words, ended } = await pair([...atRelay, '--act', 'read', '--expires', '1h']);
    const typo = words.replace(/\w+$/, 'zebrra');
    assert.match(await nas.refuses(['join', typo, ...atRelay], 1, 'invalid'), /mean zebra\?/);
    assert.match(await nas.refuses(['join', wrong(words), ...atRelay], 12, 'denied'), /2 tries/);
    nas.write('notes/mine.md', 'mine\n');
    await nas.refuses(['join', words, ...atRelay], 1, 'exists');
    await nas.json(['join', words, 'notes', ...atRelay]);
    const { result } = await ended();
    assert.deepEqual(result.act, ['read']);
    assert.notEqual(result.expires, null);
    assert.ok(remotesOf(nas)[0]?.startsWith(`${relay.address}/`));
    await late.refuses(['join', words, ...atRelay], 15, 'unreachable');
    assert.ok(!existsSync(join(late.root, 'notes')));

    // The inviter has kept the relay, and a second pairing adds a right to the same copy.
    const again = await pair(['--no-lan']);
    await nas.json(['join', again.words, ...atRelay]);
    await again.ended();
    const named = await pair(['--no-lan']);
    await nas.json(['join', named.words, 'notes', ...atRelay]);
    await named.ended();
    await nas.in(join(nas.root, 'notes')).json(['commit']);
  });

  it('ends after three wrong tries', async () => {
    const { words, ended } = await pair(atRelay);
    const strangers = ['x', 'y', 'z'].map((name) => newDevice(name));
    await Promise.all(strangers.map((one) => one.json(['join', wrong(words), ...atRelay], 12)));
    const { exit, error } = await ended();
    assert.deepEqual([exit, error.code], [12, 'denied']);
  });

  it('through a DHT, keeps the inviter’s address there', async () => {
    const env = { WN_DHT: `${nodes.hub.address}:7000` };
    // That address is a relay, too. Without TCP, the joiner has only the DHT.
    execFileSync('ip', [
      '-n',
      nodes.lap.name,
      ...'rule add pref 50 ipproto tcp prohibit'.split(' '),
    ]);
    const far = newDevice('far', env);
    const { words, ended } = await pair(['--no-lan'], env);
    const { result } = await far.json(['join', words, '--no-lan']);
    assert.deepEqual([(result as { way: string }).way, (await ended()).exit], ['dht', 0]);
    assert.match(remotesOf(far).join(), /^wn:\/\/z\w+\/\w+$/);
  });
});
