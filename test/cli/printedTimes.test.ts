/** Each form in which wn prints a time is a revision, a span in a query, or a duration. */
import assert from 'node:assert/strict';
import { shortTime } from '../../src/app/results/authorship.js';
import { timeAgoText } from '../../src/app/results/counted.js';
import { resolveRevision } from '../../src/app/results/revision.js';
import { withRepositoryAt } from '../../src/app/workspace/repository.js';
import { repositoryLocationAt } from '../../src/app/workspace/location.js';
import { showDay, showShortDate, showTimeAgo } from '../../src/board/page/parts/time.js';
import { hlcMs } from '../../src/core/model/hlc.js';
import { gitDatePrinter } from '../../src/core/text/gitDate.js';
import { parseSpanInWords } from '../../src/core/text/gitTime.js';
import { localTimeText, relativeTimeText } from '../../src/core/text/localTime.js';
import { workspaceOfOne } from '../commands/machine.js';
import { durationText, roundDuration } from '../../src/core/text/durations.js';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const NOW = Date.UTC(2026, 10, 20, 12, 34, 56);
const AGES = [0, 45_000, 5 * MINUTE, 61 * MINUTE, 5 * HOUR, DAY, 12 * DAY, 100 * DAY, 800 * DAY];

const iso = (ms: number) => new Date(ms).toISOString();
const ofGit = (form: string) => (ms: number) => gitDatePrinter(form, NOW)(iso(ms));
/** Words round to their unit, and a day without a zone may be one of UTC. */
const inWords = (age: number) => Math.max(MINUTE, age / 2);

const FORMS: readonly (readonly [(ms: number) => string, (age: number) => number])[] = [
  [(ms) => relativeTimeText(ms, NOW), inWords],
  [(ms) => timeAgoText(NOW - ms), inWords],
  [(ms) => showTimeAgo(iso(ms), NOW), inWords],
  [(ms) => showShortDate(iso(ms), NOW), () => 2 * DAY],
  [(ms) => showDay(iso(ms), NOW), () => 2 * DAY],
  [(ms) => localTimeText(ms), () => MINUTE],
  [(ms) => localTimeText(ms, 'second'), () => 1_000],
  [(ms) => shortTime(iso(ms)), () => MINUTE],
  [iso, () => 1],
  ...['default', 'iso', 'iso-strict', 'rfc', 'unix', 'raw'].map(
    (form) => [ofGit(form), () => 1_000] as const,
  ),
  ...['local', 'short'].map((form) => [ofGit(form), () => 2 * DAY] as const),
];

describe('cli: the times that wn prints', () => {
  it('are revisions', async () => {
    const { desk, dispose } = await workspaceOfOne({});
    await withRepositoryAt(
      desk.context(),
      repositoryLocationAt(desk.folder)!,
      async ({ replica }) => {
        const msOf = async (text: string) =>
          hlcMs((await resolveRevision(replica, text, NOW)).time);
        for (const [print, tolerance] of FORMS) {
          for (const age of AGES) {
            const text = print(NOW - age);
            assert.ok(Math.abs((await msOf(text)) - (NOW - age)) < tolerance(age), text);
          }
        }
        for (const ahead of [MINUTE - 1, 5 * MINUTE, HOUR, 3 * DAY])
          assert.ok(Math.abs((await msOf(relativeTimeText(NOW + ahead, NOW))) - NOW - ahead) <= 1);
        for (const text of ['5 mon ago', 'in', '31 Feb', '5 min ago ago'])
          await assert.rejects(msOf(text), { code: 'usage' }, text);
      },
    ).finally(dispose);
  });

  it('are spans in a query', async () => {
    const due = (age: number) => `---\nseen: ${iso(Date.now() - age)}\n---\n`;
    const { desk, dispose } = await workspaceOfOne({ 'new.md': due(MINUTE), 'old.md': due(HOUR) });
    const { items } = await desk.ok('list', 'seen > 30 min ago').finally(dispose);
    assert.deepEqual(
      items.map(({ path }: { path: string }) => path),
      ['new.md'],
    );
  });

  it('are spans in three styles', () => {
    const spans = [-5_000, 1_900, 61_000, 2 * HOUR - 1, HOUR + 59_000, 49 * HOUR];
    const texts = (style: 'long' | 'short' | 'narrow') =>
      spans.map((ms) => durationText(ms, style, 2)).join();
    assert.equal(texts('narrow'), '0s,1s,1m1s,1h59m,1h,2d1h');
    assert.equal(texts('short'), '0 s,1 s,1 min 1 s,1 hour 59 min,1 hour,2 days 1 hour');
    assert.equal(
      texts('long'),
      '0 seconds,1 second,1 minute 1 second,1 hour 59 minutes,1 hour,2 days 1 hour',
    );
    assert.equal(durationText(2 * HOUR - 1, 'long'), '1 hour');
    assert.equal(durationText(roundDuration(2 * HOUR - 1), 'long'), '2 hours');
  });

  it('are durations', () => {
    const texts = ['15 minutes', '5 min', 'in 3 days', '1 hour', '2 months', '5 min ago'];
    assert.deepEqual(texts.map(parseSpanInWords), [
      15 * MINUTE,
      5 * MINUTE,
      3 * DAY,
      HOUR,
      null,
      null,
    ]);
  });
});
