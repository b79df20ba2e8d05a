/**
 * Chooses the traces that the tests replay: for each seeded fault, the history in which Spin
 * finds it, played under the real rules; and some random histories, chosen for what they cover.
 */
import { Seeded } from '../sim/random.js';
import { FAULTS, type SeededFault, type Spin } from './spin.js';
import { COPIES, formatTrace, type PlayedStep, type Step } from './trace.js';

const CANDIDATES = 200;
const RANDOM_TRACES = 12;
const ATTEMPTS = 90;

/** Steps that are seldom possible are tried more often. */
const DEVICE_WEIGHTS = {
  SET: 2,
  ADD: 1,
  REMOVE: 1,
  SET_STRONG: 1,
  FREE: 4,
  CLAIM: 3,
  SET_TOKEN: 4,
  ADD_TOKEN: 2,
  EDIT_TOKEN: 3,
  RELEASE: 2,
  SYNC: 3,
  SEND: 5,
  ASK: 14,
  STOP: 2,
};

function times(count: number, step: Step): Step[] {
  return Array.from({ length: count }, () => step);
}

const STEPS: readonly Step[] = [
  ...(['ann', 'ben'] as const).flatMap((who) =>
    Object.entries(DEVICE_WEIGHTS).flatMap(([what, weight]) => times(weight, { who, what })),
  ),
  ...times(2, { who: 'ann', what: 'UNBUNDLE' }),
  ...times(3, { who: 'ann', what: 'UNBUNDLE_STRIPPED' }),
  ...times(6, { who: 'hub', what: 'EXPIRE' }),
];

/** Conflicts show only where both sides have arrived, so each trace ends with all that can travel. */
const ENDING: readonly Step[] = [
  { who: 'ann', what: 'SEND' },
  { who: 'ann', what: 'ASK' },
  { who: 'ben', what: 'SEND' },
  { who: 'ben', what: 'ASK' },
  { who: 'ben', what: 'STOP' },
  { who: 'ben', what: 'SYNC' },
  { who: 'ann', what: 'SYNC' },
  { who: 'ben', what: 'SYNC' },
  { who: 'ann', what: 'UNBUNDLE' },
];

/** Throws if the real rules break a property, which a long history can show and a search can't. */
export function playRealRules(spin: Spin, script: readonly Step[]): readonly PlayedStep[] {
  const { steps, broken } = spin.play(script);
  if (broken !== null) throw new Error(`property ${broken} fails:\n${formatTrace(steps)}`);
  return steps;
}

export function randomHistory(spin: Spin, seed: number): readonly PlayedStep[] {
  const random = new Seeded(seed);
  const script = Array.from({ length: ATTEMPTS }, () => random.pick(STEPS));
  // Little can happen after a revocation, so most histories have none.
  const revoking = random.chance(0.25) ? withRevocation(script, random) : script;
  return playRealRules(spin, [...revoking, ...ENDING]);
}

/**
 * If Ann replaces a value of Ben's that becomes void, the program also lists the value before his
 * (`src/crdt/register.ts`). The model leaves that out, so here Ann sets none after she read a bundle.
 */
function withRevocation(script: readonly Step[], random: Seeded): readonly Step[] {
  const bundleAt = script.findIndex(({ what }) => what.startsWith('UNBUNDLE'));
  return script
    .filter(({ who, what }, at) => at < bundleAt || who !== 'ann' || what !== 'SET')
    .toSpliced(random.int(0, ATTEMPTS / 2), 0, { who: 'hub', what: 'REVOKE' });
}

/** Spin's first counterexample takes detours. Leaves out every step that the failure doesn't need. */
function shortCounterexample(spin: Spin, fault: SeededFault): readonly Step[] {
  let { steps } = spin.search(fault);
  for (let at = steps.length - 1; at >= 0; at--) {
    const shorter = spin.play(steps.toSpliced(at, 1), fault);
    if (shorter.broken === null || shorter.steps.length >= steps.length) continue;
    steps = shorter.steps;
    at = steps.length;
  }
  return steps;
}

/** The situations in a history: how each command ended, and what each step made a copy list. */
export function situationsIn(steps: readonly PlayedStep[]): ReadonlySet<string> {
  const situations = new Set<string>();
  const commands = new Map<string, string>();
  for (const [index, { who, what, outcome, views }] of steps.entries()) {
    const isLater = ['SEND', 'ASK', 'STOP'].includes(what);
    if (!isLater) commands.set(who, what);
    const step = isLater ? `${what} of ${commands.get(who)}` : what;
    situations.add(`${step}: ${outcome}`);
    for (const [copy, view] of views.entries()) {
      const before = steps[index - 1]?.views[copy] ?? view;
      const place = `${step} at ${COPIES[copy] === who ? 'its own copy' : 'the hub'}`;
      if ((view.file === null) !== (before.file === null)) {
        situations.add(`${place}: ${view.file === null ? 'deleted' : 'restored'}`);
      }
      if ((view.file?.count ?? Infinity) < (before.file?.count ?? 0)) situations.add('void count');
      for (const list of ['lostValues', 'lostDeletes', 'lateWork'] as const) {
        const growth = Math.sign(view[list].length - before[list].length);
        if (growth !== 0) situations.add(`${place}: ${list} ${growth}`);
      }
    }
  }
  return situations;
}

export function traceNameOf({ name }: SeededFault): string {
  return `fault-${name.toLowerCase().replaceAll('_', '-')}`;
}

/** The traces by name. `spin` must be compiled. */
export function generateTraces(spin: Spin): ReadonlyMap<string, string> {
  const chosen = new Map<string, readonly PlayedStep[]>();
  for (const fault of FAULTS) {
    const script = [...shortCounterexample(spin, fault), ...ENDING];
    chosen.set(traceNameOf(fault), playRealRules(spin, script));
  }
  const candidates = Array.from({ length: CANDIDATES }, (_, seed) => {
    const steps = randomHistory(spin, seed);
    return { seed, steps, situations: [...situationsIn(steps)] };
  });
  for (let round = 0; round < RANDOM_TRACES; round++) {
    const covered = new Set([...chosen.values()].flatMap((steps) => [...situationsIn(steps)]));
    const gainOf = ({ situations }: (typeof candidates)[number]): number =>
      situations.filter((situation) => !covered.has(situation)).length;
    const best = candidates.reduce((a, b) => (gainOf(b) > gainOf(a) ? b : a));
    chosen.set(`seed-${best.seed}`, best.steps);
  }
  return new Map([...chosen].map(([name, steps]) => [name, formatTrace(steps)]));
}
