/**
 * `npm run bench:deploy` measures what a job's release costs. `2000` and `20000` release that many files,
 * beside the last release of wn. `history` makes 300 releases of 300 pages, and `long` 3,000 of one page.
 * Both compare the last release, promotion and undo with the first ones.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess } from '../test/support/anchor.js';
import { Device } from '../test/support/device.js';
import { launcherOf } from '../test/support/release.js';
import { DelayProxy } from './delayProxy.js';
import { earlierProgram, whyNoEarlierProgram } from './earlierProgram.js';
import { COLD, median, medianSample, row, run, type Row, type Sample } from './measure.js';
import { measureSection, needing } from './results.js';
import { setTimeout } from 'node:timers/promises';

const WN = join(import.meta.dirname, '../bin/wn.js');
const DEPLOY =
  'wn deploy dist --to site --build "$BUILD" --tag canary --tag live --ticket env:WN_TICKET';
const TAGS = ['canary', 'live'];
const BOTH_TAGS = TAGS.map((tag) => `--tag ${tag}`).join(' ');
const CHANGED = 10;
const RUNS = 5;

/** Each figure of a history is the median of so many jobs. */
const ROUNDS = 5;
/** A real anchor has dropped its caches before the next job comes. */
const PAUSE_MS = 11_000;
const BATCH = 100;
const FLAGS = '--ticket env:WN_TICKET --wait 0 --timeout 120s';
const EARLY_RELEASE = 4;

interface JobCost extends Sample {
  readonly bytes: number;
  readonly anchorCpuMs: number;
}

/** A workspace at an anchor, with one server for each given tag. */
class Site {
  /** Counts the jobs' traffic, if there are no servers. */
  readonly proxy = new DelayProxy();
  private readonly servers: ChildProcess[] = [];
  private anchor: AnchorProcess | undefined;
  private readonly env: Record<string, string>;

  constructor(
    private readonly top: string,
    private readonly program: string,
  ) {
    this.env = { ...COLD, PATH: `${top}/bin:${process.env['PATH']}` };
  }

  async start(serverTags: readonly string[]): Promise<void> {
    const { top } = this;
    mkdirSync(join(top, 'bin'), { recursive: true });
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${this.program}' "$@"\n`;
    writeFileSync(join(top, 'bin/wn'), launcher, { mode: 0o755 });
    this.anchor = await AnchorProcess.start(join(top, 'anchor'), {
      launcher: launcherOf(this.program),
    });
    const { port, address } = this.anchor;
    const via = serverTags.length > 0 ? port : await this.proxy.forward(port);
    const desk = new Device(join(top, 'desk'), 'desk').startedBy(launcherOf(this.program));
    desk.write('deploy.md', 'Whoever has the claim on this file may deploy.\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'start']);
    await desk.json(['anchors', 'add', address.replace(/\d+$/, `${via}`), '--timeout', '60s']);
    for (const tag of TAGS) await desk.json(['tag', tag]);
    await desk.json(['invite', '--act', 'write,strong,execute', '--out', join(top, 'ticket')]);
    await desk.json(['invite', '--act', 'read', '--out', join(top, 'for-servers')]);
    await desk.json(['sync']);
    for (const tag of serverTags) {
      const options = { cwd: top, env: { ...this.env, WN_HOME: join(top, `${tag}-home`) } };
      const joins = `wn join for-servers ${tag} --config receive.tag=${tag}`;
      run(['sh', '-ec', `${joins}; wn -C ${tag} sync`], options);
      this.servers.push(
        spawn('wn', ['-C', tag, 'sync', '--follow'], { ...options, stdio: 'ignore' }),
      );
    }
  }

  /** Runs a shell line on a fresh runner. It doesn't block, because the proxy is in this process. */
  async job(line: string, build: number, write: (dist: string) => void): Promise<JobCost> {
    const cwd = mkdtempSync(join(this.top, 'runner-'));
    write(join(cwd, 'dist'));
    const WN_TICKET = readFileSync(join(this.top, 'ticket'), 'utf8').trim();
    const env = {
      ...process.env,
      ...this.env,
      WN_TICKET,
      BUILD: `${build}`,
      WN_HOME: join(cwd, 'home'),
    };
    const [before, anchorBeforeMs] = [this.proxy.bytes, this.anchorCpuMs()];
    const timed = ['-f', '%e %U %S %M', '-o', 'used', 'sh', '-c', `${line} > said 2>&1`];
    const [status] = (await once(spawn('/usr/bin/time', timed, { cwd, env }), 'exit')) as [number];
    const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
    if (status !== 0) throw new Error(`${line} has ended with ${status}: ${read('said')}`);
    const used = read('used').trimEnd().split('\n').at(-1)!;
    const [wall = 0, user = 0, sys = 0, kib = 0] = used.split(' ').map(Number);
    rmSync(cwd, { recursive: true });
    const bytes = this.proxy.bytes - before;
    const anchorCpuMs = this.anchorCpuMs() - anchorBeforeMs;
    const cpuMs = (user + sys) * 1_000;
    return { wallMs: wall * 1_000, cpuMs, rssMiB: kib / 1_024, bytes, anchorCpuMs };
  }

  /** Linux counts each thread's time in nanoseconds. */
  private anchorCpuMs(): number {
    const tasks = `/proc/${this.anchor!.pid}/task`;
    return readdirSync(tasks)
      .map((task) => parseInt(readFileSync(join(tasks, task, 'schedstat'), 'utf8'), 10) / 1e6)
      .reduce((sum, ms) => sum + ms);
  }

  async stop(): Promise<void> {
    for (const server of this.servers) server.kill();
    this.proxy.close();
    await this.anchor?.stop('SIGTERM');
  }
}

/** Pages of 4 KB, in folders of 50. */
function writeBuild(folder: string, build: number, files: number): void {
  for (let page = 0; page < files; page++) {
    const lines = Array.from(
      { length: 100 },
      (_, at) => `<p>Paragraph ${at} of page ${page}, as usual.</p>\n`,
    );
    if (page % (files / CHANGED) === 0) lines[0] = `<h1>Build ${build}</h1>\n`;
    const parent = join(folder, `part-${Math.floor(page / 50)}`);
    mkdirSync(parent, { recursive: true });
    writeFileSync(join(parent, `${page}.html`), lines.join(''));
  }
}

const shown = ({ cpuMs, rssMiB }: Sample): string =>
  `${(cpuMs / 1_000).toFixed(2)} s, ${Math.round(rssMiB)} MiB`;

const costRow = (measure: string, ours: Sample, peer: Sample): Row =>
  row(measure, shown(ours), `the last release ${shown(peer)}`, ours.cpuMs / peer.cpuMs);

async function deployRows(folder: string, files: number): Promise<Row[]> {
  const sites = [
    new Site(join(folder, 'ours'), WN),
    new Site(join(folder, 'peer'), earlierProgram()),
  ];
  try {
    for (const site of sites) await site.start(TAGS);
    const costs: Sample[][] = [[], []];
    for (let build = 1; build <= RUNS + 1; build++) {
      for (const [at, site] of sites.entries())
        costs[at]!.push(await site.job(DEPLOY, build, (dist) => writeBuild(dist, build, files)));
    }
    const [ours, peer] = costs.map((each) => medianSample(each.slice(1)));
    return [
      costRow(`the first release of ${files} files`, costs[0]![0]!, costs[1]![0]!),
      costRow(`a later one, with ${CHANGED} files changed`, ours!, peer!),
    ];
  } finally {
    for (const site of sites) await site.stop();
  }
}

/** Pages of 2 KB that can't be compressed much, and that all name the build's script. */
function writeSmallPages(folder: string, build: number, pages: number): void {
  mkdirSync(folder);
  for (let page = 0; page < pages; page++) {
    const text = createHash('shake128', { outputLength: 1_500 }).update(`${page}`).digest('base64');
    writeFileSync(join(folder, `${page}.html`), `<script src="app.${build}.js"></script>${text}\n`);
  }
}

const KINDS = ['release', 'promotion', 'undo'] as const;
type RoundCosts = Record<(typeof KINDS)[number], JobCost[]>;

/** A site that has had a number of releases, and measures the jobs that come next. */
class History {
  readonly site: Site;
  readonly costs: RoundCosts = { release: [], promotion: [], undo: [] };
  private lastBuild = 0;
  private rested: Promise<void> = Promise.resolve();

  constructor(
    folder: string,
    private readonly pages: number,
  ) {
    this.site = new Site(folder, WN);
  }

  /** Releases in one process, which spares a start for each of the releases that aren't measured. */
  async growTo(releases: number): Promise<void> {
    const lineOf = (build: number): string =>
      `deploy dist/${build} --to site --build ${build} ${BOTH_TAGS} ${FLAGS}\n`;
    while (this.lastBuild < releases) {
      const length = Math.min(BATCH, releases - this.lastBuild);
      const builds = Array.from({ length }, () => ++this.lastBuild);
      await this.site.job('wn batch < dist/lines', this.lastBuild, (dist) => {
        mkdirSync(dist);
        for (const build of builds) writeSmallPages(join(dist, `${build}`), build, this.pages);
        writeFileSync(join(dist, 'lines'), builds.map(lineOf).join(''));
      });
    }
    this.rested = setTimeout(PAUSE_MS);
  }

  release(tags: string): Promise<JobCost> {
    this.lastBuild += 1;
    return this.deploy(`dist --to site --build "$BUILD" ${tags}`);
  }

  async deploy(words: string): Promise<JobCost> {
    await this.rested;
    const cost = await this.site.job(`wn deploy ${words} ${FLAGS}`, this.lastBuild, (dist) =>
      writeSmallPages(dist, this.lastBuild, this.pages),
    );
    this.rested = setTimeout(PAUSE_MS);
    return cost;
  }
}

const MEASURES: Readonly<Record<string, readonly [(cost: JobCost) => number, string]>> = {
  'the runner’s CPU time': [({ cpuMs }) => cpuMs, 'ms'],
  'the runner’s memory': [({ rssMiB }) => rssMiB, 'MiB'],
  traffic: [({ bytes }) => bytes / 1_000, 'KB'],
  'the anchor’s CPU time': [({ anchorCpuMs }) => anchorCpuMs, 'ms'],
};

/** A young site and an old one take turns, so that a change of the machine's load hits both alike. */
async function historyRows(folder: string, releases: number, pages: number): Promise<Row[]> {
  const early = new History(join(folder, 'early'), pages);
  const late = new History(join(folder, 'late'), pages);
  const both = [early, late];
  try {
    for (const { site } of both) await site.start([]);
    await late.growTo(releases - 1);
    await early.growTo(EARLY_RELEASE - 1);
    for (let round = 0; round < ROUNDS; round++) {
      for (const each of both) each.costs.release.push(await each.release(BOTH_TAGS));
    }
    for (let round = 0; round < ROUNDS; round++) {
      for (const each of both) await each.release('--tag canary');
      for (const each of both) each.costs.promotion.push(await each.deploy('--build "$BUILD"'));
      for (const each of both)
        each.costs.undo.push(await each.deploy(`--undo "$BUILD" ${BOTH_TAGS}`));
    }
    return KINDS.flatMap((kind) =>
      Object.entries(MEASURES).map(([name, [pick, unit]]) => {
        const [first, now] = both.map(({ costs }) => median(costs[kind].map(pick)));
        const measure = `${kind} at release ${releases} of ${pages} pages: ${name}`;
        const before = `at release ${EARLY_RELEASE}: ${Math.round(first!)} ${unit}`;
        return row(measure, `${Math.round(now!)} ${unit}`, before, now! / first!);
      }),
    );
  } finally {
    for (const { site } of both) await site.stop();
  }
}

await measureSection(
  'bench:deploy',
  `CPU time and peak memory of a whole job on a fresh runner, for two tags. A later release is the median of ${RUNS}.`,
  {
    2000: needing([whyNoEarlierProgram], (folder) => deployRows(folder, 2_000)),
    20000: needing([whyNoEarlierProgram], (folder) => deployRows(folder, 20_000)),
    history: (folder) => historyRows(folder, 300, 300),
    long: (folder) => historyRows(folder, 3_000, 1),
  },
);
