/**
 * `npm run bench:deploy` measures what a job's release of a large build costs: `wn deploy` beside the
 * scripts of 0.7.0. Arguments choose the number of files: `2000`, `20000`.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess } from '../test/support/anchor.js';
import { Device } from '../test/support/device.js';
import { JOB_LINES, RELEASE_SH } from '../test/system/support/oldRecipe.js';
import { COLD, medianSample, row, run, type Row, type Sample } from './measure.js';
import { program } from './needs.js';
import { measureSection, needing } from './results.js';

const WN = join(import.meta.dirname, '../bin/wn.js');
const DEPLOY =
  'wn deploy dist --to site --build "$BUILD" --tag canary --tag live --ticket env:WN_TICKET';
const TAGS = ['canary', 'live'];
const CHANGED = 10;
const RUNS = 5;

/** A workspace at an anchor, with one server for each tag. */
class Site {
  private readonly servers: ChildProcess[] = [];
  private anchor: AnchorProcess | undefined;
  private readonly env: Record<string, string>;

  constructor(
    private readonly top: string,
    private readonly script: string,
  ) {
    this.env = { ...COLD, PATH: `${top}/bin:${process.env['PATH']}` };
  }

  async start(): Promise<void> {
    const { top } = this;
    mkdirSync(join(top, 'bin'), { recursive: true });
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${WN}' "$@"\n`;
    writeFileSync(join(top, 'bin/wn'), launcher, { mode: 0o755 });
    this.anchor = await AnchorProcess.start(join(top, 'anchor'));
    const desk = new Device(join(top, 'desk'), 'desk');
    desk.write('counters.md', '---\ndeployed: 0\n---\n');
    desk.write('deploy.md', 'Whoever has the claim on this file may deploy.\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'start']);
    await desk.json(['anchors', 'add', this.anchor.address, '--timeout', '60s']);
    for (const tag of TAGS) await desk.json(['tag', tag]);
    await desk.json(['invite', '--act', 'write,strong,execute', '--out', join(top, 'ticket')]);
    await desk.json(['invite', '--act', 'read', '--out', join(top, 'for-servers')]);
    await desk.json(['sync']);
    for (const tag of TAGS) {
      const options = { cwd: top, env: { ...this.env, WN_HOME: join(top, `${tag}-home`) } };
      const joins = `wn join for-servers ${tag} --config receive.tag=${tag}`;
      run(['sh', '-ec', `${joins}; wn -C ${tag} sync`], options);
      this.servers.push(
        spawn('wn', ['-C', tag, 'sync', '--follow'], { ...options, stdio: 'ignore' }),
      );
    }
  }

  /** On a fresh runner. */
  release(build: number, files: number): Sample {
    const cwd = mkdtempSync(join(this.top, 'runner-'));
    writeBuild(join(cwd, 'dist'), build, files);
    writeFileSync(join(cwd, 'release.sh'), RELEASE_SH, { mode: 0o755 });
    const WN_TICKET = readFileSync(join(this.top, 'ticket'), 'utf8').trim();
    const env = { ...this.env, WN_TICKET, BUILD: `${build}`, WN_HOME: join(cwd, 'home') };
    const sample = run(['sh', '-ec', this.script], { cwd, env });
    rmSync(cwd, { recursive: true });
    return sample;
  }

  async stop(): Promise<void> {
    for (const server of this.servers) server.kill();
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
  row(measure, shown(ours), `the scripts ${shown(peer)}`, ours.cpuMs / peer.cpuMs);

async function deployRows(folder: string, files: number): Promise<Row[]> {
  const sites = [new Site(join(folder, 'ours'), DEPLOY), new Site(join(folder, 'peer'), JOB_LINES)];
  try {
    for (const site of sites) await site.start();
    const [first, ...later] = Array.from({ length: RUNS + 1 }, (_, at) =>
      sites.map((site) => site.release(at + 1, files)),
    );
    const [ours, peer] = sites.map((_, at) => medianSample(later.map((pair) => pair[at]!)));
    return [
      costRow(`the first release of ${files} files`, first![0]!, first![1]!),
      costRow(`a later one, with ${CHANGED} files changed`, ours!, peer!),
    ];
  } finally {
    for (const site of sites) await site.stop();
  }
}

await measureSection(
  'bench:deploy',
  `CPU time and peak memory of a whole job on a fresh runner, for two tags; the median of ${RUNS} later releases.`,
  Object.fromEntries(
    [2_000, 20_000].map((files) => [
      files,
      needing([program('rsync', 'rsync')], (folder) => deployRows(folder, files)),
    ]),
  ),
);
