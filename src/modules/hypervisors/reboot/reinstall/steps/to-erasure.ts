/** The record that has to be stored before the command of a reinstallation. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import { commandText } from '../../../../../core/steps/detached-command.ts';
import { reinstallKey } from '../../../names/step-keys.ts';
import type { Reinstall } from '../../../options/reinstall-option.ts';
import { fillCommand } from '../../../options/site-command.ts';
import { markAsErased, reinstallationReason } from '../../../tables/disable-reason.ts';
import type { Erasure } from '../../../tables/erasures.ts';
import type { ExpectedHost } from '../../boot-checks/post-reboot-checks.ts';
import type { RebootBaseline } from '../../boot-checks/steps/reboot-baseline.ts';
import { expectNewSystem } from '../reinstall-story.ts';

interface EmptyHost {
  readonly name: string;
  readonly run: string;
  readonly since: EpochMs;
  readonly before: RebootBaseline;
  readonly expected: ExpectedHost;
}

export function toErasure({ name, run, since, before, expected }: EmptyHost, reinstall: Reinstall): Erasure {
  const { on: host, run: argv } = fillCommand(reinstall, { machine: name });
  const { next: kernel, brings, roles } = before;
  return {
    kind: 'reinstallation',
    run,
    since,
    reason: markAsErased(reinstallationReason(run)),
    command: { host, idempotencyKey: `${run}/${reinstallKey(name)}`, text: commandText({ host, argv }) },
    expected: { ...expected, ...expectNewSystem(reinstall, undefined), brings },
    roles: roles?.map((role) => role.name),
    update: { kernel, brings },
  };
}
