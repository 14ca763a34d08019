/** Parallel campaigns through the real jobs, engine, Redis and OpenStack client, on the simulated cloud. */
import { randomFrom } from '../../../src/common/random.ts';
import type { FaultRule } from '../../../src/simulation/cloud/failures.ts';
import { whatWentWrong } from '../night-check.ts';
import { REBOOT_JOBS } from '../reboot-jobs.ts';
import { openRehearsal } from '../rehearsal.ts';
import { between, optionsFor, randomLimits } from './limits.ts';
import { prepareSite, startAudit } from './simulated-site.ts';

const FAULTS: readonly FaultRule[] = [
  { what: 'slow', seconds: 120, when: { probability: 0.05 } },
  { what: 'does not fit', when: { probability: 0.08 } },
  ...(['fail', 'stuck', 'never converges', 'failed, but moved', 'never back', 'old kernel'] as const).map(
    (what) => ({
      what,
      when: { probability: 0.015 },
    }),
  ),
];

/** Random size, limits and faults. */
export async function seededCampaign(seed: number) {
  const random = randomFrom(seed);
  const limits = randomLimits(random);
  const hypervisors = between(random, 8, 12);
  const pace = { concurrentMigrations: between(random, 1, 4) };
  const rehearsal = await openRehearsal(REBOOT_JOBS, { seed, hypervisors, servers: 4 * hypervisors, pace });
  try {
    const { world } = rehearsal.simulator;
    prepareSite(world, 2);
    world.state.faults.rules.push(...structuredClone(FAULTS));
    for (const server of Object.values(world.state.servers))
      if (server.vmState === 'active' && random() < 0.15)
        Object.assign(server.metadata, { 'nightshift:cluster': server.projectId });
    const finishAudit = startAudit(world, limits);
    const options = {
      ...optionsFor(limits),
      limit: hypervisors,
      rings: [],
      maxWaiting: 0,
      pollMs: 15_000,
      backWithinMinutes: 5,
    };
    const { notes, report, state, error = '' } = await rehearsal.play('reboot-hypervisors', options);
    const { violations, peaks } = finishAudit();
    const handback = [...rehearsal.handback.keys()];
    const hasEnded = state === 'succeeded' || error.endsWith('left disabled');
    return {
      atOnce: peaks.get('hypervisors') ?? 1,
      rebooted: notes.filter(({ verdict }) => verdict === 'done').length,
      violations: [
        ...[...violations].map((one) => one.join(': ')),
        ...whatWentWrong({
          log: world.log,
          state: world.state,
          notes,
          report,
          handback,
          outAtOnce: limits.hypervisors,
        }),
        ...(hasEnded ? [] : [`the campaign is ${state}: ${error}`]),
      ],
    };
  } finally {
    await rehearsal.close();
  }
}
