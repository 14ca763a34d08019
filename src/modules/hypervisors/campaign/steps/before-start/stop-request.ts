/** Check before a hypervisor: nobody has asked the campaign to stop. */
import { readStopRequest } from '../campaign-night.ts';
import type { StartCheck } from './start-check.ts';

export const stopRequestCheck: StartCheck = {
  key: (label) => `stop requests before ${label}`,
  repeatAfterWait: true,
  async run(ctx, { key, candidate }) {
    const label = `Check for a request to stop before ${candidate.name}`;
    // The step is disruptive, so that a freeze holds the campaign here and a request made during it still counts.
    const why = await ctx.step(key, { effect: 'read', disruptive: true, label }, (scope) =>
      readStopRequest(ctx, scope),
    );
    return why === null ? { kind: 'passed' } : { kind: 'stopped', why };
  },
};
