/** Reads a live workspace's data again, a slice each hour. Its syncs do the healing. */
import { joinTexts, printText, type UserText } from '../../core/phrase.js';
import { SCRUB_INTERVAL_MS, UpkeepBudget } from '../../repo/upkeep/api.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { damageOfCopy, damageText, healedText } from '../results/damage.js';
import { notify } from './notifications.js';
import { checkForDamage, DAMAGE_LOOK_MS, logHealing } from '../workspace/healing.js';

/** Damage that another device heals within this time needs nobody's attention. */
const NOTIFY_AFTER_MS = 10 * 60_000;

export function watchDamage(live: LiveWorkspace, log: (text: UserText) => void): void {
  const { context, repository, shared, signal } = live;
  const { clock } = context;
  const { replica, work } = repository;
  let scrubAtMs = 0;
  let known = { text: '', notifyAtMs: Infinity };
  const task = live.start(async () => {
    const reads = clock.monotonicMs() >= scrubAtMs;
    await checkForDamage(shared, {
      dir: work.dir,
      signal,
      ...(reads && { budget: new UpkeepBudget('server') }),
    });
    if (reads) scrubAtMs = clock.monotonicMs() + SCRUB_INTERVAL_MS;
    await logHealing(shared, (healed) => {
      log(healedText(healed));
      live.files.schedule();
    });
    const text = joinTexts((await live.read(() => damageOfCopy(replica))).map(damageText), '; ');
    if (printText(text) !== known.text) {
      known = {
        text: printText(text),
        notifyAtMs: text === '' ? Infinity : clock.monotonicMs() + NOTIFY_AFTER_MS,
      };
      if (text !== '') log(text);
    }
    if (clock.monotonicMs() >= known.notifyAtMs) {
      known.notifyAtMs = Infinity;
      await notify(context, repository, text);
    }
    return Math.min(scrubAtMs, known.notifyAtMs) - clock.monotonicMs();
  });
  signal.addEventListener(
    'abort',
    replica.knownDamage.listen(() => task.schedule(DAMAGE_LOOK_MS)),
  );
}
