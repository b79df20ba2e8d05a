/** A local network in memory. Announcements reach all searching devices after a short delay. */
import type { Announcement, LocalNetwork, ReceivedAnnouncement } from '../../src/core/lanPorts.js';
import type { Clock } from '../../src/core/ports.js';

const DELAY_MS = 5;

export class SimLan {
  private readonly told = new Map<Announcement, string>();
  private readonly looking = new Set<(sighting: ReceivedAnnouncement) => void>();

  constructor(private readonly clock: Clock) {}

  /** Returns the network as seen by a machine with this address. */
  at(host: string): LocalNetwork {
    return {
      announce: (next) => {
        const announcement = next();
        this.told.set(announcement, host);
        for (const seen of this.looking) this.tell(seen, announcement, host);
        return Promise.resolve(() => {
          this.told.delete(announcement);
          return Promise.resolve();
        });
      },
      browse: (seen) => {
        this.looking.add(seen);
        for (const [announcement, from] of this.told) this.tell(seen, announcement, from);
        return Promise.resolve(() => void this.looking.delete(seen));
      },
    };
  }

  /** Sends any announcement, including forged ones. */
  say(sighting: ReceivedAnnouncement): void {
    for (const seen of this.looking) seen(sighting);
  }

  private tell(
    seen: (sighting: ReceivedAnnouncement) => void,
    what: Announcement,
    host: string,
  ): void {
    this.clock.after(DELAY_MS, () => {
      if (this.looking.has(seen)) seen({ ...what, host });
    });
  }
}
