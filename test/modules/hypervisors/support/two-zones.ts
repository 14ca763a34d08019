/** A nightly site with six hypervisors, which closes with its test. */
import { onTestFinished } from 'vitest';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import type { Clients } from '../../../../src/context.ts';
import { type NightlySettings, openNightlySite } from '../../../support/campaigns/nightly-site.ts';

/** hv01 to hv03 are in one zone, hv04 to hv06 in another. */
export async function openTwoZones(
  options: NightlySettings['options'],
  servers = 0,
  clients: Partial<Clients> = {},
) {
  const settings: NightlySettings = {
    options: { pollMs: 20_000, limit: 6, ...options },
    times: { open: '22:00', startBy: '04:00', backBy: '06:00', days: WEEKDAYS, except: [] },
  };
  const site = await openNightlySite({ hypervisors: 6, servers }, settings, clients);
  onTestFinished(() => site.close());
  return {
    ...site,
    settings,
    run: (more: object = {}) => site.play('reboot-hypervisors', { ...settings.options, ...more }),
    disabled: () =>
      Object.values(site.world.state.hypervisors).flatMap((one) => (one.disabled ? [one.name] : [])),
  };
}

/** Clients to which every advisory has this text. */
export function advisory(body: string): Partial<Clients> {
  return { http: async () => ({ status: 200, body }) };
}
