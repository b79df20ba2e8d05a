/** Types `docs/guide/members.md` for a team of ten. After each step, cron and CI must still work. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Answer } from '../../commands/machine.js';
import { ROOT } from '../../support/program.js';
import { ALL_ROUNDS } from '../../support/seed.js';
import { loadWorld } from '../load.js';
import type { SimWorld } from '../world.js';

const GUIDE = fs.readFileSync(join(ROOT, 'docs/guide/members.md'), 'utf8');
const ANCHORS = ['a1', 'a2', 'a3'];
/** Besides Ann. */
const PEOPLE = ['ben', 'cy', 'dan', 'eve', 'fay', 'gus', 'hal', 'ida', 'jo'];
/** Each hands over to the next, and Ben gets his turn again. */
const OWNERS = ALL_ROUNDS
  ? ['ben', 'fay', 'gus', 'hal', 'ida', 'jo', 'eve', 'ben', 'fay', 'gus', 'hal']
  : ['ben', 'fay', 'ben', 'hal'];

describe('the guide to members', () => {
  let world: SimWorld;
  const anchorKeys = new Map<string, string>();
  let lastText = '';
  let builds = 0;
  let steps = 0;
  /** The secrets with which jobs draw numbers, and the two devices on which cron is watched. */
  let secrets = ['../ci.ticket'];
  let watched = ['ann', 'ann-lap'];

  const run = (machine: string, line: string): Promise<Answer> =>
    world.machine(machine).run(...line.split(' '));

  async function must(machine: string, line: string, exit = 0): Promise<Answer> {
    const answer = await run(machine, line);
    const { text, notices, failure } = answer;
    const said = `${text}${notices}${failure?.message ?? ''}; ${failure?.hint ?? ''}`;
    assert.equal(answer.exit, exit, `${machine}$ wn ${line}\n${said}`);
    return answer;
  }

  /** Types the lines of a section, with other names in place of the guide's. */
  async function follow(title: string, names: Record<string, string> = {}, only = /./) {
    const [, section = ''] = GUIDE.split(`\n## ${title}\n`);
    const lines = section.split('\n## ')[0]!.match(/^\w+\$ wn .*$/gm) ?? [];
    assert.ok(lines.length > 0, `the guide has no commands below ${title}`);
    const renamed: typeof names = { desk: 'ann', ...names };
    for (const line of lines.filter((each) => only.test(each)))
      await type(
        line
          // The world's machines share a disk, and each works in one folder.
          .replace(/join (\S+) && cd \w+/, 'join ../$1 .')
          .replace('~/', '../')
          .replace(/[a-z]+/g, (word) => renamed[word] ?? word),
      );
  }

  /** Takes lines in the guide's form. The tests add those of `docs/reference/membership.md`. */
  async function type(...lines: readonly string[]): Promise<void> {
    for (const typed of lines) {
      const [, machine = '', line = '', exit = '0'] =
        /^([\w-]+)\$ +wn (.*?)(?: +# exits with (\d+).*)?$/.exec(typed) ?? [];
      const filled = line
        .replace(/KEY(?=@(\w+))/, (_, anchor: string) => anchorKeys.get(anchor)!)
        .replace(/KEY$/, () => /--key (\S+)/.exec(lastText)![1]!);
      for (const command of filled.split(' && wn '))
        lastText = (await must(machine, command, Number(exit))).text;
      if (machine === 'ci') builds += 1;
    }
  }

  /** A save on one device reaches another by their schedules, and each job gets the next number. */
  async function checkService(): Promise<void> {
    const [from = '', to = ''] = watched;
    const note = `step ${(steps += 1)}\n`;
    await world.advance(1_000);
    world.machine(from).write('cron.md', note);
    for (const machine of watched) await must(machine, 'schedule run --commit --quiet');
    assert.equal(world.machine(to).read('cron.md'), note);
    for (const secret of secrets) {
      const { text } = await draw(secret, 0);
      assert.equal(Number(text), (builds += 1));
    }
  }

  const draw = (secret: string, exit: number): Promise<Answer> =>
    must('ci', `set counters.md build++ --strong --ticket ${secret} --get values.build`, exit);

  async function members(machine: string): Promise<Record<string, string>> {
    await must(machine, 'sync');
    const { items } = (await must(machine, 'member list --limit 0')).result as {
      items: { name: string; role: string; devices: unknown[] }[];
    };
    return Object.fromEntries(items.map((one) => [one.name, `${one.role} ${one.devices.length}`]));
  }

  /** Neither gets new work, nor delivers any. */
  async function assertShutOut(machine: string): Promise<void> {
    const [writer = '', reader = ''] = watched;
    world.machine(writer).write(`after-${machine}.md`, 'Secret.\n');
    await must(writer, 'sync -m secret');
    world.machine(machine).write(`from-${machine}.md`, 'Forged.\n');
    assert.notEqual((await run(machine, 'sync -m forged')).exit, 0);
    assert.notEqual((await run(machine, 'set counters.md build++ --strong')).exit, 0);
    await must(reader, 'sync');
    const has = (at: string, file: string): boolean =>
      fs.existsSync(join(world.machine(at).folder, file));
    assert.ok(!has(machine, `after-${machine}.md`), `${machine} reads on`);
    assert.ok(!has(reader, `from-${machine}.md`), `${machine} writes on`);
  }

  before(async () => {
    world = (await loadWorld())({ seed: 62 });
    for (const name of ANCHORS) {
      const { address } = await world.machine(name).serveAnchor();
      anchorKeys.set(name, /wn:\/\/(\w+)@/.exec(String(address))![1]!);
    }
    world.machine('ann').write('counters.md', '---\nbuild: 0\n---\n');
    await must('ann', 'init --recovery-key ../ann.recovery');
    await must('ann', 'commit -m start');
    await must('ann', `anchors add wn://${anchorKeys.get('a1')}@a1:5000`);
    await must('ann', 'invite --act write,strong --expires 365d --out ../ci.ticket');
    await must('ann', 'invite --act write,strong --expires 0 --out ../lap.ticket');
    await must('ann-lap', 'join ../lap.ticket .');
  });

  after(() => world.dispose());

  it('moves a workspace over, and adds anchors', async () => {
    await type(
      'ann$ wn member init --person ann=ann,ann-lap --dry-run',
      'ann$ wn member init --person ann=ann,ann-lap --yes',
      'ann$ wn anchors add wn://KEY@a2:5000',
      'ann$ wn anchors add wn://KEY@a3:5000',
    );
    await checkService();
  });

  it('adds ten people with two devices each', async () => {
    for (const ben of PEOPLE) {
      await follow('Add a person', { ben });
      await type(
        `${ben}$ wn member invite --out ../${ben}-lap.invitation`,
        `${ben}-lap$ wn join ../${ben}-lap.invitation .`,
      );
    }
    watched = ['jo-lap', 'ida'];
    await checkService();
    const listed = await members('ann');
    assert.equal(listed['ann'], 'owner 2');
    for (const name of PEOPLE) assert.equal(listed[name], 'writer 2');
    assert.match((await must('ann', 'log --author jo -n 1')).text, / jo \(jo-lap\) /);
  });

  it('replaces a CI secret, and no build fails', async () => {
    await type(
      'ann$ wn member add deploy --ci --out ../deploy.ticket',
      'ci$ wn set counters.md build++ --strong --ticket ../deploy.ticket',
    );
    await follow('Replace a CI secret', { ci: 'deploy' }, / invite /);
    secrets = ['../ci.ticket', '../deploy.ticket', '../new.ticket'];
    await checkService();
    await follow('Replace a CI secret', { ci: 'deploy' }, / set /);
    secrets = ['../ci.ticket', '../new.ticket'];
    await checkService();
    await draw('../deploy.ticket', 12);
  });

  it('shuts out a stolen laptop', async () => {
    await follow('A stolen laptop', { desk: 'ben', lap: 'ben-lap' });
    await checkService();
    await assertShutOut('ben-lap');
  });

  it('changes and removes members, and keeps delivered work', async () => {
    world.machine('dan-lap').write('payroll.md', 'How to run it.\n');
    await must('dan-lap', 'sync -m payroll');
    await follow('Change or remove a member', { ben: 'dan' });
    await type('ann$ wn member set cy --role reader --expires 30d', 'ann$ wn member remove dan');
    await checkService();
    assert.equal(world.machine('ida').read('payroll.md'), 'How to run it.\n');
    for (const machine of ['dan', 'dan-lap']) await assertShutOut(machine);
  });

  it('lets a majority of the owners remove the founder', async () => {
    await follow('Owners');
    await type(
      'ann$ wn member set eve --role owner # exits with 4',
      'ben$ wn member set eve --role owner',
    );
    await checkService();
    await type(
      'ben$ wn member remove ann # exits with 4',
      'eve$ wn member remove ann',
      'ben$ wn member recovery-key --out ../ben.recovery # exits with 4',
      'eve$ wn member recovery-key --key KEY',
      'eve$ wn member set eve --role admin',
    );
    await checkService();
  });

  it(`hands over ${OWNERS.length - 1} times`, async () => {
    secrets = ['../ci.ticket'];
    for (const [at, ben] of OWNERS.slice(0, -1).entries()) {
      const fay = OWNERS[at + 1]!;
      fs.rmSync(join(world.machine(fay).folder, `../${fay}.recovery`), { force: true });
      await type(`${ben}$ wn member set ${fay} --role owner`);
      await follow('Hand over', { desk: ben, ann: ben, ben: fay });
      await checkService();
    }
    const owners = Object.entries(await members('hal')).filter(([, role]) => /owner/.test(role));
    assert.deepEqual(owners, [['hal', 'owner 2']]);
    await follow('Add a person', { desk: 'hal', ben: 'kim' });
    secrets = ['../ci.ticket', '../new.ticket'];
    await checkService();
  });

  it('leaves the founder’s keys worthless', async () => {
    const before = await members('hal');
    const key = '../ann.recovery';
    // Her copies may not know of the removal, so some of these succeed there.
    await run('ann', `recover --key ${key}`);
    await run('ann', `invite --act write,strong --expires 0 --out ../back.ticket`);
    for (const [machine, line] of [
      ['ann', 'member add ann2 --out ../ann2.invitation'],
      ['ann', `member set cy --role owner --recovery-key ${key}`],
      ['cy', `member set cy --role owner --recovery-key ${key}`],
      ['cy', `recover --key ${key}`],
      ['cy', `anchors recover --key ${key}`],
      ['ann-new', 'join ../back.ticket .'],
      ['ann-newer', 'join ../lap.ticket .'],
    ] as const)
      assert.notEqual((await run(machine, line)).exit, 0, `${machine}$ wn ${line}`);
    await run('ann', `anchors recover --key ${key}`);
    for (const machine of ['ann', 'ann-lap']) await assertShutOut(machine);
    // A bundle passes no anchor.
    if ((await run('ann', 'bundle ../ann.bundle')).exit === 0)
      await run('hal', 'unbundle ../ann.bundle');
    assert.ok(!fs.existsSync(join(world.machine('hal').folder, 'from-ann.md')));
    assert.deepEqual(await members('hal'), before);
    await checkService();
  });
});
