/** The consensus group refuses, or can't be reached. The hints lead to a decision. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { removeFolder } from '../conform/tempdir.js';
import { eventually } from '../support/anchor.js';
import { expectFollowed } from './followHints.js';
import { Machine, type Json } from './machine.js';
import { recoverable } from './recoverable.js';
import { deafen, unheard } from './unheard.js';

const HOUR_MS = 3_600_000;
const BRIEFLY = '--timeout 200ms';

describe('a hint on the group', function () {
  this.timeout(20_000);
  const { now } = Date;
  const { hrtime } = process;
  let root: string;
  let desk: Machine;
  let lap: Machine;
  let end = (): void => undefined;

  beforeEach(async () => {
    ({ root, desk, lap } = await recoverable('write,strong'));
  });
  afterEach(() => {
    end();
    end = () => undefined;
    Date.now = now;
    process.hrtime = hrtime;
    removeFolder(root);
  });

  const away = (): void => renameSync(desk.folder, `${desk.folder}-away`);
  const back = (): void => renameSync(`${desk.folder}-away`, desk.folder);
  const hear = (): void => end();
  const deaf = (isAsked: boolean) => async (): Promise<void> => {
    end = await deafen({ isAsked });
  };

  /** Calls `before` and `after` around each request that this process sends to the group. */
  async function aroundRequests(before: () => void, after: () => void): Promise<void> {
    const { ConsensusClient } = await import('../../src/app/group/client.js');
    const { settle } = ConsensusClient.prototype;
    ConsensusClient.prototype.settle = async function (...asked) {
      before();
      try {
        return await settle.apply(this, asked);
      } finally {
        after();
      }
    };
    end = () => {
      ConsensusClient.prototype.settle = settle;
    };
  }

  it('leads to an answer once the group is there again', async () => {
    await expectFollowed(lap, [
      away,
      [
        `claim tasks/1.md ${BRIEFLY}`,
        'no_quorum',
        /make ordinary commits meanwhile/,
        'set tasks/1.md by=lap',
      ],
      [
        `claim tasks/1.md ${BRIEFLY}`,
        'no_quorum',
        /try again later/,
        () => {
          back();
          return 'claim tasks/1.md';
        },
      ],
      deaf(true),
      ['renew tasks/1.md', 'unknown_outcome', /run the same command again/, hear],
      async () => {
        for (const path of ['tasks/2.md', 'tasks/3.md']) {
          await unheard(lap, 'set', path, 'by=lap', '--strong');
        }
      },
      away,
      [
        `commit --resume ${BRIEFLY}`,
        'unknown_outcome',
        /run wn commit --resume again once the group can be reached/,
        () => {
          back();
          return 'commit --resume';
        },
      ],
    ]);
    for (const path of ['tasks/2.md', 'tasks/3.md']) assert.match(lap.read(path), /^by: lap$/m);
  });

  it('leads to a claim after one that was late, lost or taken back', async () => {
    const path = 'tasks/1.md';
    const takeBack = async (): Promise<void> => {
      const { token } = await eventually('a claim', async () => {
        const { failure } = await desk.run('release', path);
        const [, token] = /wn release --token (\d+)/.exec(failure?.hint ?? '') ?? [];
        return token !== undefined && { token };
      });
      await desk.ok('release', '--token', token);
    };
    let taken = Promise.resolve();
    await expectFollowed(lap, [
      () => unheard(lap, 'claim', path),
      takeBack,
      ['commit --resume', 'fenced', /claim it again if it is free: wn claim PATH/, `claim ${path}`],
      [`release ${path}`],
      () => unheard(lap, 'claim', path),
      takeBack,
      () => unheard(lap, 'set', 'tasks/2.md', 'by=lap', '--strong'),
      async () => {
        const { failure, result } = await lap.run('commit', '--resume');
        assert.deepEqual(
          [failure?.code, failure?.hint, result.settled.map(({ ok }: Json) => ok)],
          ['fenced', 'the result lists the answer to each', [false, true]],
        );
      },
      () => void (taken = takeBack()),
      [
        `claim ${path} --for 9s -- sleep 60`,
        'fenced',
        /look at it before you claim it again/,
        `show ${path}`,
      ],
      () => taken,
      () => {
        let lateMs = 0;
        process.hrtime = Object.assign(
          () => {
            const [seconds, nanoseconds] = hrtime();
            return [seconds + lateMs / 1_000, nanoseconds] as [number, number];
          },
          { bigint: hrtime.bigint },
        );
        return aroundRequests(
          () => undefined,
          () => void (lateMs += 900),
        );
      },
      [
        `claim ${path} --for 1s -- true`,
        'fenced',
        /claim for longer: --for 1m/,
        `claim ${path} --for 1m -- true`,
      ],
    ]);
  });

  it('leads past a refusal', async () => {
    const bot = new Machine(root, 'bot');
    await desk.ok('clone', '.', bot.folder, '--as', 'bot', '--act', 'write,strong');
    const { token } = await desk.ok('claim', 'tasks/1.md');
    const release = `release --token ${token}`;
    await expectFollowed(
      bot,
      [[release, 'conflict', /an administrator of the folder can release it, too/, release]],
      desk,
    );
    await expectFollowed(bot, [
      [
        'set tasks/2.md k=1 --strong --expect tasks/1.md#status=done',
        'conflict',
        /look at it \(wn show\), then decide again/,
        'show tasks/1.md',
      ],
      ['set tasks/2.md k=1 --strong --expect tasks/1.md#status=todo'],
      () => {
        const ahead = (): number => now() + HOUR_MS;
        Date.now = ahead;
        // The clock of the group is right.
        return aroundRequests(
          () => (Date.now = now),
          () => (Date.now = ahead),
        );
      },
      [
        'claim tasks/1.md',
        'clock',
        /set this clock if it is wrong/,
        () => {
          end();
          Date.now = now;
        },
      ],
    ]);
  });

  it('leads to the history that a request needs', async () => {
    const ticket = join(root, 'admin');
    await desk.ok('invite', '--act', 'write,strong,admin', '--via', desk.folder, '--out', ticket);
    await lap.ok('join', ticket, lap.folder);
    await desk.ok('new', 'late/new.md');
    const { token } = await desk.ok('claim', 'late/new.md');
    const release = `release --token ${token}`;
    await expectFollowed(lap, [
      [release, 'not_found', /first fetch the rest of the history: wn pull/, 'pull'],
      [release],
    ]);
  });

  it('leads to a group that goes on after its voters are lost', async () => {
    const bot = new Machine(root, 'bot');
    await desk.ok('clone', '.', bot.folder, '--as', 'bot', '--act', 'write,strong');
    await bot.ok('remote', 'add', 'lap', lap.folder);
    const recover = `anchors recover ${BRIEFLY}`;
    await deaf(false)();
    const { failure } = await lap.run('set', 'tasks/1.md', 'by=lap', '--strong');
    assert.equal(failure?.code, 'unknown_outcome');
    hear();
    await desk.ok('device', 'revoke', 'lap');
    await desk.ok('bundle', join(root, 'bundle'));
    away();
    await expectFollowed(lap, [
      ['unbundle ../bundle'],
      [
        `${recover} --key ../key`,
        'denied',
        /give it one first, with the same key: wn recover --key FILE/,
        'recover --key ../key',
      ],
      [recover, 'denied', /or give --key FILE/, `${recover} --key ../key`],
      [
        'commit --resume',
        'conflict',
        /if your files don’t hold its changes, run the command again/,
        'set tasks/1.md by=lap --strong',
      ],
    ]);
    await expectFollowed(bot, [
      ['claim tasks/2.md', 'conflict', /run the same command again/, 'claim tasks/2.md'],
    ]);
  });
});
