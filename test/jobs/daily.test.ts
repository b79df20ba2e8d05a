import assert from 'node:assert/strict';
import { nextDailyMs } from '../../src/jobs/triggers/daily.js';

describe('the next time of a daily trigger', () => {
  for (const [what, time, zone, after, next] of [
    ['today', '03:00', 'UTC', '2027-01-09T02:59:59Z', '2027-01-09T03:00:00Z'],
    ['tomorrow, right after a run', '03:00', 'UTC', '2027-01-09T03:00:00Z', '2027-01-10T03:00:00Z'],
    ['in its zone', '3:00', 'Asia/Kathmandu', '2027-01-09T12:00:00Z', '2027-01-09T21:15:00Z'],
    ['in the west', '23:30', 'America/St_Johns', '2027-01-10T01:00:00Z', '2027-01-10T03:00:00Z'],
    [
      'by the old clock, if it is skipped',
      '02:30',
      'Europe/Berlin',
      '2027-03-27T12:00:00Z',
      '2027-03-28T01:30:00Z',
    ],
    ['the first of two', '02:30', 'Europe/Berlin', '2027-10-30T12:00:00Z', '2027-10-31T00:30:00Z'],
    [
      'never the second of two',
      '02:30',
      'Europe/Berlin',
      '2027-10-31T00:30:01Z',
      '2027-11-01T01:30:00Z',
    ],
  ] as const)
    it(`is ${what}`, () =>
      assert.equal(nextDailyMs({ time, zone }, Date.parse(after)), Date.parse(next)));

  it('is an error in an unknown zone', () =>
    assert.throws(
      () => nextDailyMs({ time: '03:00', zone: 'Mars/Base' }, 0),
      /doesn’t know the time zone/,
    ));
});
