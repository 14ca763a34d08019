/** Check before a hypervisor: the cloud is as healthy as it was when the campaign began. */
import { whyUnhealthy } from '../../../harm/cloud-health/steps/await-health.ts';
import { isDrainedNow, type StartCheck } from './start-check.ts';

export const healthCheck: StartCheck = {
  key: (label) => `gate before ${label}`,
  // A hypervisor that is only disabled now gets this check later, before its drain.
  applies: (_, { candidate }) => isDrainedNow(candidate),
  async run(ctx, { candidate, night, key }) {
    const { why, waited } = await whyUnhealthy(ctx, candidate.name, night.baseline, key);
    return why === null ? { kind: 'passed', waited } : { kind: 'stopped', why, isUnhealthy: true };
  },
};
