/** When failed migrations show that live migration is broken, and how the stop says so. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Breaker } from '../../../../../src/core/breakers/breakers.ts';
import {
  describeBrokenMigration,
  findBrokenMigration,
  type HostVersions,
} from '../../../../../src/modules/hypervisors/harm/doubts/broken-migration.ts';

/**
 * Each move takes a day. `1:ab` is a failure of server 1 to get from a to b, `1:abc` one to reach b and c, and `1:a` one
 * without an accepted target. `1=ab` is a live migration, and `1~ab` a cold one.
 */
function historiesOf(story: string) {
  const moves = story.split(' ').map(([server = '', sign, from = '', ...failedTo], day) => ({
    server,
    how: sign === ':' ? ('failed' as const) : sign === '=' ? ('live' as const) : ('cold' as const),
    from,
    failedTo: sign === ':' ? failedTo : undefined,
    endedAt: (day + 1) * DAY_MS,
  }));
  return Map.groupBy(moves, ({ server }) => server);
}

const BROKEN = '1:ac 2:ac 3:bd 4:bd';
const resetOn = (day: number): Breaker => ({ state: 'closed', since: day * DAY_MS, why: '', by: 'kim' });
const endedOn = (day: number): Breaker => ({ state: 'closed', since: 0, closedAt: day * DAY_MS, why: '' });

it.each<[string, boolean, string, Breaker?]>([
  ['four servers fail from two hosts to two others', true, `9=ab ${BROKEN}`],
  ['no migration has ever worked', true, BROKEN],
  ['one of them has failed twice since the last good move', true, `9=ab 1:ad ${BROKEN}`],
  ['one of them had failed on an earlier host', true, `1:ea 1=ea ${BROKEN}`],
  ['only a cold migration succeeds between them', true, '1:ac 2:ac 9~ab 3:bd 4:bd'],
  ['three servers fail again and again', false, '1:acd 2:acd 3:bcd 1:acd 2:acd 3:bcd'],
  ['one migration succeeds between them', false, '1:ac 9=ab 2:ac 3:bd 4:bd'],
  ['one of them failed while others still moved', false, `1:ac 9=ab ${BROKEN}`],
  ['the first failure of one is no longer on record', false, `${'1:ac '.repeat(9)}${BROKEN}`],
  ['all fail to leave one host', false, '1:abc 2:acd 3:abd 4:abc'],
  ['all fail to reach one host', false, '1:ad 2:ad 3:bd 4:cd'],
  ['all fail to leave or to reach one host', false, '1:ac 2:ad 3:ba 4:ca'],
  ['one was refused, or too slow', false, '1:ac 2:ac 3:bd 4:b'],
  ['a person has lifted the stop', false, `9=ab 5:ac ${BROKEN}`, resetOn(2)],
  ['migration has worked since a person lifted the stop', true, `5:ac 9=ab ${BROKEN}`, resetOn(1)],
  ['the server whose move ended the stop has been deleted', false, `${BROKEN} 5:ac`, endedOn(4.5)],
])('if %s, that live migration is broken is %s', (_, isBroken, story, breaker) => {
  expect(findBrokenMigration(historiesOf(story), breaker) !== undefined).toBe(isBroken);
});

const [BEFORE, AFTER] = [DAY_MS / 2, 2 * DAY_MS];
const image = (firstSeen: number, stage: 'installed' | 'pending' = 'installed') => ({
  open: [{ package: 'container/qemu', version: '8.2', firstSeen, stage }],
});
const booted = (since: number) => ({ boot: { kernel: '6.1.0-51', since } });
const NO_UPDATE =
  'Nightshift has seen no update on those hosts, so a certificate, the network or a setting may have changed';

it.each<[string, Partial<HostVersions>, Partial<HostVersions>, string]>([
  ['a new image', image(AFTER), image(AFTER), 'a and c have got container/qemu 8.2'],
  ['a new kernel', {}, booted(AFTER), 'c has got kernel 6.1.0-51'],
  [
    'a libvirt that needs no boot',
    { applied: [{ package: 'libvirt', version: '9.0', runningSince: AFTER }] },
    booted(AFTER),
    'a has got libvirt 9.0, and c has got kernel 6.1.0-51',
  ],
  ['no kernel that was running before', booted(BEFORE), booted(AFTER), NO_UPDATE],
  ['no older update, and none that is not installed', image(BEFORE), image(AFTER, 'pending'), NO_UPDATE],
])('the stop names %s', (_, a, c, changes) => {
  const broken = findBrokenMigration(historiesOf(`9=ab ${BROKEN}`), undefined)!;
  const hosts = Object.entries({ a, c }).map(([name, own]) => ({ name, open: [], applied: [], ...own }));

  expect(describeBrokenMigration(broken, hosts, 'UTC')).toBe(
    `live migration is broken: 4 servers in a row could not be moved between a, b, c and d. Since the last good move on Fri 2 Jan 1970, ${changes}. Look for the cause in the logs of nova-compute and libvirt on b and d`,
  );
});
