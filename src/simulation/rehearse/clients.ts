/** Clients for runs in a rehearsal: a simulated cloud and hosts, and nothing that reaches the outside. */

import { PermanentError } from '../../common/errors.ts';
import type { Clients } from '../../core/context.ts';

/** Adds substitutes for the other clients of the core, which reject calls or do nothing. Those of modules are absent. */
export function clientsOver(own: Pick<Clients, 'cloud' | 'host' | 'letter'> & Partial<Clients>): Clients {
  return {
    http: () => Promise.reject(new Error('HTTP requests are not available in a rehearsal')),
    mailbox: (name) => {
      throw new PermanentError(`the mailbox ${name} is not available in a rehearsal`);
    },
    operators: ['ops@example.org'],
    armed: true,
    handback: { write: async () => {}, read: async () => undefined, clear: async () => {} },
    ...own,
  } as Clients;
}
