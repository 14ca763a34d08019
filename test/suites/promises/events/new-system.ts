/** The site gives its hypervisors a new operating system, and may give that up half-way. */
import { addController } from '../site/new-machines.ts';
import type { EventKind } from './event-kind.ts';

const REINSTALL = { from: 'debian 12*', to: 'debian 13*', on: 'seed', run: ['reinstall', '{{ machine }}'] };

export const SYSTEM_EVENTS = {
  reinstallation: {
    hours: [48, 200],
    async begin(site) {
      const { options, history, reload } = site;
      if (history.all.some(({ what }) => what === 'reinstallation')) return undefined;
      addController(site, REINSTALL.on);
      const set = (value: object | undefined): Promise<void> => {
        options['reinstall'] = value;
        return reload();
      };
      await set(REINSTALL);
      return { end: () => set(undefined) };
    },
  },
} satisfies Record<string, EventKind>;
