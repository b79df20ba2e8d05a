/**
 * Causes each accident of `docs/guide/backup.md` and of the table of events in `services.md`, and types
 * the page's repair. A CI job draws a number before and after. Each test goes on from the state that
 * the previous one left.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../support/anchor.js';
import { discard, scratch } from '../support/device.js';
import { ROOT } from '../support/program.js';
import { ALL_ROUNDS } from '../support/seed.js';
import { skip } from '../support/skip.js';
import { snapshot } from '../world/group/counting.js';
import { createHosts, whyNoHosts, type Host } from './support/hosts.js';
import { Network } from './support/namespaces.js';
import { guideCommands, Operator, type Command } from './support/operator.js';

const page = (name: string): string => fs.readFileSync(join(ROOT, 'docs/guide', name), 'utf8');
const BACKUP = page('backup.md');
const ANCHORS = ['a1', 'a2', 'a3'];
const START = /^a1\$ +(wn anchor --root .*)$/m.exec(BACKUP)![1]!;
const DRAW = 'wn set counters.md build++ --strong --get values.build';

/** The text below each heading of `backup.md`, by the heading's link. */
const SECTIONS = new Map(
  BACKUP.split(/^#+ /m).map((text) => {
    const heading = text.slice(0, text.indexOf('\n')).toLowerCase();
    return [heading.replaceAll(' ', '-').replace(/[^\w-]/g, ''), text];
  }),
);

/** What the table of events says to do, by event. */
const EVENTS = new Map(
  [.../^\| event .*?\n\n/ms.exec(page('services.md'))![0].matchAll(/^\| (.*?) +\| (.*?) +\|$/gm)]
    .slice(2)
    .map(([, event, repair]) => [event!, repair!]),
);

const inlineCommands = (text: string): string[] =>
  [...text.matchAll(/`(wn [^`]+)`/g)].map(([, line]) => line!);

describe('the runbooks', function () {
  this.timeout(600_000);
  let top: string;
  let network: Network;
  let hosts: ReadonlyMap<string, Host>;
  let operator: Operator;
  /** The highest number that anybody has drawn. */
  let drawn = 0;
  /** Lines as the pages have them. */
  const typed = new Set<string>();
  const untriedEvents = new Set(EVENTS.keys());

  /** `values` fill the placeholders of the line. */
  function type(host: string, line: string, values: Record<string, string> = {}): Promise<string> {
    typed.add(line);
    const all: Record<string, string> = { TICKET: '/media/ticket', ...values };
    const filled = line.replace(/\b[A-Z]+\b/g, (word) => all[word] ?? word);
    return operator.type(host, filled.replace(/\/(media|mnt)\//g, `${top}/`));
  }

  function section(link: string): string {
    return SECTIONS.get(link) ?? assert.fail(`backup.md has no section ${link}`);
  }

  /** Types a section's commands. A line about `a1` is typed for each of `anchors`. */
  async function follow(link: string, anchors = ['a1']): Promise<readonly string[]> {
    const forEach = ({ host, line }: Command): Command[] =>
      host === 'a1' || line.includes('a1')
        ? anchors.map((name) => ({
            host: host.replace('a1', name),
            line: line.replace('a1', name),
          }))
        : [{ host, line }];
    const commands = guideCommands(section(link));
    for (const { line } of commands) typed.add(line);
    const said = [];
    for (const { host, line } of commands.flatMap(forEach))
      said.push(await (line.endsWith('--check') ? untilItPasses(host, line) : type(host, line)));
    return said;
  }

  /** Types the event's commands on the desk, then those of the last section that it links to. */
  async function repair(event: string, values: Record<string, string> = {}, anchors = ['a1']) {
    const text = EVENTS.get(event) ?? assert.fail(`services.md has no event "${event}"`);
    untriedEvents.delete(event);
    for (const line of inlineCommands(text))
      await type(line.startsWith('wn remote') ? 'lap' : 'desk', line, values);
    const link = [...text.matchAll(/\(backup\.md#(.*?)\)/g)].at(-1)?.[1];
    if (link !== undefined) await follow(link, anchors);
  }

  async function untilItPasses(host: string, line: string): Promise<string> {
    const passes = (): Promise<boolean> => type(host, line).then(Boolean, () => false);
    // The last try fails with the command's own message.
    await eventually(line, passes, 60_000).catch(() => type(host, line));
    return '';
  }

  const start = (name: string): Promise<string> => type(name, START.replace('a1', name));
  const addressOf = (name: string, port = 5000): string =>
    `wn://${operator.keyOf(name)}@${name}.example:${port}`;
  const add = (name: string): Promise<string> => type('desk', `wn anchors add ${addressOf(name)}`);
  const folderOf = (name: string): string => join(hosts.get(name)!.home, 'anchor');
  const each = (names: readonly string[], work: (name: string) => Promise<unknown>) =>
    Promise.all(names.map((name) => work(name)));

  async function startEmpty(name: string): Promise<void> {
    await operator.killAndWipe(name);
    await start(name);
  }

  const inviteJobs = (host = 'desk'): Promise<string> =>
    type(host, 'rm -f /media/ci.ticket && wn invite --act write,strong --out /media/ci.ticket');
  const runJob = (timeout = '60s') =>
    hosts.get('ci')!.attempt(`${DRAW} --ticket ${top}/ci.ticket --timeout ${timeout}`);

  /** Only a recovery may leave a gap. */
  async function assertJobDraws(what: 'the next' | 'a higher one' = 'the next'): Promise<void> {
    const { exit, stdout, stderr } = await runJob();
    assert.equal(exit, 0, stderr);
    const number = Number(stdout);
    const isRight = what === 'the next' ? number === drawn + 1 : number > drawn;
    assert.ok(isRight, `the job got ${number} after ${drawn}`);
    drawn = number;
  }

  async function assertRepaired(what?: 'a higher one'): Promise<void> {
    await assertJobDraws(what);
    await eventually('three voters', async () => {
      const status = await type('desk', 'wn anchors status --timeout 60s');
      return status.match(/^(leader|follower) \S+ voter /gm)?.length === 3;
    });
  }

  before(async function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    hosts = createHosts(network, top, ['desk', 'lap', 'new', 'ci', ...ANCHORS]);
    operator = new Operator(hosts);
    await type('desk', 'mkdir notes /media/usb /media/safe /media/store /mnt/backup');
    await type('desk', 'cd ~/notes');
    await type('desk', String.raw`printf -- '---\nbuild: 0\n---\n' > counters.md`);
    await type('desk', 'wn init --recovery-key /media/safe/notes.recovery && wn commit -m import');
    await each(ANCHORS, start);
    await add('a1');
    await inviteJobs();
    await type('lap', 'wn join /media/ci.ticket notes');
    await type('lap', 'cd ~/notes');
    await assertJobDraws();
    await type('desk', 'wn sync');
  });

  after(() => {
    network?.close();
    if (top) discard(top);
  });

  it('go on after the only anchor was stolen', async () => {
    const KEY = `did:key:${operator.keyOf('a1')}`;
    await assertJobDraws();
    await startEmpty('a1');
    await repair('the only one is stolen', { KEY }, ANCHORS);
    await assertRepaired('a higher one');
    await inviteJobs();
  });

  it('make a backup, and check it', async () => {
    await type('desk', 'wn remote add store file:/media/store && wn sync');
    await follow('make-a-backup');
    const [, nightly] = /^0 3 \* \* \* +(.*)$/m.exec(BACKUP)!;
    assert.match(await type('desk', `${nightly!.replace('\\%', '%')}; ls /mnt/backup`), /^notes-2/);
    const said = await follow('check-a-backup');
    assert.match(said[0]!, /can only read/);
    assert.match(said[1]!, /^whole: /m);
    assert.equal(said[2]!.trim(), '');
  });

  it('bring a device back from an image', async () => {
    await type('desk', 'cp -a ~/notes ~/image && echo later > later.md && wn sync -m later');
    await type('desk', 'rm -r ~/notes && mv ~/image ~/notes');
    await follow('its-disk-was-restored-or-cloned');
    assert.equal(await type('desk', 'cat later.md'), 'later\n');
  });

  it('bring a lost folder back', async () => {
    await type('desk', 'cd ~');
    await type('desk', 'rm -r notes');
    await follow('its-folder-is-lost');
    await type('desk', 'cd ~/notes');
    assert.equal(await type('desk', 'wn sync --quiet && cat later.md'), 'later\n');
  });

  it('fill a storage that has lost files', async () => {
    const findSegments = `find /media/store -type f -name '*[0-9]-[0-9]*'`;
    await type('desk', `${findSegments} -delete`);
    await follow('a-storage');
    assert.notEqual(await type('desk', findSegments), '');
    await assertJobDraws();
  });

  it('wait while two anchors are updated at once, and heal one that is damaged', async () => {
    await each(['a1', 'a2'], (name) => operator.kill(name, 'SIGTERM'));
    await repair('an update');
    assert.equal(
      (
        await hosts
          .get('ci')!
          .attempt(`wn show counters.md --strong --ticket ${top}/ci.ticket --timeout 2s`)
      ).exit,
      13,
    );
    await type('desk', 'echo meanwhile > later.md && wn commit -m meanwhile');
    await repair('two of three are away');
    await type('a1', 'truncate --size 100 anchor/*/.wn/strong/log');
    await each(['a1', 'a2'], start);
    await assertRepaired();
  });

  it('start an anchor from a snapshot, while the third is behind', async () => {
    await operator.kill('a3');
    const rollBack = snapshot(folderOf('a1'));
    await assertJobDraws();
    await each(['a1', 'a2'], (name) => operator.kill(name));
    rollBack();
    await start('a3');
    const repaired = repair('one is restored');
    const startLast = async (): Promise<void> => {
      await untilItPasses('a1', 'echo > /dev/tcp/127.0.0.1/5001 && echo listens');
      assert.equal((await runJob('8s')).exit, 13);
      await start('a2');
    };
    await Promise.all([repaired, startLast()]);
    await assertJobDraws();
  });

  it('let an anchor vote again that has only its key left', async () => {
    await operator.kill('a1');
    await type(
      'a1',
      'mv anchor old && mkdir -m 700 anchor && cp -a old/device anchor && rm -r old',
    );
    await start('a1');
    await repair('one logs `cannot_vote`');
    await assertRepaired();
  });

  it('replace an anchor that is lost, and one that is stolen', async () => {
    const OLD = addressOf('a2');
    await startEmpty('a2');
    await repair('one is lost', { OLD, ADDRESS: addressOf('a2') });
    await assertJobDraws();
    await repair('one is stolen', { KEY: `did:key:${operator.keyOf('a3')}` });
    await startEmpty('a3');
    await add('a3');
    await assertRepaired();
  });

  it('end a fork after a rollback that nobody has reported', async () => {
    // A later test types the same repair, and `rolledBackVoters.test.ts` has the fork.
    assert.ok(EVENTS.get('one logs `forked`')!.endsWith(EVENTS.get('two of three are lost')!));
    if (!ALL_ROUNDS) return void untriedEvents.delete('one logs `forked`');
    const rollBacks = ['a1', 'a2'].map((name) => snapshot(folderOf(name)));
    await assertJobDraws();
    drawn = Number(await type('lap', `wn sync --quiet && ${DRAW}`));
    await each(ANCHORS, (name) => operator.kill(name));
    for (const rollBack of rollBacks) rollBack();
    await each(['a1', 'a2'], start);
    assert.ok(Number((await runJob()).stdout) <= drawn);
    assert.equal((await hosts.get('lap')!.attempt('wn -C notes sync')).exit, 16);
    await start('a3');
    await repair('one logs `forked`', {}, ANCHORS);
    await assertRepaired('a higher one');
  });

  it('give an anchor a new address', async () => {
    await operator.kill('a3', 'SIGTERM');
    await type('a3', START.replace('a1', 'a3').replaceAll('5000', '6000'));
    const NAME = /^(\S+)\s.*@a3\./m.exec(await type('lap', 'wn remote list'))![1]!;
    await repair('one has a new address', { NAME, ADDRESS: addressOf('a3', 6000) });
    await assertRepaired();
  });

  it('go on with empty anchors, after numbers that only the laptop or nobody has seen', async () => {
    drawn = Number(await type('lap', DRAW));
    await assertJobDraws();
    await each(ANCHORS, startEmpty);
    await repair('two of three are lost', {}, ANCHORS);
    await assertRepaired('a higher one');
    assert.notEqual(await type('lap', inlineCommands(section('all-anchors'))[0]!), '');
  });

  it('let a device with a new key take its copy over, and a copy join afresh', async () => {
    await type('lap', 'echo unsent > unsent.md && rm -r ~/.config/wn');
    await type('desk', 'wn invite --act write --out TICKET && wn sync');
    const [{ line }] = guideCommands(section('the-devices-key-is-lost')) as [Command];
    await type('lap', line);
    assert.match(await type('lap', 'wn sync -m unsent && wn show --raw unsent.md'), /^unsent$/m);

    const [, , down, afresh, revoke] = inlineCommands(
      section('commits-wait-for-a-device-that-is-gone'),
    );
    await type('new', 'wn join TICKET gone && wn -C gone sync && rm -r gone ~/.config/wn');
    await type('desk', 'rm TICKET; wn invite --out TICKET && wn sync');
    for (const step of [down!, afresh!]) await type('lap', step, { FOLDER: '~/notes' });
    await type('desk', revoke!, { NAME: 'new' });
    assert.equal(await type('lap', 'cat unsent.md && ls -d .wn-former'), 'unsent\n.wn-former\n');
    await assertJobDraws();
  });

  it('fetch a copy with only the recovery key and an anchor’s address', async () => {
    const [recover] = inlineCommands(section('when-every-device-is-lost'));
    const values = { FILE: '/media/safe/notes.recovery', ADDRESS: addressOf('a1') };
    await type('new', `${recover} fetched`, values);
    assert.equal(
      await type('new', 'cat fetched/unsent.md && rm -r fetched ~/.config/wn'),
      'unsent\n',
    );
  });

  it('go on from the backup after the loss of every machine', async () => {
    await each(ANCHORS, (name) => operator.killAndWipe(name));
    await type('desk', 'rm -r /media/store');
    await follow('when-every-device-is-lost');
    const revoke = inlineCommands(section('when-every-device-is-lost')).at(-1)!;
    await type('new', revoke, { NAME: 'desk' });
    await start('a1');
    await type('new', `wn anchors add ${addressOf('a1')}`);
    await inviteJobs('new');
    await assertJobDraws('a higher one');
  });

  it('have no command and no event that wasn’t tried', () => {
    const blocks = guideCommands(BACKUP).map(({ line }) => line);
    const isUntyped = (line: string): boolean => ![...typed].some((one) => one.includes(line));
    // The page only refers to the output of two of these. The tests of members.md try the third.
    assert.deepEqual(
      [...new Set([...blocks, ...inlineCommands(BACKUP)].filter(isUntyped))],
      ['wn fsck', 'wn member invite', 'wn status'],
    );
    assert.deepEqual([...untriedEvents], []);
  });
});
