/** Commands of `confchange/`: changes to a configuration and its members' progress. */
import {
  changeWithoutJoint,
  enterJoint,
  leaveJoint,
  type ChangedConf,
} from '../../../src/consensus/raft/confChange.js';
import { ProgressTracker } from '../../../src/consensus/raft/tracker.js';
import type { ConfChangeSingle } from '../../../src/consensus/raft/types.js';
import { WnError } from '../../../src/core/errors.js';
import { toNumber, valuesNamed, type Directive } from './datadriven.js';
import { describeConf, describeProgress } from './describe.js';

const TYPES = { v: 'voter', l: 'learner', r: 'remove', u: 'update' } as const;

/** The words that etcd's cases expect for each of our refusals. */
const EXPECTED: Readonly<Record<string, string>> = {
  'a simple change must wait until the joint configuration has ended':
    "can't apply simple config change in joint config",
  'changing several voters at once needs a joint configuration':
    'more than one voter changed without entering joint config',
  'a joint configuration must end before the next begins': 'config is already joint',
  'a joint configuration needs outgoing voters': "can't make a zero-voter config joint",
  'there is no joint configuration to end': "can't leave a non-joint config",
  'the change would leave no voter': 'removed all voters',
};

/** Parses text such as `v1 l2 r3 u4`. */
export function parseChanges(text: string): readonly ConfChangeSingle[] {
  return text
    .split(' ')
    .filter((token) => token !== '')
    .map((token) => {
      const type = TYPES[token.charAt(0) as keyof typeof TYPES];
      if (type === undefined) throw new WnError('invalid', `unknown input: ${token}`);
      return { type, id: toNumber(token.slice(1)) };
    });
}

/** Returns a function that runs one file's directives on a shared state. */
export function confChangeRunner(): (directive: Directive) => string {
  const tracker = new ProgressTracker({ maxInflightMsgs: 10, maxInflightBytes: Infinity });
  let lastIndex = -1;
  return (directive) => {
    lastIndex++;
    try {
      const { conf, kept } = change(tracker, directive);
      tracker.switchTo(conf, kept, lastIndex);
    } catch (error) {
      if (error instanceof WnError) return `${EXPECTED[error.message] ?? error.message}\n`;
      throw error;
    }
    return `${describeConf(tracker.conf)}\n${describeProgress(tracker.progress)}`;
  };
}

function change({ conf }: ProgressTracker, directive: Directive): ChangedConf {
  const changes = parseChanges(directive.input.replaceAll('\n', ' '));
  switch (directive.command) {
    case 'simple':
      return changeWithoutJoint(conf, changes);
    case 'enter-joint':
      return enterJoint(conf, changes, valuesNamed(directive, 'autoleave').includes('true'));
    case 'leave-joint':
      if (changes.length > 0) throw new WnError('invalid', 'this command takes no input');
      return leaveJoint(conf);
    default:
      throw new Error(`unknown command: ${directive.command}`);
  }
}
