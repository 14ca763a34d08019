/** A night with every kind of step: hv1 has Ceph, a hold-off, a kernel to install, a server to move and one to stop. */
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { openDaemonSite } from './daemon-site.ts';

export type Outage = 'SSH' | 'Nova' | 'the credential' | 'the message bus';

export const OFFERED_KERNEL = '6.1.0-30-amd64';

/** The campaign begins at 22:30, and may start work until 04:00. */
export async function openOutageSite(more: Record<string, Json> = {}) {
  const options = {
    hosts: ['hv1'],
    install: 'needed',
    allow: { stop: true },
    owners: false,
    holdOff: [{ name: 'backups', on: 'hv2', before: ['true'], after: ['true'] }],
    pollMs: 30_000,
    ...more,
  };
  const site = await openDaemonSite({
    hosts: 2,
    serversPerHost: 2,
    window: { open: '22:00', startBy: '04:00', backBy: '05:00' },
    jobs: { 'reboot-hypervisors': { armed: true, window: 'nightly', schedule: '30 22 * * *', options } },
  });
  const { world, network } = site;
  const hv1 = world.named('hv1');
  hv1.packages = { mirror: { kernel: OFFERED_KERNEL } };
  for (const host of Object.values(world.state.hypervisors)) host.setup = { services: ['ceph-osd'] };
  world.server('web-hv1-0')!.metadata['nightshift:drain'] = 'stop';

  function begin(outage: Outage): () => void {
    if (outage === 'SSH') return network.cutSsh();
    if (outage === 'the message bus') return network.cutBus();
    const { api } = world.state.faults;
    if (outage === 'Nova') api.push({ service: 'compute', answer: 503 });
    else api.push({ service: 'compute', answer: 401 }, { service: 'identity', answer: 401 });
    return () => void api.splice(0);
  }

  return {
    ...site,
    hv1,
    /** The outage begins just before the step. Resolves a minute before its end, and looks around only from then on. */
    async interrupt(outage: Outage, step: RegExp, minutes = 110): Promise<void> {
      let endsAt: number | undefined;
      site.beforeStep(step, () => {
        endsAt = world.now + minutes * MINUTE_MS;
        site.after(minutes * MINUTE_MS, begin(outage));
      });
      await site.skip(65 * MINUTE_MS);
      if (endsAt === undefined) throw new Error(`the night has no step like ${step}`);
      await site.skip(Math.max(0, endsAt - MINUTE_MS - world.now));
    },
    /** What is not as it should be after the night. */
    async leftovers(): Promise<string[]> {
      const servers = ['web-hv1-0', 'web-hv1-1'].filter((id) => !world.server(id)!.domain?.running);
      return [
        ...site.disabled().map((name) => `${name} is disabled`),
        ...(await site.openBreakers()).map((name) => `the breaker ${name} is open`),
        ...servers.map((id) => `${id} is off`),
        ...(hv1.noout ? ['hv1 has the flag noout'] : []),
        ...(await site.engine.runs.open()).map(({ id, state }) => `${id} is ${state}`),
        ...(await site.status()).needs.map(({ headline }) => headline),
      ];
    },
  };
}
