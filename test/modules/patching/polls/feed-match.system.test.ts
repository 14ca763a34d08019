/** Matching a feed's hosts to servers stays fast in a large cloud. */
import { expect, it } from 'vitest';
import { createHostMatcher } from '../../../../src/modules/patching/polls/feed-match.ts';
import { server } from '../../../support/builders.ts';

it('matches 100,000 hosts to 100,000 servers without comparing every pair', () => {
  let looks = 0;
  const servers = Array.from({ length: 100_000 }, (_, i) => {
    const address = `10.${i >> 16}.${(i >> 8) & 255}.${i & 255}`;
    const made = { ...server(`vm-${i}`, 'hv1'), id: `id-${i}`, addresses: [address] };
    // Counts how often server names are read.
    return Object.defineProperty(made, 'name', {
      get: () => {
        looks += 1;
        return `vm-${i}`;
      },
    });
  });
  const matchOf = createHostMatcher(servers, {});
  const found = servers.filter(({ id, addresses }, i) => {
    const hostname =
      i % 2 === 0 ? `host-${addresses[0]!.replaceAll('.', '-')}.example.org` : `vm-${i}.novalocal`;
    const one = matchOf({ hostname, findings: [] });
    return one.is === 'server' && one.id === id;
  });

  expect(found).toHaveLength(100_000);
  expect(looks).toBe(100_000);
});
