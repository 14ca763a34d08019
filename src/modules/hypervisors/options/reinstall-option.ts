/** The option `reinstall`, with which a campaign gives hypervisors a new operating system. */

import { z } from 'zod';
import { fingerprint } from '../../../common/fingerprint.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { placeholderNames } from '../../../common/text/placeholders.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { KeptServices } from './kept-services.ts';
import { longSiteCommand } from './site-command.ts';

const NonEmpty = z.string().min(1);
/** The name of a breaker separates its versions by commas. */
const SystemPattern = z.string().regex(/^[^,*\s][^,\n]*$/, {
  error: 'must begin with the name of a system, as in "rocky 9*", and have no comma',
});

export const ReinstallOption = longSiteCommand(NonEmpty)
  .extend({
    from: SystemPattern.describe(
      'The system that is replaced, such as "rocky 9*". A host that reports anything else is not reinstalled',
    ),
    to: SystemPattern.describe('The system that a host must report afterwards, such as "rocky 10*"'),
    probe: NonEmpty.optional().describe(
      'Shell command that runs on the host and prints its system. By default, that is ID and VERSION_ID from /etc/os-release',
    ),
    hosts: z
      .array(NonEmpty)
      .optional()
      .describe(
        'Only these hypervisors, and those in these aggregates, are erased. An empty list erases nothing. By default, all are',
      ),
    keeps: KeptServices,
  })
  .refine(({ run }) => run.flatMap(placeholderNames).includes('machine'), {
    path: ['run'],
    error: 'must contain {{ machine }}, because tools such as Kayobe erase every host unless one is named',
  })
  .refine(({ run }) => run.flatMap(placeholderNames).every((name) => name === 'machine'), {
    path: ['run'],
    error: 'must contain no other placeholder than {{ machine }}',
  })
  .refine(({ on }) => placeholderNames(on).length === 0, {
    path: ['on'],
    error: 'must be another host than the one that is reinstalled',
  })
  .refine(({ from, to }) => !matchesWildcard(from, to), {
    path: ['to'],
    error: 'must not match the old system too, or no host would be reinstalled',
  })
  .describe(
    'Give hypervisors a new operating system with a command that may erase its disks, such as { from: "rocky 9*", to: "rocky 10*", on: seed, run: [reinstall, "{{ machine }}"] }. It only takes effect in the configuration',
  );

export type Reinstall = RecordOf<typeof ReinstallOption>;

/** What a campaign hands to the run of a hypervisor. It is worth nothing once the configuration says something else. */
export function grantOf({ from, to, probe, on, run, keeps, hosts }: Reinstall): string {
  return fingerprint(JSON.stringify([from, to, probe, on, run, keeps, ...(hosts ? [hosts] : [])]));
}

/** Whether `hosts` lets each of these hypervisors be erased. A short name that fits several stands for none. */
export function createErasableTest(
  { hosts }: Pick<Reinstall, 'hosts'>,
  hypervisors: readonly { readonly name: string; readonly aggregates: readonly string[] }[],
): (name: string) => boolean {
  if (hosts === undefined) return () => true;
  const names = hypervisors.map(({ name }) => name);
  const inAggregates = hypervisors.filter(({ aggregates }) => aggregates.some((one) => hosts.includes(one)));
  const listed = new Set(
    [...inAggregates, ...hosts.map((typed) => ({ name: findHypervisor(typed, names) }))].map(
      ({ name }) => name,
    ),
  );
  return (name) => listed.has(name);
}
