/** Masakari must not take a reboot for a failure. */
import { beforeEach, expect, it } from 'vitest';
import { masakari } from '../../../../../src/modules/hypervisors/machine/roles/steps/kinds/masakari.ts';
import { ConvergedSite } from '../../../../support/converged-site.ts';
import { callOn } from '../../support/role-call.ts';

let site: ConvergedSite;
beforeEach(() => {
  site = new ConvergedSite();
  site.addMasakari();
});

async function prepare() {
  const entry = await masakari.preparation!.observe(callOn(site));
  await masakari.preparation!.apply(callOn(site), entry);
  return entry;
}

it.each([false, true])(
  'keeps a host up once somebody has ended its maintenance (set by others: %s)',
  async (wasSet) => {
    site.cloud.watched.set('hv1', wasSet);
    const entry = await prepare();
    expect(await masakari.whyNot(callOn(site), entry)).toBeUndefined();

    site.cloud.watched.set('hv1', false);

    expect(await masakari.whyNot(callOn(site), entry)).toBeDefined();
  },
);

it.each([
  [59, false],
  [60, true],
])(
  '%i seconds after the checks, assumes that a monitor that polls every minute has seen the host: %s',
  async (seconds, hasSeen) => {
    site.settings = { masakari: { monitorSeconds: 60 } };
    const call = callOn(site, [], { since: new Date(0), now: () => new Date(seconds * 1000) });

    expect((await masakari.whyNotRecovered?.(call, await prepare())) === undefined).toBe(hasSeen);
  },
);
