/** What a CI job's first command costs on a fresh runner, beside the same command once more. */
import { mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess } from '../test/support/anchor.js';
import { Device } from '../test/support/device.js';
import { median, row, run, type Row } from './measure.js';

const WN = join(import.meta.dirname, '../bin/wn.js');
const DRAW = ['set', 'counters.md', 'build++', '--strong', '--ticket', 'env:WN_TICKET'];
const RUNNERS = 21;

export async function firstJobRows(folder: string): Promise<Row[]> {
  const anchor = await AnchorProcess.start(join(folder, 'anchor'));
  try {
    const [desk, ticket] = [new Device(join(folder, 'desk'), 'desk'), join(folder, 'ticket')];
    desk.write('counters.md', '---\nbuild: 0\n---\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'counters']);
    await desk.json(['anchors', 'add', anchor.address, '--timeout', '60s']);
    await desk.json(['invite', '--act', 'write,strong', '--out', ticket]);
    await desk.json(['sync']);
    const pairs = Array.from({ length: RUNNERS }, () =>
      drawTwice(mkdtempSync(join(folder, 'runner-')), readFileSync(ticket, 'utf8').trim()),
    );
    const first = Math.round(median(pairs.map((pair) => pair[0])));
    const second = Math.round(median(pairs.map((pair) => pair[1])));
    const measure = 'a job draws a number on a fresh runner, CPU';
    return [row(measure, `${first} ms`, `a second job ${second} ms`, first / second)];
  } finally {
    await anchor.stop('SIGTERM');
  }
}

/** The runner has no home folder, and an empty temporary one. */
function drawTwice(runner: string, ticket: string): readonly [number, number] {
  mkdirSync(join(runner, 'tmp'));
  const variables = [`PATH=${process.env['PATH']}`, 'HOME=/proc/none', `TMPDIR=${runner}/tmp`];
  const line = ['env', '-i', ...variables, `WN_TICKET=${ticket}`, process.execPath, WN, ...DRAW];
  const cpuMs = (): number => run(line, { cwd: runner }).cpuMs;
  return [cpuMs(), cpuMs()];
}
