/** 500 servers follow a tag at three anchors, and a job waits for them. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { peakOf } from '../../test/support/usage.js';
import { median, type Row } from '../measure.js';
import { Company } from './company.js';
import { amount, limited, plain } from './figures.js';

const SERVERS = 500;
const RELEASES = 5;
const TAG = 'live';

export function measureServers(folder: string): Promise<Row[]> {
  return Company.run(folder, { members: SERVERS, anchors: 3, tag: TAG }, async (company) => {
    const { anchors, desk, members } = company;
    const ticket = join(folder, 'job.ticket');
    await desk.json(['invite', '--act', 'write,strong,execute', '--out', ticket]);
    await desk.json(['sync']);
    company.follow();
    await company.untilAll('all follow', ({ isFollowing }) => isFollowing);
    const [lags, waits]: [number[], number[]] = [[], []];
    let commitsAdded = 0;
    for (let release = 1; release <= RELEASES; release++) {
      desk.write('page.md', `Release ${release}.\n`);
      await desk.json(['commit', '-m', 'page']);
      const { result: staged } = await desk.json(['tag', `v${release}`]);
      await desk.json(['sync']);
      await company.untilAll(
        'all have the page',
        ({ newestCommit }) => newestCommit === staged!['commit'],
      );
      for (const member of members) member.serve(TAG, staged!['state'] as string);
      const [before, startMs] = [members[0]!.commitsReceived, performance.now()];
      const move = ['tag', '--force', TAG, `v${release}`, '--wait', '1m', '--ticket', ticket];
      const { result } = await desk.in(folder).json(move);
      const endMs = performance.now();
      const servers = result!['servers'] as readonly { status: string }[];
      assert.equal(servers.filter(({ status }) => status === 'delivered').length, SERVERS);
      lags.push(endMs - Math.max(...members.map(({ reportedMs }) => reportedMs)));
      waits.push(endMs - startMs);
      commitsAdded = members[0]!.commitsReceived - before;
    }
    const memory = Math.max(...anchors.map(({ pid }) => peakOf(pid)));
    return [
      limited(
        '500 servers: from the last hook to the end of the wait, at worst',
        Math.max(...lags),
        2_000,
        'ms',
      ),
      plain('500 servers: the whole `wn tag --wait`', amount(median(waits), 'ms')),
      plain('500 servers: commits for a release, with its move', String(commitsAdded)),
      limited('500 servers: peak memory of the largest anchor', memory / 1e6, 200, 'MB'),
    ];
  });
}
