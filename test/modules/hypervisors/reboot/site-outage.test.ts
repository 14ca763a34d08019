/** Whether the silence of hv1 is its own, and what two outages in a row cost it. */
import { expect, it } from 'vitest';
import { CallError } from '../../../../src/common/errors.ts';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Clients } from '../../../../src/core/context.ts';
import { addUnanswered, deservesSecondLook } from '../../../../src/modules/hypervisors/reboot/second-look.ts';
import { isSiteAway } from '../../../../src/modules/hypervisors/reboot/steps/recovery/is-site-away.ts';

const NOW = 10 * DAY_MS;
const ALL = Array.from({ length: 9 }, (_, i) => `hv${i + 1}`);
const OTHERS = ALL.slice(1);
const NO_ANSWER = new CallError('no answer', { retryable: true, sent: false });

interface Site {
  readonly novaError?: Error;
  readonly neutronError?: Error;
  readonly withoutSsh?: readonly string[];
  /** Nova last heard from these an hour ago. */
  readonly withoutBus?: readonly string[];
  readonly longDead?: readonly string[];
  readonly disabled?: readonly string[];
}

function judge(site: Site): Promise<boolean> {
  const {
    novaError,
    neutronError,
    withoutSsh = [],
    withoutBus = [],
    longDead = [],
    disabled = ['hv1'],
  } = site;
  function stateOf(name: string) {
    const silentMs = longDead.includes(name) ? 2 * DAY_MS : withoutBus.includes(name) ? HOUR_MS : 0;
    const heardAt = new Date(NOW - silentMs).toISOString();
    return { up: silentMs === 0, heardAt, disabled: disabled.includes(name) ? 'reboot' : undefined };
  }
  const answer = <T>(value: T, error: Error | undefined) =>
    error ? Promise.reject(error) : Promise.resolve(value);
  const clients = {
    cloud: {
      agents: () => answer([], neutronError),
      hypervisorNames: () => answer(ALL, novaError),
      serviceStates: () => answer(new Map(ALL.map((name) => [name, stateOf(name)])), novaError),
    },
    host: (name: string) => ({
      run: () =>
        answer({ exit: 0, stdout: '', stderr: '' }, withoutSsh.includes(name) ? NO_ANSWER : undefined),
    }),
  };
  return isSiteAway(clients as unknown as Clients, 'hv1', NOW);
}

it.for<[string, Site, boolean]>([
  ['it alone has no SSH', { withoutSsh: ['hv1'] }, false],
  ['its compute service alone is down', { withoutBus: ['hv1'] }, false],
  ['one other host has no SSH either', { withoutSsh: ['hv1', 'hv2'] }, false],
  ['the other silent hosts are disabled, as for a reboot', { withoutBus: ALL, disabled: ALL }, false],
  ['the other hosts have long been dead', { withoutBus: ['hv1'], longDead: OTHERS }, false],
  ['Nova refuses the question', { novaError: new Error('forbidden') }, false],
  ['it shares a failed switch with a few others', { withoutBus: ['hv1', 'hv8', 'hv9'] }, true],
  ['Neutron is away', { neutronError: NO_ANSWER }, true],
])('decides whether the site is to blame if %s', async ([, site, expected]) => {
  expect(await judge(site)).toBe(expected);
});

const OUTAGES = Object.entries<Site>({
  SSH: { withoutSsh: ALL },
  Nova: { novaError: NO_ANSWER },
  'the message bus': { withoutBus: ALL },
  'the management network': { withoutSsh: ALL, withoutBus: ALL },
});

const PAIRS = OUTAGES.flatMap(([firstName, first]) =>
  OUTAGES.flatMap(([secondName, second]): [string, string, string, Site[]][] => [
    [firstName, secondName, 'back to back', [first, second]],
    [firstName, secondName, 'overlapping', [first, { ...first, ...second }, second]],
  ]),
);

it.for(PAIRS)('keeps the second look of a host after %s and %s were away, %s', async ([, , , sites]) => {
  const unansweredStep = 'prove hv1';
  let failure: Parameters<typeof addUnanswered>[2];

  for (const site of [...sites, { withoutSsh: ['hv1'] }]) {
    const latest = { at: NOW, wasSiteAway: await judge(site) };
    failure = { at: NOW, unansweredStep, unanswered: addUnanswered(unansweredStep, latest, failure) };

    expect(deservesSecondLook(failure, { resumed: false })).toBe(true);
  }
});
