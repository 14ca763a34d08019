/** Nights with CPU generations, slow shutdowns, and servers that Nova treats specially. */
import { expect, it, onTestFinished } from 'vitest';
import { guestsOn, hv, type Night, openNight, playNight, type Wish } from '../../../support/play-night.ts';

async function night(wish: Wish): Promise<Night> {
  const rehearsal = await openNight(wish);
  onTestFinished(() => rehearsal.close());
  return await playNight(rehearsal, wish);
}

it('cold-migrates servers to a host with an older CPU, including a server with a vTPM', async () => {
  const { says } = await night({
    options: { allow: { cold: true }, owners: false, movable: ['secret of a vTPM'] },
    prepare(world) {
      Object.assign(hv(world, 'hv01'), { traits: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F'] });
      Object.assign(guestsOn(world, 'hv01')[0], { flavor: 't1.vtpm' });
      for (const { metadata } of guestsOn(world, 'hv01')) metadata['nightshift:drain'] = 'cold';
    },
  });

  expect(says('hv01')).toMatch(/^done/);
});

it('waits for a host whose nova-compute takes three minutes to stop', async () => {
  const { says } = await night({
    prepare: ({ state }) => void Object.assign(state.pace, { stopMs: 180_000 }),
  });

  expect(says('hv01')).toMatch(/^done/);
});

it('counts no failure against the server or the target if Nova accepts a migration but never records it', async () => {
  const { says } = await night({ prepare: ({ state }) => void (state.faults.conductor = 'hangs') });

  expect(says('hv01')).toContain('Nova shows it as migrating, but has no record of the migration');
});

it('detects at planning time that a server has a vTPM, even if only its boot volume requests one', async () => {
  const { says } = await night({
    options: { maxWaiting: 0 },
    prepare(world) {
      guestsOn(world, 'hv01')[0].source = {
        kind: 'volume',
        id: 'root',
        properties: { hw_tpm_version: '2.0' },
      };
    },
  });

  expect(says('hv01')).toMatch(/^held.*vTPM/);
});
