/** Detection of a fleet check in which no hypervisor could be checked, and the message that explains it. */
import { describe, expect, it } from 'vitest';
import { formatNoneChecked, noneChecked } from '../../../../src/modules/hypervisors/obstacles/unchecked.ts';
import type { RebootNeed } from '../../../../src/modules/hypervisors/tables/reboot-need.ts';
import { needsNone } from '../../../support/builders.ts';

const away = (why: string, cause?: string): RebootNeed => ({
  need: 'unclear',
  why,
  ...(cause !== undefined && { cause }),
});

describe('the check of all hypervisors', () => {
  it.each<[what: string, needs: Record<string, RebootNeed>, why: string]>([
    [
      'names a shared cause only once',
      { hv1: away('hv1 is unknown: SHA256:a', 'unknown'), hv2: away('hv2 is unknown: SHA256:b', 'unknown') },
      '2 hypervisors could not be checked. unknown',
    ],
    [
      'recognises a shared cause even if each message contains the hostname',
      { hv1: away('hv1 timed out', 'the host timed out'), hv2: away('hv2 timed out', 'the host timed out') },
      '2 hypervisors could not be checked. The host timed out',
    ],
    [
      'lists different causes separately, the most common first',
      {
        hv1: away('hv1 is off'),
        hv2: away('hv2 timed out', 'the host timed out'),
        hv3: away('hv3 timed out', 'the host timed out'),
      },
      '3 hypervisors could not be checked. hv2 and hv3: the host timed out. hv1: hv1 is off',
    ],
    [
      'names the hypervisor if there is only one',
      { hv1: away('hv1 is off') },
      '1 hypervisor could not be checked. hv1 is off',
    ],
  ])('explains in the error why no hypervisor could be checked (%s)', (_, needs, why) => {
    expect(formatNoneChecked(noneChecked(needs) ?? [])).toBe(why);
  });

  it.each<[string, Record<string, RebootNeed>]>([
    ['one hypervisor responded', { hv1: away('hv1 is off'), hv2: needsNone() }],
    [
      'one hypervisor responded but has an unusable next kernel',
      { hv1: { need: 'unclear', why: 'no image', unfit: true } },
    ],
    ['there was no hypervisor to check', {}],
  ])('does not fail the check of all hypervisors if %s', (_, needs) => {
    expect(noneChecked(needs)).toBeUndefined();
  });
});
