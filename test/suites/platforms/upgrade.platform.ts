/** Daemons of the first release and of this one on one Redis, killed at random. `SEED` and `KILLS` vary the test. */
import { readFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { isOver } from '../../../src/core/engine/runs/runs.ts';
import { chanceOf } from '../../core/engine/support/chance.ts';
import { eventually } from '../../support/engine.ts';
import { whatWentWrong } from '../../support/night-check.ts';
import { EFFECTS } from './upgrade/effects-job.ts';
import { type Generation, type MixedSite, openMixedSite, SITE_JOBS } from './upgrade/mixed-site.ts';
import { HAS_RELEASE, RELEASE } from './upgrade/release.ts';

const SEED = Number(process.env.SEED ?? 1);
const KILLS = Number(process.env.KILLS ?? 12);
const PATIENCE = { timeout: 600_000, interval: 500 };

const effectsOf = (site: MixedSite): string[] =>
  readFileSync(site.effectsFile, 'utf8').split('\n').slice(0, -1);

/** Answers truthfully for each `once` step that a kill interrupted. Any other question fails the test. */
async function answerQuestions(site: MixedSite, machine: number): Promise<void> {
  for (const { id, waiting } of await site.runs.list({ state: 'needs-decision' })) {
    const step = (await site.runs.get(id))?.steps.find(({ state }) => state === 'unknown');
    expect(step, `${id} waits for ${waiting?.for}`).toMatchObject({
      effect: 'once',
      // In the words of the first release, or of this one.
      why: expect.stringMatching(/owner|its process stopped/),
    });
    const { key } = step!;
    const didHappen = id.startsWith('reboot-')
      ? site.world.log.some((event) => event.what === 'reboot asked' && id.endsWith(`~${event.hypervisor}`))
      : effectsOf(site).includes(`${id} ${key.split(' ')[1]}`);
    await site.post(machine, `/runs/${id}/decide`, { step: key, happened: didHappen ? 'yes' : 'no' });
  }
}

/** How often a run passed from a daemon of one generation to one of the other. */
async function countHandovers({ redis }: MixedSite, generations: ReadonlyMap<number, Generation>) {
  const to = { old: 0, new: 0 };
  const last = new Map<string | undefined, Generation>();
  for (const [, [, run, , act, , node]] of await redis.xrange('{nightshift}:audit', '-', '+')) {
    const generation = generations.get(Number(node?.split('.').at(-2)));
    if (act !== 'claim' || generation === undefined) continue;
    if ((last.get(run) ?? generation) !== generation) to[generation] += 1;
    last.set(run, generation);
  }
  return to;
}

it.skipIf(!HAS_RELEASE)(
  `loses and repeats no work when Nightshift is upgraded or downgraded (needs ${RELEASE} in the git history)`,
  { timeout: 1_800_000 },
  async () => {
    const site = await openMixedSite();
    const chance = chanceOf(SEED);
    const generations = new Map<number, Generation>();
    const started: string[] = [];

    /** Replaces a daemon, gives it work, and lets a random number of effects happen. */
    async function turn(machine: number, generation: Generation): Promise<void> {
      generations.set(await site.replace(machine, generation), generation);
      await answerQuestions(site, machine);
      const target = effectsOf(site).length + chance.int(2, 6);
      for (const job of Object.keys(SITE_JOBS[generation])) {
        const options = { file: site.effectsFile, child: job === 'same' };
        const { id } = await site.post(machine, `/jobs/${job}/runs`, { go: true, options });
        started.push(id, ...(options.child ? [`${id}~child`] : []));
      }
      await eventually('more effects', async () => effectsOf(site).length >= target, PATIENCE.timeout);
    }

    /** The state of each run, once all have ended. */
    async function finish(ids: readonly string[]): Promise<unknown[]> {
      const states = () => Promise.all(ids.map((id) => site.runs.state(id)));
      const haveEnded = async (): Promise<boolean> => {
        await answerQuestions(site, 0);
        return (await states()).every((state) => state !== undefined && isOver(state));
      };
      await vi.waitUntil(haveEnded, PATIENCE);
      return [...new Set(await states())];
    }

    const hosts = ['hv01', 'hv02'];
    for (const hypervisor of Object.values(site.world.state.hypervisors)) {
      hypervisor.disabled = false;
      hypervisor.boot = { ...hypervisor.boot, kernel: '6.1.0-18-amd64' };
      hypervisor.kernels = ['6.1.0-18-amd64', '6.1.0-28-amd64'];
    }
    await turn(0, 'old');
    const campaign = await site.post(0, '/jobs/reboot-hypervisors/runs', {
      go: true,
      options: { hosts, pollMs: 500, rings: [] },
    });
    await turn(1, 'new');
    for (let i = 0; i < KILLS; i += 1) await turn(chance.int(0, 1), chance.pick(['old', 'new'] as const));

    // A complete downgrade: the old daemons finish what they understand, and leave the rest alone.
    await turn(1, 'new');
    for (const machine of [1, 0]) await turn(machine, 'old');
    expect(await finish(started.filter((id) => id.startsWith('same~')))).toEqual(['succeeded']);
    // One new daemon finishes the rest, while an old one is still running.
    await turn(0, 'new');
    expect(await finish([...started, campaign.id])).toEqual(['succeeded']);

    expect(effectsOf(site).toSorted()).toEqual(
      started.flatMap((id) => EFFECTS.map((_, i) => `${id} ${i}`)).toSorted(),
    );
    const { log, state } = site.world;
    expect(whatWentWrong({ log, state, notes: [], report: undefined, handback: [], outAtOnce: 1 })).toEqual(
      [],
    );
    expect(log.flatMap((event) => (event.what === 'booted' ? [event.hypervisor] : [])).toSorted()).toEqual(
      hosts,
    );
    const mails = (await site.redis.hkeys('{nightshift}:outbox')).filter((id) => id.includes('done'));
    expect(mails).toHaveLength(started.length);
    const instants = (await site.runs.list({ job: 'shadow-report' })).map(({ trigger }) => trigger.instant);
    expect(instants).toEqual([...new Set(instants)]);
    const handovers = await countHandovers(site, generations);
    expect(Math.min(handovers.old, handovers.new)).toBeGreaterThan(0);
    console.log({
      kills: generations.size - 2,
      runs: started.length,
      effects: effectsOf(site).length,
      migrations: log.filter(({ what }) => what === 'moved').length,
      handovers,
    });
  },
);
