/** A person types the lines of each help topic, as `wn help TOPIC` prints them. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { HELP_TOPICS } from '../../src/cli/helpTopics.js';
import { splitWords } from '../../src/core/text/shellWords.js';
import { runUtilities } from '../scenarios/runner/utilities.js';
import { needs } from '../support/needs.js';
import { inWorld } from './load.js';
import type { SimCommand, SimMachine, SimWorld } from './world.js';

/** The simulated world has none of the user's own programs. */
const USERS_PROGRAM = /^(\.\/deploy\.sh|systemctl .*|curl .*)$/;
const CRON_MS = 60_000;

class Reader {
  readonly #folders = new Map<string, string>();
  readonly #variables: Record<string, string> = {};
  /** By host and port. */
  readonly #anchorAddresses = new Map<string, string>();
  /** The files that `--out` has written, by name. */
  readonly #carried = new Map<string, string>();
  /** The folders that cron syncs. */
  readonly #scheduled = new Map<SimMachine, string>();
  #transcript = '';

  constructor(readonly world: SimWorld) {
    world.network.sshHosts.set('server', world.machine('server'));
  }

  /** Types each line of the topic. `after` may check the state after a line. */
  async follow(topic: string, after?: (line: string) => Promise<void>): Promise<void> {
    const text = await this.world.machine('reader').text('help', topic);
    const lines = text.replace(/ \\\n +/g, ' ').match(/(?<=^ {2})\w+\$ .*/gm) ?? [];
    assert.ok(lines.length > 0, `wn help ${topic} has no lines to type`);
    for (const line of lines) {
      await this.type(line);
      await after?.(line);
    }
  }

  /** The line must succeed. Returns what it prints. */
  async type(typed: string): Promise<string> {
    const [, name = '', rest = ''] = /^(\w+)\$ (.*)/.exec(typed)!;
    const machine = this.world.machine(/^a\d$/.test(name) ? `${name}.example` : name);
    const cwd = this.#folders.get(name) ?? machine.folder;
    const line = this.#expand(rest, machine);
    this.#transcript += `${typed}\n`;
    if (line.startsWith('cd ')) {
      this.#folders.set(name, fs.realpathSync(resolve(cwd, line.slice(3))));
      return '';
    }
    const [, variable, inner] = /^(\w+)=\$\((.*)\)$/.exec(line) ?? [];
    if (variable !== undefined)
      return (this.#variables[variable] = (await this.#wn(machine, cwd, inner!, false)).trim());
    if (line.startsWith('wn ')) return this.#wn(machine, cwd, line, name !== 'ci');
    return runUtilities(line, cwd, '') ?? assert.fail(`can’t run: ${line}`);
  }

  /** Does what the shell does, and puts in the addresses that the anchors have printed. */
  #expand(line: string, { folder }: SimMachine): string {
    return line
      .replace(/^echo ("\S+") \| (wn join) -/, '$2 $1')
      .replace(/\$(\w+)/g, (text, name) => this.#variables[name] ?? text)
      .replace(/ ~\//g, ` ${folder}/`)
      .replace(/wn:\/\/KEY@(\S+)/, (_, host) => this.#anchorAddresses.get(host)!);
  }

  async #wn(machine: SimMachine, cwd: string, line: string, isPerson: boolean): Promise<string> {
    const argv = splitWords(line.replace(/ &$/, ''))
      .slice(1)
      .map((word) => this.#carried.get(word) ?? word.replace(USERS_PROGRAM, 'true'));
    const env = { ...this.#variables, ...this.#withCrontab(machine) };
    // By default, macOS would give the schedule to the real launchd.
    if (argv[0] === 'schedule' && argv.includes('--every')) argv.push('--using', 'cron');
    const terminal = isPerson ? { hasStdout: true, answers: ['y'] } : undefined;
    const command = machine.startWith({ cwd, env, terminal }, argv);
    if (line.endsWith(' &')) {
      await this.world.advance(1_000);
      assert.ok(command.isRunning, this.#transcript + command.output);
      const [address, host] = /wn:\/\/\w+@([\w.]+:\d+)/.exec(command.stdout) ?? [];
      if (address !== undefined) this.#anchorAddresses.set(host!, address);
      return command.stdout;
    }
    await this.#waitWithCron(command);
    this.#transcript += command.output;
    // A schedule tries its logins in a real process, which reaches no simulated host. `runCron` checks them.
    const isUntried = argv.includes('--using') && /scheduled runs may fail/.test(command.output);
    assert.equal(command.answer?.exit, isUntried ? 3 : 0, this.#transcript);
    if (argv.includes('--using')) this.#scheduled.set(machine, cwd);
    if (argv.includes('--remove')) this.#scheduled.delete(machine);
    if (argv.includes('--out')) this.#carry(argv[argv.indexOf('--out') + 1]!);
    return command.stdout;
  }

  #carry(file: string): void {
    if (file.endsWith('.ticket')) this.#variables.WN_TICKET = fs.readFileSync(file, 'utf8').trim();
    else this.#carried.set(basename(file), file);
  }

  /** The variables with which `wn` finds a `crontab` that only keeps a file. */
  #withCrontab({ home }: SimMachine): Record<string, string> {
    const [bin, table] = [join(home, 'bin'), join(home, 'crontab')];
    fs.mkdirSync(bin, { recursive: true });
    fs.appendFileSync(table, '');
    const script = `#!/bin/sh\n[ "$1" = - ] && exec /bin/cat > '${table}'\nexec /bin/cat '${table}'\n`;
    fs.writeFileSync(join(bin, 'crontab'), script, { mode: 0o755 });
    return { PATH: bin, XDG_CONFIG_HOME: join(home, 'config') };
  }

  async #waitWithCron(command: SimCommand): Promise<void> {
    const { world } = this;
    for (let runs = 0; runs < 10; runs++) {
      let isDue = false;
      const cancel = world.clock.after(CRON_MS, () => (isDue = true));
      await world.until(() => isDue || !command.isRunning);
      cancel();
      if (!command.isRunning) return;
      await this.runCron();
    }
  }

  /** Runs the line in each machine's crontab once. */
  async runCron(): Promise<void> {
    for (const [machine, cwd] of this.#scheduled) {
      const table = fs.readFileSync(join(machine.home, 'crontab'), 'utf8');
      const argv = splitWords(/ (schedule run .*) # wn-schedule/.exec(table)![1]!);
      const run = machine.startWith({ cwd, env: {} }, argv);
      assert.deepEqual([(await run.wait()).exit, run.output], [0, '']);
    }
  }

  /** Makes a workspace with one anchor on the machine `name`, and goes into its folder. */
  async beginAtAnchor(name: string): Promise<void> {
    this.world.machine(name).write('notes/todo.md', 'Call Ben.\n');
    await this.type('a1$ wn anchor --root ~/anchor --listen :5000 --address a1.example:5000 &');
    const lines = ['cd notes', 'wn init', 'wn commit -m import'];
    for (const line of [...lines, 'wn anchors add wn://KEY@a1.example:5000'])
      await this.type(`${name}$ ${line}`);
  }
}

/** By the topics that each one follows. */
const READINGS: Readonly<Record<string, (reader: Reader, world: SimWorld) => Promise<void>>> = {
  'devices, anchors, cron': async (reader, world) => {
    const [desk, lap] = [world.machine('desk'), world.machine('lap')];
    desk.write('notes/todo.md', 'Call Ben.\n');
    await reader.follow('devices');
    assert.equal(desk.read('notes/todo.md'), 'Call Ben.\nBuy milk.\n');
    await reader.follow('anchors', async (line) => {
      if (!line.endsWith('wn anchors status')) return;
      await reader.type('lap$ wn sync');
      for (const name of ['desk', 'lap']) await reader.type(`${name}$ wn remote remove origin`);
      world.network.sshHosts.delete('server');
      await world.machine('a1.example').reboot();
    });
    desk.write('notes/todo.md', 'Nothing.\n');
    await reader.follow('cron', () => reader.runCron());
    await reader.type('lap$ wn sync');
    assert.equal(lap.read('notes/todo.md'), 'Nothing.\n');
  },

  'servers, ci': async (reader, world) => {
    const web = world.machine('web1');
    await reader.beginAtAnchor('desk');
    await reader.follow('servers', async (line) => {
      if (line.endsWith('--show live')) assert.equal(web.read('live/index.html'), 'Version 2\n');
    });
    assert.deepEqual(fs.readdirSync(join(web.folder, 'live')), ['todo.md']);
    await reader.follow('ci', async (line) => {
      if (!line.includes('wn deploy dist')) return;
      assert.equal(web.has('live/version.txt'), false, 'no --with names it');
      assert.equal(web.read('live/site/index.html'), 'Build 1\n');
    });
    assert.deepEqual(fs.readdirSync(join(web.folder, 'live')), ['todo.md']);
  },

  'devices, servers, jobs': async (reader, world) => {
    world.machine('desk').write('notes/todo.md', 'Call Ben.\n');
    await reader.follow('devices');
    await reader.follow('servers');
    await reader.follow('jobs');
    assert.equal(await reader.type('desk$ wn job logs hello'), 'Hello\n');
  },

  members: async (reader) => {
    await reader.beginAtAnchor('ann');
    await reader.type('ann$ wn member invite --out ~/lap.invitation');
    await reader.type('lap$ wn join lap.invitation');
    await reader.type('ann$ wn member add eve');
    await reader.follow('members');
    await reader.type('ben$ wn -C notes sync');
    const { items } = JSON.parse(await reader.type('ben$ wn -C notes member list --json')).result;
    const people = items.filter(({ kind }) => kind === 'person');
    assert.deepEqual(
      people.map(({ name, role }) => `${name} ${role}`),
      ['ben owner'],
    );
  },

  'ticket, strong': async (reader, world) => {
    await reader.beginAtAnchor('desk');
    await reader.follow('ticket', async (line) => {
      if (line.endsWith('--end-old-secrets'))
        await reader.type('ci$ wn show todo.md --ticket env:WN_TICKET');
    });
    await reader.follow('strong');
    assert.match(world.machine('desk').read('notes/room.md'), /owner: ann\n[^]*at six/);
  },

  tasks: async (reader) => {
    await reader.follow('tasks');
    assert.match(await reader.type('desk$ wn list status=done'), /fix-the-login/);
  },
};

describe('the lines of wn help', () => {
  before(function () {
    needs(this, 'a POSIX shell');
    needs(this, 'symlinks');
  });

  for (const [topics, read] of Object.entries(READINGS))
    it(`work for ${topics}`, () => inWorld((world) => read(new Reader(world), world)));

  it('are typed here for each topic', () => {
    const followed = Object.keys(READINGS).flatMap((topics) => topics.split(', '));
    assert.deepEqual(new Set(followed), new Set(HELP_TOPICS.map(({ name }) => name)));
  });
});
