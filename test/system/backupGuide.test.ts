/**
 * Causes each accident of `docs/guide/backup.md`, and types the page's repair. Each test goes on
 * from the state that the previous one left.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { discard, scratch } from '../support/device.js';
import { ROOT } from '../support/program.js';
import { skip } from '../support/skip.js';
import { createHosts, whyNoHosts } from './support/hosts.js';
import { Network } from './support/namespaces.js';
import { guideCommands, Operator, type Command } from './support/operator.js';

const GUIDE = fs.readFileSync(join(ROOT, 'docs/guide/backup.md'), 'utf8');
const ANCHORS = ['a1', 'a2', 'a3'];
const START = /^a1\$ (wn anchor .*)$/m.exec(GUIDE)![1]!;

describe('the guide to backup and restore', function () {
  this.timeout(300_000);
  let top: string;
  let network: Network;
  let operator: Operator;
  let drawn = 0;
  const untyped = new Set(guideCommands(GUIDE).map(({ line }) => line));

  const type = (host: string, line: string): Promise<string> =>
    operator.type(host, line.replaceAll('/media/', `${top}/`).replace('TICKET', `${top}/ticket`));

  /** The commands of the first block after these words. */
  function blockAfter(words: string): Command[] {
    assert.ok(GUIDE.includes(words), `the page doesn’t say: ${words}`);
    const commands = guideCommands(GUIDE.slice(GUIDE.indexOf(words)).split('```')[1]!);
    for (const { line } of commands) untyped.delete(line);
    return commands;
  }

  async function follow(words: string): Promise<void> {
    for (const { host, line } of blockAfter(words)) await type(host, line);
  }

  const start = (name: string): Promise<string> => type(name, START.replace('a1', name));

  async function moveToNewDisk(name: string): Promise<void> {
    await operator.kill(name);
    await type(name, 'mv anchor old && cp -a old anchor && rm -r old');
    await start(name);
  }

  async function assertDrawsNext(host = 'desk'): Promise<void> {
    const said = await type(host, 'wn set counters.md build++ --strong --timeout 60s');
    assert.match(said, new RegExp(`^build: ${++drawn}$`, 'm'));
  }

  async function assertAllVote(): Promise<void> {
    const status = await type('desk', 'wn anchors status --timeout 60s');
    assert.equal(status.match(/^(leader|follower) \S+ voter /gm)?.length, 3, status);
  }

  before(async function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    operator = new Operator(createHosts(network, top, ['desk', 'new', ...ANCHORS]));
    await type('desk', 'mkdir notes /media/usb /media/safe /media/store');
    await type('desk', 'cd ~/notes');
    await type('desk', String.raw`printf -- '---\nbuild: 0\n---\n' > counters.md`);
    await type('desk', 'wn init --recovery-key /media/safe/notes.recovery && wn commit -m import');
    await type('desk', 'wn remote add store file:/media/store && wn sync');
    await Promise.all(ANCHORS.map(start));
    for (const name of ANCHORS) await type('desk', `wn anchors add wn://KEY@${name}.example:5000`);
    await assertDrawsNext();
    await follow('## Make a backup');
  });

  it('checks a backup', async () => {
    const said = [];
    for (const { host, line } of blockAfter('## Check a backup')) said.push(await type(host, line));
    assert.match(said[0]!, /can only read/);
    assert.match(said[1]!, /^whole: /m);
    assert.equal(said[2]!.trim(), '');
  });

  after(() => {
    network?.close();
    if (top) discard(top);
  });

  it('brings a device back from an image', async () => {
    await type('desk', 'cp -a ~/notes ~/image && echo later > later.md && wn sync -m later');
    await type('desk', 'rm -r ~/notes && mv ~/image ~/notes');
    await follow('you have restored its disk');
    assert.equal(await type('desk', 'cat later.md'), 'later\n');
  });

  it('brings a lost folder back', async () => {
    await type('desk', 'cd ~');
    await type('desk', 'rm -r notes');
    await follow('If the folder is lost');
    await type('desk', 'cd ~/notes');
    assert.equal(await type('desk', 'wn sync --quiet && cat later.md'), 'later\n');
  });

  it('lets one anchor vote again after damage, and after a move to another disk', async () => {
    await operator.kill('a1');
    await type('a1', 'truncate --size 100 anchor/*/.wn/strong/log');
    await follow('If its files are damaged');
    await assertDrawsNext();
    await assertAllVote();
    await moveToNewDisk('a1');
    await follow('If you have restored or moved it');
    await assertAllVote();
  });

  it('lets all anchors vote again after a restore', async () => {
    await Promise.all(ANCHORS.map(moveToNewDisk));
    const [recover, add] = blockAfter('## All anchors');
    await type(recover!.host, recover!.line);
    for (const name of ANCHORS) await type(add!.host, add!.line.replace('a1', name));
    await assertDrawsNext();
    await assertAllVote();
  });

  it('fills a storage that has lost files', async () => {
    const findSegments = `find /media/store -type f -name '*[0-9]-[0-9]*'`;
    await type('desk', `wn sync && ${findSegments} -delete`);
    await follow('## A storage');
    assert.notEqual(await type('desk', findSegments), '');
  });

  it('lets a device with a new key take its copy over', async () => {
    await type('desk', 'wn invite --act write --out /media/ticket && wn sync');
    await type('desk', 'echo unsent > unsent.md && rm -r ~/.config/wn');
    await follow("If the device's key is lost");
    assert.match(await type('desk', 'wn sync -m unsent && wn show --raw unsent.md'), /^unsent$/m);
  });

  it('goes on from the backup after the loss of every machine', async () => {
    await Promise.all(ANCHORS.map((name) => operator.kill(name)));
    await type('desk', 'rm -r /media/store');
    await follow('## When every device is lost');
    drawn = 1;
    await assertDrawsNext('new');
    assert.deepEqual([...untyped], []);
  });
});
