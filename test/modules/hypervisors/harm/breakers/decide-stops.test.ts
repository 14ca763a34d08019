/** What a failed reboot stops. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { type Breaker, isOpenFor } from '../../../../../src/core/breakers/breakers.ts';
import {
  failureCause,
  kernelFailureCause,
  open,
  withoutCause,
} from '../../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import {
  decideStops,
  findDoubtedKind,
  type Reboot,
} from '../../../../../src/modules/hypervisors/harm/breakers/decide-stops.ts';
import { campaignSettings } from '../../../../../src/modules/hypervisors/options/campaign-options.ts';
import { parseStopRules } from '../../../../../src/modules/hypervisors/options/stop-rules.ts';

const NOW = Date.parse('2027-01-12T23:00Z');

const FAILURES: Readonly<Record<string, Partial<Reboot>>> = {
  '-': {},
  '!': { hasStoppedServers: true },
  i: { hostDid: 'failed-installation', hasFailedBeforeUpdate: true },
  I: { hostDid: 'failed-installation', hasStoppedServers: true },
  u: { hostDid: 'stayed-up' },
  d: { hasFailedBeforeUpdate: true },
};

/**
 * Each word is the reboot of one more host: its kind, and `+` if it passed, `-` if it failed, or `!` if servers are down too.
 * `i` and `I` are the same for an installation. With `u` the host has stayed up, and with `d` its drain has failed.
 */
function play(story: string, options: object = { maxFailed: 99 }) {
  const words = story.split(' ');
  const host = (kind: string) => ({ kind, up: true, aggregates: [] });
  const hosts = new Map([
    ...words.map((word, i) => [`hv${i}`, host(word[0]!)] as const),
    ['next', host('b')],
  ]);
  const reboots: Reboot[] = [];
  const breakers: Record<string, Breaker> = {};
  const facts = {
    rules: parseStopRules({ ...options }, hosts.size),
    reboots,
    hosts,
    breakers,
    now: NOW + 3_600_000,
  };
  for (const [i, [, end]] of words.entries()) {
    const name = `hv${i}`;
    reboots.push({
      name,
      at: NOW + i,
      requestedAt: NOW + i,
      kernel: 'k',
      run: name,
      isUnattended: true,
      verdict: end === '+' ? 'done' : 'failed',
      ...FAILURES[end!],
    });
    for (const { breaker, ...opening } of decideStops(name, facts))
      breakers[breaker] = open(breakers[breaker], opening);
  }
  return facts;
}

const stoppedKinds = (breaker: Breaker | undefined) =>
  ['a', 'b', 'c'].filter((kind) => isOpenFor(breaker, kind)).join('');

it.each([
  ['the first host of the first ring', 'a-', 'abc'],
  ['the second host of the first ring', 'a+ a-', 'abc'],
  ['one empty host of an untried kind', 'a+ a+ b-', ''],
  ['two hosts of an untried kind', 'a+ a+ b- b+ b-', 'b'],
  ['a host of an untried kind whose servers are down', 'a+ a+ b+ b!', 'b'],
  ['two kinds', 'a+ a+ b! c!', 'abc'],
  ['one host after two like ones have passed', 'a+ a+ a!', ''],
  ['one host each of two kinds', 'a+ a+ b+ b+ a- b-', ''],
  ['two hosts among three passes', 'a+ a+ a- a+ a-', ''],
  ['three hosts among 40 passes', `${'a+ '.repeat(38)}a- a+ a- a+ a-`, 'a'],
  ['three hosts among 41 passes', `${'a+ '.repeat(39)}a- a+ a- a+ a-`, ''],
  ['one installation in the first ring', 'ai', ''],
  ['two installations in the first ring', 'ai a+ ai', 'abc'],
  ['one installation in the first ring, with servers down', 'aI', 'abc'],
  ['an installation and then a boot in the first ring', 'ai a-', 'abc'],
  ['two installations in the rings of two kinds', 'a+ a+ bi ci', 'abc'],
  ['a boot and then an installation in the ring of a kind', 'a+ a+ b- bi', 'b'],
  ['one installation after its ring, and one within', 'a+ a+ ai bi', ''],
  ['one installation each of two kinds after their rings', 'a+ a+ b+ b+ ai bi', ''],
  ['two installations in a row after their ring', 'a+ a+ ai ai', 'a'],
  ['two hosts of the first ring that stay up', 'au au', ''],
  ['two drains in the first ring', 'ad ad', ''],
  ['two hosts in a row', `${'a+ '.repeat(99)}a- b+ a-`, 'a'],
])('the failure of %s', (_, story, kinds) => {
  expect(stoppedKinds(play(story).breakers['kernel k'])).toBe(kinds);
});

it.each([
  [19, 'a'],
  [20, ''],
])(
  'keeps a written percentage firm, for two failures after %i passes and one between them',
  (passes, kinds) => {
    const { breakers } = play(`${'a+ '.repeat(passes)}a- a+ a-`, { maxFailed: 99, breaker: { percent: 5 } });

    expect(stoppedKinds(breakers['kernel k'])).toBe(kinds);
  },
);

it.each([
  ['a- a+ a-', 0],
  ['a- a- a+', 1],
])(
  'takes the parallel reboots %s in the order of their requests, although the failures end last',
  (story, stops) => {
    const facts = play(`${'a+ '.repeat(99)}${story}`);
    const reboots = facts.reboots.map((reboot) => ({
      ...reboot,
      requestedAt: reboot.at,
      at: reboot.at + (reboot.verdict === 'failed' ? 1_800_000 : 300_000),
    }));

    expect(decideStops('hv99', { ...facts, reboots, breakers: {} })).toHaveLength(stops);
  },
);

it('stops no kernel for a host of the first ring that has booted another one', () => {
  const facts = play('a-');
  const reboots = facts.reboots.map((reboot) => ({ ...reboot, hasBootedOtherKernel: true as const }));

  expect(decideStops('hv0', { ...facts, reboots, breakers: {} })).toEqual([]);
});

it('narrows the stop again when one of two kinds is repaired', () => {
  const breaker = play('a+ a+ b! c!').breakers['kernel k']!;

  expect(stoppedKinds(withoutCause(breaker, kernelFailureCause('hv2', 'k'), NOW))).toBe('c');
});

it.each([
  ['a+ a+ b-', false, 'b'],
  ['a+ a+ b+', true, 'b'],
  ['a+ a+ b+', false, undefined],
  ['b+ b+ b-', true, undefined],
])('after %s, a host (empty: %s) goes alone in the kind %s', (story, isEmpty, kind) => {
  expect(findDoubtedKind({ name: 'next', kernel: 'k', isEmpty }, play(story))).toBe(kind);
});

it('stops all reboots at the third failure of a night, whichever runs have failed', () => {
  expect(Object.keys(play('a+ a+ a- b-', {}).breakers)).toEqual([]);
  expect(Object.keys(play('a+ a+ a- b- c-', {}).breakers)).toEqual(['reboot-hypervisors']);
});

it('stops all reboots when every host stays up', () => {
  expect(Object.keys(play('au au au', {}).breakers)).toEqual(['reboot-hypervisors']);
});

it.each([
  [{}, 19, true],
  [{}, 20, false],
  [{ maxFailed: 2 }, 20, true],
])(
  'with %j, a failure that %i passes have followed still counts for the night: %s',
  (options, passes, counts) => {
    const { breakers } = play(`a+ a+ a- ${'a+ '.repeat(passes)}b- c-`, options);

    expect('reboot-hypervisors' in breakers).toBe(counts);
  },
);

it('lets no reboot outweigh a failure that had begun before the failure showed', () => {
  const facts = play(`a+ a+ a- ${'a+ '.repeat(20)}b- c-`, {});
  const reboots = facts.reboots.map((reboot) => ({ ...reboot, requestedAt: NOW }));

  expect(decideStops('hv24', { ...facts, reboots })).toMatchObject([{ breaker: 'reboot-hypervisors' }]);
});

it.each([
  [{}, 12, [2, 8]],
  [{}, 700, [7, 28]],
  [{ maxFailed: 0 }, 700, [0, 28]],
  [{ breaker: { failures: 3 } }, 700, [7, 3]],
  [{ maxFailed: 0, breaker: { failures: 1 } }, 100, [0, 1]],
])('the limits of %j with %i hosts are %j', (options, hosts, limits) => {
  const parsed = z.object(campaignSettings).parse(options);

  // A run may hand its parsed options to another run.
  for (const given of [options, parsed]) {
    const { maxFailed, breaker } = parseStopRules(given, hosts);
    expect([maxFailed, breaker.failures]).toEqual(limits);
  }
});

it('stops any kind that fails twice in a row, and ends every stop with the repairs', async () => {
  const word = fc.constantFrom('a+', 'a+', 'b+', 'b+', 'c+', 'a-', 'b-', 'c!', 'ai', 'cu');
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 60, size: 'max' }), (words) => {
      const { breakers, reboots } = play([...words, 'b-', 'b-'].join(' '), {});
      const repairs = reboots.flatMap(({ name }) => [failureCause(name), kernelFailureCause(name, 'k')]);

      expect(stoppedKinds(breakers['kernel k'])).toContain('b');
      for (const breaker of Object.values(breakers))
        expect(repairs.reduce((rest, cause) => withoutCause(rest, cause, NOW), breaker).state).toBe('closed');
    }),
  );
});
