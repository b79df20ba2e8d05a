/**
 * Types the tutorial at real terminals, against a real sshd, once for each of the conditions under
 * which people work. Each line begins without an open login, as after a pause for reading. With the
 * warm process, each screen must be the same.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Placeholders } from '../scenarios/runner/script.js';
import { discard, scratch } from '../support/device.js';
import { lockKey } from '../support/lockKey.js';
import { ROOT } from '../support/program.js';
import { ALL_ROUNDS } from '../support/seed.js';
import { skip } from '../support/skip.js';
import { createHosts, whyNoHosts, type Host } from './support/hosts.js';
import { protectSshKey, requireJumpHost, requirePassword } from './support/loginSetups.js';
import { Network } from './support/namespaces.js';
import { CTRL_D } from './support/shellWindow.js';
import { SECRET, typeLine, type TypedLine } from './support/terminalUser.js';
import { WarmProbe } from './support/warmProbe.js';

const PAGE = fs.readFileSync(join(ROOT, 'docs/guide/tutorial.md'), 'utf8');
const STEPS = [...PAGE.matchAll(/^(desk|lap|server|ci)\$ (.*)$/gm)].map(([, host, line]) => ({
  host: host as HostName,
  line: line!,
}));
const CONNECTS = /^wn (clone|sync|member|join|set|commit --strong)/;
/** Longer than a progress bar stays on the screen. */
const LONG_THINK_MS = 1_200;
const LAPTOP_JOINS = 'cd notes';
const SCREEN_LINES = 24;
/** Times as a terminal shows them, the speed of scp, and the id and first minute of a schedule. */
const VARYING =
  /just now|\d+ ?(s|m|min|seconds?|minutes?) ago|\b\d\d:\d\d\b| +[\d.]+.B\/s|\b[\da-f]{16}\b|(?<=by cron: )\S+/g;
/** Under the other conditions, most commands are handed back for a login. */
const USUALLY_WARM = 'a colleague who commits between any two steps';
/** The one intended difference: `wn doctor` says what is kept warm. */
const WARM_NOTE = /^Note: a background process keeps .*\n(?: {2}.*\n)*/gm;
/** Commands that lose work or a remote, and talk of what only follows from the cause. */
const BAD_ADVICE =
  /remote remove|anchors (remove|recover)|wn (restore|undo|leave|purge)|\brm |quorum|voter/;

type HostName = 'desk' | 'lap' | 'ci' | 'server' | 'gate';
type Hosts = Readonly<Record<HostName, Host>>;

interface Bystander {
  afterLine(): Promise<void>;
  end(): Promise<void>;
}

/** Works in the server's copy from the moment that it exists, which spares a login for each commit. */
function colleague({ server, desk }: Hosts): Bystander {
  const folder = join(server.home, 'notes');
  let batch: ReturnType<Host['batch']> | undefined;
  let text = '';
  return {
    async afterLine() {
      if (!fs.existsSync(folder)) return;
      text += 'One more line.\n';
      fs.writeFileSync(join(folder, 'colleague.md'), text);
      await (batch ??= server.batch(folder)).ask('commit -m "their work"');
    },
    async end() {
      await batch!.close();
      const line = 'cd ~/notes && wn pull -q && wn revert HEAD';
      const { exit, screen } = await typeLine(desk, line, { keys: [['[y/N]', CTRL_D]] });
      assert.match(screen, /HEAD isn’t your commit, but \w+ by server: "their work"/);
      assert.equal(exit, 130, screen);
      assert.equal(fs.readFileSync(join(desk.home, 'notes/colleague.md'), 'utf8'), text);
    },
  };
}

interface Condition {
  readonly prepare: (hosts: Hosts, clients: readonly Host[]) => unknown;
  /** The line as the person types it. */
  readonly typed?: (line: string) => string;
  /** True if `wn`, left to its own choice, must start no warm process. */
  readonly staysCold?: true;
  /** Runs after each line, and ends with a check. */
  readonly meanwhile?: (hosts: Hosts) => Bystander;
  /** The lines that must ask for a secret. */
  readonly asks?: RegExp;
  /** What `wn schedule` must say, since its runs can't ask. */
  readonly scheduleWarning?: RegExp;
  /** Something happens after this line. The laptop's user then works on, instead of the tutorial. */
  readonly mishap?: Mishap;
}

interface Mishap {
  readonly after: string;
  readonly happen: (hosts: Hosts) => Promise<unknown>;
  /** What each screen must say about it. */
  readonly diagnosis: RegExp;
  /** After this, the laptop's work must reach the server. */
  readonly end: (hosts: Hosts) => Promise<unknown>;
}

const CONDITIONS: Readonly<Record<string, Condition>> = {
  'a passphrase without an agent': {
    prepare: (_, clients) => clients.forEach(protectSshKey),
    asks: CONNECTS,
    scheduleWarning: /a key that may only sync/,
  },
  'a password': {
    prepare: ({ server }, clients) => requirePassword(server, clients),
    asks: CONNECTS,
    scheduleWarning: /a key that may only sync/,
  },
  'a jump host': {
    async prepare({ gate, server }, clients) {
      await gate.startSshd();
      requireJumpHost(gate, server, clients);
      requirePassword(server, clients);
    },
    asks: CONNECTS,
    scheduleWarning: /authorized_keys\s+at\s+server,\s+gate\?/,
  },
  'a protected device key': {
    async prepare({ desk, lap }) {
      for (const host of [desk, lap]) {
        await host.run('wn id');
        await lockKey(join(host.home, '.config/wn'), SECRET);
      }
    },
    asks: /^wn (init|commit|sync|member)/,
    scheduleWarning: /key\.passphraseCommand/,
  },
  'a colleague who commits between any two steps': { prepare: () => null, meanwhile: colleague },
  'output in a pipe': {
    staysCold: true,
    prepare: (_, clients) => clients.forEach(protectSshKey),
    typed: (line) =>
      line.startsWith('wn set')
        ? `N=$(${line}) && echo $N`
        : // wn asks nothing then, so the laptop's clone needs the flag of its hint.
          line.replace('clone server:notes', '$& --grant').replace(/^wn [^&]*/, '$& | tee ~/log'),
    asks: CONNECTS,
    // With its output in a pipe, wn asks nothing, and prints the repair.
    scheduleWarning: /a key of its own\s+that may only sync/,
  },
  'offline from here on': {
    prepare: () => undefined,
    mishap: {
      after: LAPTOP_JOINS,
      happen: ({ lap }) => lap.run('ip route save > routes && ip route flush table main'),
      diagnosis: /^(wn: )?Offline \(no network\): 1 commit to send to origin\.$/m,
      end: ({ lap }) => lap.run('ip route restore < routes'),
    },
  },
  'this device was removed': {
    prepare: () => undefined,
    mishap: {
      after: LAPTOP_JOINS,
      happen: ({ desk }) => desk.run('cd notes && wn sync && wn device revoke lap'),
      diagnosis: /^(wn: )?This device was (probably )?removed from "notes"[^]*wn join TICKET/m,
      async end({ desk, lap }) {
        await desk.run('cd notes && wn invite --act write --out ~/lap.ticket && wn sync');
        await lap.run('scp desk:lap.ticket . && cd notes && wn join ~/lap.ticket');
        // The quarantine has the work that was done without a right.
        const said = await lap.run('wn -C notes sync 2>&1 || [ $? = 3 ]');
        assert.match(said, /wn -C notes quarantine adopt/);
        await lap.run('wn -C notes quarantine adopt --all');
      },
    },
  },
};

describe('the tutorial at a terminal', function () {
  this.timeout(600_000);
  /** Types a line at a host, and records the screen. */
  let type: typeof typeLine;

  before(function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
  });

  async function follow(
    hosts: Hosts,
    { typed = (line) => line, asks, scheduleWarning, mishap, meanwhile }: Condition,
  ) {
    const ends = new Map<string, TypedLine[]>();
    const bystander = meanwhile?.(hosts);
    for (const [at, { host, line }] of STEPS.entries()) {
      const variables = { XDG_RUNTIME_DIR: `/run/user/${at}` };
      const script = `mkdir ${variables.XDG_RUNTIME_DIR}; cd "$(cat ~/.folder 2>/dev/null)"; ${typed(line)} && pwd > ~/.folder`;
      const thinkMs = line === 'wn sync -m later' ? LONG_THINK_MS : 100;
      const end = await type(hosts[host], script, {
        variables,
        thinkMs,
        keys: [
          ['[y/N]', 'y\n'],
          ['these members? [y/N]', 'y\n'],
        ],
      });
      const { exit, screen, questions } = end;
      const said = `${host}$ ${line}\n${screen}`;
      if (line.startsWith('wn schedule') && scheduleWarning) assert.match(screen, scheduleWarning);
      else assert.equal(exit, 0, said);
      assert.deepEqual(questions, [...new Set(questions)], `asked twice: ${said}`);
      if (asks?.test(line)) assert.ok(questions.length > 0, `asked nothing: ${said}`);
      ends.set(line, [...(ends.get(line) ?? []), end]);
      if (line === mishap?.after) break;
      await bystander?.afterLine();
    }
    await bystander?.end();
    return ends;
  }

  async function workThrough(hosts: Hosts, { happen, diagnosis, end }: Mishap) {
    await happen(hosts);
    await hosts.lap.run('echo Milk. > notes/todo.md');
    for (const line of ['wn sync -m milk', 'wn status', 'wn doctor']) {
      // A login from before would outlast the loss of the network.
      const variables = { XDG_RUNTIME_DIR: '/run/user/later' };
      const script = `mkdir -p $XDG_RUNTIME_DIR; stty cols 80; cd notes; ${line}`;
      const { screen } = await type(hosts.lap, script, { variables });
      const said = `lap$ ${line}\n${screen}`;
      assert.match(screen, diagnosis, said);
      assert.doesNotMatch(screen, BAD_ADVICE, said);
      const rows = screen.trimEnd().split('\n');
      assert.ok(rows.length <= SCREEN_LINES && rows.every((row) => row.length <= 80), said);
    }
    await end(hosts);
    await hosts.lap.run('wn -C notes sync');
    assert.equal(fs.readFileSync(join(hosts.server.home, 'notes/todo.md'), 'utf8'), 'Milk.\n');
  }

  async function followAndCheck(hosts: Hosts, condition: Condition): Promise<void> {
    await condition.prepare(hosts, [hosts.desk, hosts.lap, hosts.ci]);
    await Promise.all([hosts.server.startSshd(), hosts.desk.startSshd()]);
    const ends = await follow(hosts, condition);
    if (condition.mishap) return workThrough(hosts, condition.mishap);
    const party = fs.readFileSync(join(hosts.server.home, 'notes/party.md'), 'utf8');
    assert.equal(party, '# Party\n\nBudget: 350\n\nWe meet at six.\n');
    assert.doesNotMatch(await hosts.server.run('wn -C notes member list'), /other rights/);
    const draws = ends.get(STEPS.at(-1)!.line)!;
    assert.deepEqual(
      draws.map(({ screen }) => screen.trim().split('\n').at(-1)),
      ['1', '2'],
    );
  }

  /** Returns all screens, without what differs from run to run. With a probe, commands may run warm. */
  async function screensUnder(condition: Condition, probe?: WarmProbe): Promise<string> {
    const [top, network] = [scratch(), new Network()];
    let screens = '';
    type = async (host, line, typing) => {
      // Each line has its own terminal. Without a chosen time, the process would end with that terminal.
      const warm = probe && { ...probe.variables, WN_KEEP_WARM: condition.staysCold ? '' : '600' };
      // If logins ask nothing, keeping them open changes no screen, and lets the syncs run warm.
      const logins = probe &&
        !condition.asks &&
        !condition.mishap && { XDG_RUNTIME_DIR: '/run/user' };
      const variables = { ...warm, ...typing?.variables, ...logins };
      const end = await typeLine(host, line, { ...typing, variables });
      screens += `${host.name}$ ${line}\n${end.screen}[exit ${end.exit}]\n`;
      return end;
    };
    try {
      const hosts = createHosts(network, top, ['desk', 'lap', 'ci', 'server', 'gate']);
      if (probe) await Promise.all([...hosts.values()].map((host) => host.shareNamespaces()));
      await followAndCheck(Object.fromEntries(hosts) as Hosts, condition);
      return new Placeholders(top).hide(screens).replace(VARYING, '[…]');
    } finally {
      network.close();
      discard(top);
    }
  }

  for (const [name, condition] of Object.entries(CONDITIONS)) {
    const isWarmToo = ALL_ROUNDS || name === USUALLY_WARM;
    it(`works with ${name}${isWarmToo ? ', cold and warm' : ''}`, async () => {
      const cold = await screensUnder(condition);
      if (!isWarmToo) return;
      const probe = new WarmProbe();
      try {
        assert.equal((await screensUnder(condition, probe)).replace(WARM_NOTE, ''), cold);
        assert.equal(probe.served.length > 0, !condition.staysCold, 'whether commands ran warm');
      } finally {
        await probe.close();
      }
    });
  }
});
