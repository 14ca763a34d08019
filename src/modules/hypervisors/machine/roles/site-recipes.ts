/**
 * Recognises the `gate` and `holdOff` commands that earlier manuals recommended for a host role. A site that follows
 * such a recipe has not had to list the role in `hostRoles.handledBySite`. Any other command covers no role.
 */
import type { RoleName } from '../../names/roles.ts';

export interface SiteCommands {
  readonly holdOff?: readonly { readonly name: string; readonly before: readonly string[] }[];
  readonly gate?: {
    readonly commands: readonly { readonly name: string; readonly run: readonly string[] }[];
  };
}

/** The patterns are matched against the name and the words of a command. */
const RECIPES: Readonly<Record<RoleName, { readonly gate?: RegExp; readonly holdOff?: RegExp }>> = {
  ceph: { gate: /\bok-to-stop\b/, holdOff: /(?<! -)\bnoout\b/ },
  database: { gate: /galera|wsrep/i },
  'message-queue': { gate: /rabbitmq/i },
  kubernetes: { gate: /\betcdctl\b/, holdOff: /\bkubectl\b.* drain\b/ },
  routers: { gate: /\b(ovn|l3)\b/i },
  masakari: { holdOff: /masakari|\bon_maintenance\b/i },
  'cinder-volume': {},
};

export function hasSiteCommandFor(role: RoleName, { gate, holdOff = [] }: SiteCommands): boolean {
  const recipe = RECIPES[role];
  const isChecked = gate?.commands.some(({ name, run }) => recipe.gate?.test([name, ...run].join(' ')));
  const isPrepared = holdOff.some(({ name, before }) => recipe.holdOff?.test([name, ...before].join(' ')));
  return isChecked || isPrepared;
}
