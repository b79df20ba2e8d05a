/** 2,000 members on three anchors that are 150 ms apart. The laptop is 10 ms from the first. */
import assert from 'node:assert/strict';
import { withoutAnchorSecret } from '../../src/app/remotes/connect/address.js';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { AnchorProcess } from '../../test/support/anchor.js';
import type { Device } from '../../test/support/device.js';
import { peakOf } from '../../test/support/usage.js';
import { DelayProxy } from '../delayProxy.js';
import { median, row, type Row } from '../measure.js';
import { Company } from './company.js';
import { amount, limited, plain } from './figures.js';

const MEMBERS = 2_000;
const [NEAR_MS, FAR_MS] = [10, 150];
const SYNCS = 7;
/** One process does the logins of all stand-ins, so they arrive in groups. */
const ARRIVING_AT_ONCE = 300;

export function measureThreeAnchors(folder: string): Promise<Row[]> {
  return Company.run(folder, { members: MEMBERS, anchors: 3 }, async (company) => {
    const { anchors, members, lap, far } = company;
    const near = new DelayProxy();
    [near.roundTripMs, far.roundTripMs] = [NEAR_MS, FAR_MS];
    try {
      const name = await moveCloser(lap, anchors[0]!, await near.forward(company.ports[0]!));
      const rows = [await compareSyncs(lap, name, false), await compareSyncs(lap, name, true)];
      for (let first = 0; first < MEMBERS; first += ARRIVING_AT_ONCE) {
        const group = members.slice(first, first + ARRIVING_AT_ONCE);
        company.follow(group);
        await company.untilAll('all follow', ({ isFollowing }) => isFollowing, group);
      }
      return [...rows, memoryOf(anchors, 'of three'), ...(await loseOne(company))];
    } finally {
      near.close();
    }
  });
}

/** Gives the device an address of the anchor that has this port. Returns the remote's name. */
async function moveCloser(
  device: Device,
  { address }: AnchorProcess,
  port: number,
): Promise<string> {
  const { result } = await device.json(['remote', 'list']);
  const remotes = result!['items'] as readonly { name: string; url: string }[];
  const { name, url } = remotes.find((each) =>
    each.url.startsWith(withoutAnchorSecret(address).split('@')[0]!),
  )!;
  const closer = url.replace(/@[\d.:]+/, `@127.0.0.1:${port}`);
  await device.json(['remote', 'set-url', name, closer]);
  return name;
}

let notes = 0;

/** Alternates between a sync with all remotes and one that names the near anchor. */
async function compareSyncs(lap: Device, near: string, sends: boolean): Promise<Row> {
  const timeMs = async (...line: string[]): Promise<number> => {
    if (sends) await lap.json(['new', `notes/${++notes}.md`, '--body', 'One line.']);
    const startMs = performance.now();
    await lap.json(line);
    return performance.now() - startMs;
  };
  const [all, one]: [number[], number[]] = [[], []];
  while (all.length < SYNCS) {
    all.push(await timeMs('sync'));
    one.push(await timeMs('sync', near));
  }
  return row(
    `2,000: \`wn sync\` that ${sends ? 'sends a commit' : 'has nothing to send'}`,
    amount(median(all), 'ms'),
    `with the near anchor only: ${amount(median(one), 'ms')}`,
    median(all) / median(one),
  );
}

/** Destroys the laptop's anchor as soon as a sync has finished. Throws if anybody lacks a commit. */
async function loseOne(company: Company): Promise<Row[]> {
  const { anchors, desk, lap, members } = company;
  const [lost, ...left] = anchors as [AnchorProcess, ...AnchorProcess[]];
  const expected = members[0]!.commitsReceived + 1;
  lap.write('last.md', 'Written just before the loss.\n');
  await lap.json(['sync', '-m', 'last']);
  await lost.stop('SIGKILL');
  rmSync(lost.root, { recursive: true });
  const seconds = await company.untilAll(
    'all follow another anchor, and have the last commit',
    ({ isFollowing, port, commitsReceived }) =>
      isFollowing && port !== company.ports[0] && commitsReceived >= expected,
  );
  await desk.json(['sync']);
  assert.ok(existsSync(join(desk.root, 'last.md')), 'the last commit was lost');
  return [
    plain(
      '2,000: an anchor is destroyed right after a sync',
      `all follow the others and have that commit after ${amount(seconds, 's')}`,
    ),
    memoryOf(left, 'of the two that are left'),
  ];
}

function memoryOf(anchors: readonly AnchorProcess[], which: string): Row {
  const most = Math.max(...anchors.map(({ pid }) => peakOf(pid)));
  return limited(`2,000: peak memory of the largest anchor ${which}`, most / 1e6, 500, 'MB');
}
