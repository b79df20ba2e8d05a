/**
 * Causes each accident of `docs/guide/backup.md` and `docs/reference/recovery.md`, and types the
 * page's repair. A CI job draws a number before and after. Each test goes on from the state that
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
import { guideCommands, Operator } from './support/operator.js';

const page = (name: string): string => fs.readFileSync(join(ROOT, 'docs', name), 'utf8');
const BACKUP = page('guide/backup.md');
const RECOVERY = page('reference/recovery.md');
const ANCHORS = ['a1', 'a2', 'a3'];
const START = /^a1\$ +(wn anchor --root .*)$/m.exec(BACKUP)![1]!;
const DRAW = 'wn set counters.md build++ --strong --get values.build';

/** The text below each heading of the two pages, by the heading's link. */
const SECTIONS = new Map(
  (BACKUP + RECOVERY).split(/^#+ /m).map((text) => {
    const heading = text.slice(0, text.indexOf('\n')).toLowerCase();
    return [heading.replaceAll(' ', '-').replace(/[^\w-]/g, ''), text];
  }),
);

const inlineCommands = (text: string): string[] =>
  [...text.matchAll(/`(wn [^`]+)`/g)].map(([, line]) => line!);

/** The commands that a text tells its reader to run. */
const stepsIn = (text: string): string[] =>
  [...text.matchAll(/\b[Rr]un `(wn [^`]+)`/g)].map(([, line]) => line!);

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
  const untriedSections = new Set(
    [...SECTIONS].flatMap(([link, text]) => (stepsIn(text).length > 0 ? [link] : [])),
  );

  /** `values` fill the placeholders of the line. */
  function type(host: string, line: string, values: Record<string, string> = {}): Promise<string> {
    typed.add(line);
    const all: Record<string, string> = { INVITATION: '/media/ticket', ...values };
    const filled = line.replace(/\b[A-Z]+\b/g, (word) => all[word] ?? word);
    return operator.type(host, filled.replace(/\/(media|mnt)\//g, `${top}/`));
  }

  function section(link: string): string {
    return SECTIONS.get(link) ?? assert.fail(`the pages have no section ${link}`);
  }

  /** Types a section's blocks. `assertJobDraws` stands for the line of a CI job. */
  async function follow(link: string, except?: RegExp): Promise<readonly string[]> {
    untriedSections.delete(link);
    const said = [];
    for (const { host, line } of guideCommands(section(link))) {
      if (host === 'ci') typed.add(line);
      else if (!except?.test(line)) said.push(await type(host, line));
    }
    return said;
  }

  function steps(link: string): string[] {
    untriedSections.delete(link);
    return stepsIn(section(link));
  }

  /** Types a section's steps on the desk, or on the laptop if they change a remote. */
  async function repair(link: string, values: Record<string, string> = {}): Promise<void> {
    for (const line of steps(link))
      await type(line.startsWith('wn remote') ? 'lap' : 'desk', line, values);
  }

  async function recoverGroup(): Promise<void> {
    const [recover, addAgain, sync] = steps('most-anchors');
    await type('desk', recover!);
    for (const name of ANCHORS) await type('desk', addAgain!, { ADDRESS: addressOf(name) });
    await type('lap', sync!);
  }

  async function startRestored(name: string): Promise<void> {
    const [restored, check] = steps('from-a-snapshot-or-a-backup');
    await type(name, restored!, { DIR: '~/anchor' });
    await start(name);
    await untilItPasses('desk', check!);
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
    await type('desk', 'wn init --recovery-key ~/notes.recovery && wn commit -m import');
    await follow('keep-the-recovery-key-safe');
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
    const KEY = operator.deviceOf('a1');
    await assertJobDraws();
    await startEmpty('a1');
    await repair('the-only-anchor-was-stolen', { KEY });
    await recoverGroup();
    await assertRepaired('a higher one');
    const raise = inlineCommands(section('most-anchors')).find((line) => line.includes('+='))!;
    await type('desk', raise, { FILE: 'counters.md', FIELD: 'build' });
    await assertJobDraws('a higher one');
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
    await type('desk', 'cd ~/notes');
    await type('desk', 'cp -a ~/notes ~/image && echo later > later.md && wn sync -m later');
    await type('desk', 'rm -r ~/notes && mv ~/image ~/notes');
    await repair('its-disk-was-restored-or-cloned');
    assert.equal(await type('desk', 'cat later.md'), 'later\n');
  });

  it('bring a lost folder back', async () => {
    await type('desk', 'cd ~');
    await type('desk', 'rm -r notes');
    await follow('a-folder-is-lost');
    assert.equal(await type('desk', 'cat later.md'), 'later\n');
  });

  it('fill a storage that has lost files', async () => {
    const findSegments = `find /media/store -type f -name '*[0-9]-[0-9]*'`;
    await type('desk', `${findSegments} -delete`);
    await repair('a-storage');
    assert.notEqual(await type('desk', findSegments), '');
    await assertJobDraws();
  });

  it('wait while two anchors are updated at once, and heal one that is damaged', async () => {
    await each(['a1', 'a2'], (name) => operator.kill(name, 'SIGTERM'));
    assert.equal(
      (
        await hosts
          .get('ci')!
          .attempt(`wn show counters.md --strong --ticket ${top}/ci.ticket --timeout 2s`)
      ).exit,
      13,
    );
    await type('desk', 'echo meanwhile > later.md && wn commit -m meanwhile');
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
    const repaired = startRestored('a1');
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
    await repair('it-logs-cannot_vote', { ADDRESS: addressOf('a1') });
    await assertRepaired();
  });

  it('replace an anchor that is lost, and one that is stolen', async () => {
    const old = addressOf('a2');
    await startEmpty('a2');
    await add('a2');
    await type('desk', `wn anchors remove ${old}`);
    await assertJobDraws();
    await repair('it-was-stolen', { KEY: operator.deviceOf('a3') });
    await startEmpty('a3');
    await add('a3');
    await assertRepaired();
  });

  it('end a fork after a rollback that nobody has reported', async () => {
    // A later test types the same repair, and `rolledBackVoters.test.ts` has the fork.
    assert.match(section('after-a-rollback'), /\(#most-anchors\)/);
    if (!ALL_ROUNDS) return;
    const rollBacks = ['a1', 'a2'].map((name) => snapshot(folderOf(name)));
    await assertJobDraws();
    drawn = Number(await type('lap', `wn sync --quiet && ${DRAW}`));
    await each(ANCHORS, (name) => operator.kill(name));
    for (const rollBack of rollBacks) rollBack();
    await each(['a1', 'a2'], start);
    assert.ok(Number((await runJob()).stdout) <= drawn);
    assert.equal((await hosts.get('lap')!.attempt('wn -C notes sync')).exit, 16);
    await start('a3');
    await recoverGroup();
    await assertRepaired('a higher one');
  });

  it('give an anchor a new address', async () => {
    await operator.kill('a3', 'SIGTERM');
    await type('a3', START.replace('a1', 'a3').replaceAll('5000', '6000'));
    const NAME = /^(\S+)\s.*@a3\./m.exec(await type('lap', 'wn remote list'))![1]!;
    await repair('it-has-a-new-address', { NAME, ADDRESS: addressOf('a3', 6000) });
    await assertRepaired();
  });

  it('go on with empty anchors, after numbers that only the laptop or nobody has seen', async () => {
    drawn = Number(await type('lap', DRAW));
    await assertJobDraws();
    await each(ANCHORS, startEmpty);
    await recoverGroup();
    await assertRepaired('a higher one');
    assert.notEqual(await type('lap', steps('void-decisions')[0]!), '');
  });

  it('go on with the one anchor that is left', async () => {
    await each(['a1', 'a2'], (name) => operator.killAndWipe(name));
    await follow('recover');
    await assertRepaired('a higher one');
  });

  it('let a device with a new key take its copy over, and a copy join afresh', async () => {
    await type('lap', 'echo unsent > unsent.md && rm -r ~/.config/wn');
    await type('desk', 'wn invite --act write --out INVITATION && wn sync');
    await type('lap', steps('the-devices-key-is-lost')[0]!);
    assert.match(await type('lap', 'wn sync -m unsent && wn show --raw unsent.md'), /^unsent$/m);

    const [down, afresh, revoke] = steps('commits-wait-for-a-device-that-is-gone');
    await type('new', 'wn join INVITATION gone && wn -C gone sync && rm -r gone ~/.config/wn');
    await type('desk', 'rm INVITATION; wn invite --out INVITATION && wn sync');
    for (const step of [down!, afresh!]) await type('lap', step, { FOLDER: '~/notes' });
    await type('desk', revoke!, { NAME: 'new' });
    assert.equal(await type('lap', 'cat unsent.md && ls -d .wn-former'), 'unsent\n.wn-former\n');
    await assertJobDraws();
  });

  it('fetch a copy with only the recovery key and an anchor’s address', async () => {
    const [recover] = steps('every-device-is-lost-but-a-server-is-left');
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
    // This workspace has no list of members, and has had several devices named lap.
    await follow('when-every-device-is-lost', /^wn member |revoke lap$/);
    await start('a1');
    await type('new', `wn anchors add ${addressOf('a1')}`);
    await inviteJobs('new');
    await assertJobDraws('a higher one');
  });

  it('have no command and no section that wasn’t tried', () => {
    const blocks = guideCommands(BACKUP).map(({ line }) => line);
    const isUntyped = (line: string): boolean => ![...typed].some((one) => one.includes(line));
    assert.deepEqual(
      [...new Set([...blocks, ...inlineCommands(BACKUP + RECOVERY)].filter(isUntyped))],
      [
        // `product/sessions.test.ts` types these two, in a workspace with members.
        'wn member invite ann --key "$(wn id --get device)" --recovery-key /media/safe/notes.recovery',
        'wn device revoke lap',
        // The pages only refer to the output of these, and the tests of members.md try the invitation.
        'wn fsck',
        'wn device list',
        'wn member invite',
        'wn status',
      ],
    );
    assert.deepEqual([...untriedSections], []);
  });
});
