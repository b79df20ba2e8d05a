import { localNetwork } from '../../../src/node/net/mdns.js';
import { SimClock } from '../../sim/clock.js';
import { SimLan } from '../../sim/lan.js';
import { eventually } from '../../support/anchor.js';
import { describeInNamespace } from '../support/describeInNamespace.js';
import { describeLan } from '../../conform/lan.js';

const clock = new SimClock();
describeLan('in memory', () => ({
  network: new SimLan(clock).at('192.0.2.1'),
  until: (_what, done) => clock.runUntil(done),
}));

describeInNamespace('multicast DNS on real sockets', () => {
  describeLan('multicast DNS', () => ({
    network: localNetwork,
    until: async (what, done) => void (await eventually(what, done)),
  }));
});
