/** What a worker believes of an offer. The anchor that makes it has no right to execute. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openLedger } from '../../src/app/workspace/ledger.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { findJobOrThrow } from '../../src/jobs/client/findByName.js';
import {
  commandJobSpec,
  submitJobFile,
  submitJobsInOneCommit,
} from '../../src/jobs/client/submit.js';
import { OfferMaker } from '../../src/jobs/dispatch/makeOffer.js';
import { OfferChecker } from '../../src/jobs/worker/checkOffer.js';
import type { ReceivedOffer } from '../../src/jobs/worker/leaderConnection.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext, type MemoryContext } from '../cli/memory.js';
import { Machine, workspaceOfOne } from './machine.js';

const DAY_MS = 86_400_000;

describe('an offer', function () {
  let desk: Machine;
  let dispose: () => void;
  const contexts: MemoryContext[] = [];

  async function open({ folder, home }: Machine, aheadMs = 0) {
    const clock = { ...nodeClock, wallMs: () => nodeClock.wallMs() + aheadMs };
    const env = { WN_HOME: home, CI: 'true' };
    const context = memoryContext({ cwd: folder, env, clock, lockTimeoutMs: 9_000 });
    contexts.push(context);
    return { context, repository: await openCurrentRepository(context) };
  }

  async function member(name: string, rights: string): Promise<Machine> {
    const [ticket, machine] = [join(desk.root, `ticket-${name}`), new Machine(desk.root, name)];
    await desk.ok(
      'invite',
      '--act',
      rights,
      '--expires',
      '1d',
      '--via',
      desk.folder,
      '--out',
      ticket,
    );
    await machine.ok('join', ticket, machine.folder);
    return machine;
  }

  /** Offers a job whether it may run or not, and returns what a worker reads from the offer. */
  async function offered(
    name: string,
    forge = (offer: ReceivedOffer): ReceivedOffer => offer,
    aheadMs = 0,
  ) {
    const { replica } = (await open(desk, aheadMs)).repository;
    const ledger = await openLedger(replica);
    const found = findJobOrThrow(replica, name);
    const { offer, submission } = new OfferMaker(replica, ledger).make(found)!;
    assert.notEqual(offer.entries, null);
    return { found, read: new OfferChecker(replica).read(ledger, forge({ ...offer, submission })) };
  }

  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({}));
    await desk.ok('job', 'submit', '--key', 'keyed', '--', 'echo', 'harmless');
    await desk.ok('job', 'submit', '--name', 'plain', '--env', 'A=b', '--', 'echo', 'harmless');
    await desk.ok('job', 'submit', '--name', 'again', '--', 'true');
    await desk.ok('job', 'cancel', 'again');
    await desk.ok('job', 'retry', 'again');
  });
  after(async () => {
    for (const context of contexts) await closeRepositorySession(context);
    dispose();
  });

  it('gives the same job as the copy', async () => {
    for (const name of ['plain', 'keyed', 'again']) {
      const { found, read } = await offered(name);
      assert.deepEqual({ ...read?.job, submittedMs: 0 }, { ...found.job, submittedMs: 0 });
      assert.equal(read?.decidedAt, found.decidedAt);
    }
  });

  it('gives each job of a commit its own command, and none under another job’s name', async () => {
    const { context, repository } = await open(desk);
    const { replica } = repository;
    const names = Array.from({ length: 20 }, (_, at) => `many${at}`);
    const terms = { isKey: false, program: null, timeoutMs: 5_000 };
    const jobs = names.map((name) => ({
      ...terms,
      name,
      run: commandJobSpec(replica, ['echo', name], {}),
    }));
    await submitJobsInOneCommit(context, repository, jobs);
    const ledger = await openLedger(replica);
    const [maker, checker] = [new OfferMaker(replica, ledger), new OfferChecker(replica)];
    for (const name of names) {
      const { offer, submission } = maker.make(findJobOrThrow(replica, name))!;
      assert.deepEqual(checker.read(ledger, { ...offer, submission })?.job.command, ['echo', name]);
      assert.ok(submission!.run.payloads[0]!.byteLength < 2_000, 'it carries all jobs');
      const other = name === 'many0' ? 'many1' : 'many0';
      assert.equal(checker.read(ledger, { ...offer, submission, name: other }), null);
    }
  });

  it('isn’t made for a job whose state has changed since it was read', async () => {
    await desk.ok('job', 'submit', '--name', 'late', '--', 'true');
    const { replica } = (await open(desk)).repository;
    const found = findJobOrThrow(replica, 'late');
    await desk.ok('job', 'cancel', 'late');
    replica.catchUp();
    assert.equal(new OfferMaker(replica, await openLedger(replica)).make(found), null);
  });

  it('is refused with another command or name, or without its certificate', async () => {
    const altered = (bytes: Uint8Array): Uint8Array =>
      Buffer.from(Buffer.from(bytes).toString('latin1').replace('harmless', 'HARMFUL!'), 'latin1');
    const forgeries: readonly [string, (offer: ReceivedOffer) => ReceivedOffer][] = [
      ['plain', (offer) => ({ ...offer, name: 'other' })],
      [
        'plain',
        (offer) => {
          const { run, caps } = offer.submission!;
          return {
            ...offer,
            submission: { caps, run: { ...run, payloads: run.payloads.map(altered) } },
          };
        },
      ],
      [
        'keyed',
        (offer) => ({
          ...offer,
          entries: offer.entries!.map((proof) => ({
            ...proof,
            entry: { ...proof.entry, data: altered(proof.entry.data) },
          })),
        }),
      ],
      [
        'again',
        (offer) => ({
          ...offer,
          entries: offer.entries!.map((proof) => ({
            ...proof,
            certificate: { ...proof.certificate, signatures: [] },
          })),
        }),
      ],
    ];
    for (const [name, forge] of forgeries) assert.equal((await offered(name, forge)).read, null);
  });

  it('is refused if a device without the right made the job, or queued it again', async () => {
    const lap = await member('lap', 'write,strong');
    const { context, repository } = await open(lap);
    const run = commandJobSpec(repository.replica, ['true'], {});
    await submitJobFile(context, repository, {
      name: 'forged',
      isKey: false,
      run,
      program: null,
      timeoutMs: 5_000,
    });
    await lap.ok('push');
    await lap.ok('set', '--strong', 'jobs/again.md', 'state=queued', 'failures=0');
    for (const name of ['forged', 'again']) {
      const { found, read } = await offered(name);
      assert.equal(read, null);
      assert.match(found.refusal ?? '', /no right to execute/);
    }
  });

  it('is refused once its submitter’s right has expired or is revoked', async () => {
    const ci = await member('ci', 'write,strong,execute');
    await ci.ok('job', 'submit', '--name', 'theirs', '--', 'true');
    await ci.ok('push');
    assert.notEqual((await offered('theirs')).read, null);
    assert.equal((await offered('theirs', undefined, 2 * DAY_MS)).read, null, 'it has expired');
    await desk.ok('device', 'revoke', 'ci');
    assert.equal((await offered('theirs')).read, null);
  });
});
