/** Jobs skip a claimed hypervisor until the claim expires, and claims that match no hypervisor are reported. */
import { describe, expect, it } from 'vitest';
import {
  type Claim,
  listClaimsOnUnknownHosts,
  whyClaimed,
} from '../../../../src/modules/hypervisors/tables/claims.ts';

const WHEN = { now: Date.parse('2026-11-24T22:41:00Z'), zone: 'Europe/London' };

function claim(until: string): Claim {
  return {
    by: 'kim',
    reason: 'disk swap',
    since: Date.parse('2026-11-20T09:00:00Z'),
    until: Date.parse(until),
  };
}

describe('whyClaimed', () => {
  it.each([
    { what: 'its hostname', key: 'hv11.example.org' },
    { what: 'its short hostname', key: 'hv11' },
  ])(
    "looks up an operator's claim on a hypervisor by $what, and returns who claimed it, until when and why",
    ({ key }) => {
      const claims = { [key]: claim('2026-11-27T17:00:00Z') };

      expect(whyClaimed(claims, 'hv11.example.org', WHEN)).toBe(
        'claimed by kim until Fri 27 Nov 2026 17:00 GMT: "disk swap"',
      );
    },
  );

  it.each<{ what: string; claims: Record<string, ReturnType<typeof claim>> }>([
    { what: 'is for another hypervisor', claims: { hv12: claim('2026-11-27T17:00:00Z') } },
    { what: 'has expired', claims: { hv11: claim('2026-11-24T22:40:59Z') } },
    { what: 'expires at this moment', claims: { hv11: claim('2026-11-24T22:41:00Z') } },
    { what: 'does not exist', claims: {} },
  ])('does not skip a hypervisor when the claim $what', ({ claims }) => {
    expect(whyClaimed(claims, 'hv11', WHEN)).toBeUndefined();
  });
});

it('lists claims that match no hypervisor, except expired claims', () => {
  const until = '2026-11-27T17:00:00Z';
  const claims = {
    hv1: claim(until),
    hv2: claim(until),
    hv9: claim(until),
    hv8: claim('2026-11-01T00:00:00Z'),
  };

  expect(listClaimsOnUnknownHosts(claims, ['hv1.example.org', 'hv2'], WHEN.now)).toEqual(['hv9']);
});
