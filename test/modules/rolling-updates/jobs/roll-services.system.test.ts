/** A real etcd is updated one member at a time, the leader last. */

import { describe, expect, it, onTestFinished } from 'vitest';
import rollServices from '../../../../jobs/roll-services.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { isOver, type RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { clientsOver } from '../../../support/clients.ts';
import { withoutTrial } from '../../../support/cluster-members.ts';
import { eventually, openTestBed } from '../../../support/engine.ts';
import { HAS_ETCD, startEtcd } from '../../../support/etcd.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { sectionCodes } from '../../../support/report-sections.ts';

async function roll(host: (name: string) => Host, options: Record<string, Json>): Promise<RunRecord> {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const clients = clientsOver({ cloud: new FakeCloud([], []), host, optionsOf: withoutTrial });
  const { engine } = await testBed.engine<Clients>({ 'roll-services': rollServices }, { clients });
  const id = await engine.create({
    job: 'roll-services',
    options: { bootFiles: false, settleMinutes: 0, ...options },
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  return eventually('the end of the run', async () => {
    await engine.work(id);
    const run = await engine.runs.get(id);
    return run !== undefined && isOver(run.state) && run;
  });
}

describe.skipIf(!HAS_ETCD)('a real etcd cluster', () => {
  it('updates and restarts a cluster one member at a time, with the leader last', async () => {
    const members = ['ctl1', 'ctl2', 'ctl3'];
    const etcd = await startEtcd(members);
    try {
      const leader = await etcd.leader();
      const clusters = { etcd: { kind: 'etcd', units: ['etcd'], members } };

      const run = await roll((name) => etcd.host(name), {
        clusters,
        before: [{ on: 'ctl1', run: ['sh', '-c', 'touch "$HOME/../offered"'] }],
        update: 'test -e "$HOME/../offered" && touch "$HOME/updated" "$HOME/etcd.service"',
        updateProbe: 'test -e "$HOME/updated"',
        restartsOnly: true,
        pollSeconds: 0.2,
      });

      const order = [...members.filter((name) => name !== leader), leader];
      const actions = order.flatMap((name) => [`${name} update`, `${name} restart`]);
      expect(run).toMatchObject({ state: 'succeeded', report: { sections: [{ key: 'done' }] } });
      expect(sectionCodes(run.report, 'done')).toEqual(actions);
      expect(etcd.restarts).toEqual(order);
    } finally {
      await etcd.stop();
    }
  });
});
