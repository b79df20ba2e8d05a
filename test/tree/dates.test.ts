import assert from 'node:assert/strict';
import { parseDate, parseRelativeTimeMs } from '../../src/tree/fields/dates.js';

const HOUR = 3_600_000;

describe('tree/dates', () => {
  const noon = Date.UTC(2026, 10, 20, 12);
  for (const [text, ms] of [
    ['2026-11-20', noon - 12 * HOUR],
    ['2026-11-20T12:00', noon],
    ['2026-11-20 12:00', noon],
    ['2026-11-20T12:00Z', noon],
    ['2026-11-20T12:00:30Z', noon + 30_000],
    ['2026-11-20T12:00:30.5Z', noon + 30_500],
    ['2026-11-20T12:00:30.123456Z', noon + 30_123],
    ['2026-11-20T12:00+02:00', noon - 2 * HOUR],
    ['2026-11-20T12:00-0530', noon + 5.5 * HOUR],
    ['2026-11-20 14:00:00 +0200', noon],
    ['2026-11-20 14:00 +02:00', noon],
    ['2026-11-20 14:00:00+02', noon],
    ['2026-11-20 07:00:00 -5', noon],
    ['2026-11-20 12:00:00 Z', noon],
    ['2026-11-20 12:00:00 UTC', noon],
    ['2026-11-20t12:00:00z', noon],
    ['2026-11-20  12:00:00,5', noon + 500],
    ['2026-9-5 9:05', Date.UTC(2026, 8, 5, 9, 5)],
    ['2026/11/20 12:00', noon],
    ['Friday, November 20th 2026, 12:00:00 pm', noon],
    ['Friday, November 20th 2026, 12:00:05 am', noon - 12 * HOUR + 5_000],
    ['November 20, 2026', noon - 12 * HOUR],
    ['20 Nov 2026', noon - 12 * HOUR],
    ['May 3rd 2026, 1:07 PM', Date.UTC(2026, 4, 3, 13, 7)],
    ['20.11.2026', noon - 12 * HOUR],
    ['1.2.2026 9:05', Date.UTC(2026, 1, 1, 9, 5)],
    ['20/11/2026', noon - 12 * HOUR],
    ['11/20/2026 12:00 PM', noon],
    ['05/05/2026', Date.UTC(2026, 4, 5)],
    ['2026.11.20', noon - 12 * HOUR],
    ['2026-11-20 3:30pm', noon + 3.5 * HOUR],
    ['20-Nov-2026', noon - 12 * HOUR],
    ['20th of November 2026, 3 p.m.', noon + 3 * HOUR],
    ['Sept. 5, 2026', Date.UTC(2026, 8, 5)],
    ['November 20, 2026 at 12:00', noon],
    ['Fri, 20 Nov 2026 13:00:00 +0100', noon],
    ['Fri, 20 Nov 2026 12:00:00 GMT', noon],
    ['Thu Nov  5 12:00:00 UTC 2026', Date.UTC(2026, 10, 5, 12)],
    ['Fri Nov 20 13:00:00 2026 +0100', noon],
    ['Fri Nov 20 2026 13:00:00 GMT+0100 (Central European Standard Time)', noon],
    ['2026-11-20 13:00:00 +0100 CET', noon],
    ['2024-02-29', Date.UTC(2024, 1, 29)],
    ['0001-01-01', -62_135_596_800_000],
  ] as const) {
    it(`reads ${text}`, () => assert.equal(parseDate(text), ms));
  }

  const wrong = [
    '',
    '1',
    '2026',
    '2026-11',
    '2026-13-01',
    '2026-02-30',
    '2025-02-29',
    '2026-11-20T25:00',
  ];
  for (const text of [
    ...wrong,
    '2026-11-20T',
    '11.20.2026',
    'tomorrow',
    '2026-11-20x',
    '2026-00-10',
    '2026/11-20',
    '01/02/2026',
    '13/13/2026',
    '20/11/26',
    '2026-11-20 12',
    '2026-11-20 +0200',
    '2026-11-20 12:00 CET',
    'Foo 20, 2026',
    'May 32, 2026',
    'May 3 2026, 13:00 pm',
    'chapter 3 2026',
  ]) {
    it(`takes ${JSON.stringify(text)} for no date`, () => assert.equal(parseDate(text), null));
  }

  for (const [text, ms] of [
    ['7d', 7 * 24 * HOUR],
    ['2w', 14 * 24 * HOUR],
    ['1h30m', 1.5 * HOUR],
    ['500ms', 500],
    ['1.5h', 1.5 * HOUR],
    ['2h ago', -2 * HOUR],
  ] as const) {
    it(`reads ${text}`, () => assert.equal(parseRelativeTimeMs(text), ms));
  }

  for (const text of ['', '7', 'd', '7 d', '-7d', '7d  ago', '7y', '1h 30m', '12345678901d']) {
    it(`takes ${JSON.stringify(text)} for no span`, () =>
      assert.equal(parseRelativeTimeMs(text), null));
  }
});
