/** Adds its operating system to the need of a hypervisor, and makes it due for a new one. For use inside a step. */

import type { Clients } from '../../../../../core/context.ts';
import type { DomainCommands } from '../../../machine/probes/defined-domains.ts';
import { askSystem } from '../../../machine/probes/steps/ask-system.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { asSystemVersion } from '../../../names/stand-ins.ts';
import { judgeSystem } from '../../../names/system.ts';
import type { Reinstall } from '../../../options/reinstall-option.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { foreseeHindrances } from './find-hindrances.ts';

interface Question {
  readonly name: string;
  readonly need: RebootNeed;
  /** False if `reinstall.hosts` leaves it out. */
  readonly isListed?: boolean;
  readonly settings: DomainCommands & { readonly reinstall?: Reinstall | undefined };
}

/** Patching goes first, so only a host that needs nothing else is due. */
export async function addReinstallation(
  ctx: Clients,
  scope: CheckScope,
  { name, need, settings, isListed = true }: Question,
): Promise<RebootNeed> {
  const { reinstall } = settings;
  if (reinstall === undefined || need.need === 'unclear') return need;
  const system = await askSystem(ctx, name, reinstall, scope.signal);
  if (need.need === 'yes' || 'unknown' in system || judgeSystem(system, reinstall) !== 'old')
    return { ...need, system };
  if (!isListed) return { ...need, system };
  const { bootId, running } = need;
  const hindrances = await foreseeHindrances({ ...ctx, options: settings }, scope, {
    name,
    bootId,
    reinstall,
  });
  return {
    ...need,
    need: 'yes',
    why: `${system.name} is to be replaced by ${reinstall.to}`,
    signs: ['reinstall'],
    system,
    reinstall: { seconds: reinstall.withinMinutes * 60, hindrances },
    brings: { previousKernel: running, added: [asSystemVersion(reinstall.to)], kept: [] },
  };
}
