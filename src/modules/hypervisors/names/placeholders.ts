/** Fills in the placeholders for a hypervisor, such as `{{ hypervisor }}`, in a site's commands and alert matchers. */
import { shortName } from '../../../common/names.ts';
import { fillPlaceholders, placeholderNames } from '../../../common/text/placeholders.ts';
import type { Matchers } from '../../../core/monitoring/monitoring.ts';

const HYPERVISOR_PLACEHOLDERS = new Set(['hypervisor', 'shortname']);

/** Placeholders in a template that do not exist. */
export function unknownPlaceholders(text: string): string[] {
  return placeholderNames(text).filter((name) => !HYPERVISOR_PLACEHOLDERS.has(name));
}

/** True when the text contains a placeholder for the hypervisor. */
export function hasHypervisorPlaceholder(text: string): boolean {
  return placeholderNames(text).some((name) => HYPERVISOR_PLACEHOLDERS.has(name));
}

/** The values of `{{ hypervisor }}` and `{{ shortname }}`, which is the name up to its first dot. */
export function placeholdersFor(hypervisor: string) {
  return { hypervisor, shortname: shortName(hypervisor) };
}

export function fillInHypervisor(text: string, hypervisor: string): string {
  return fillPlaceholders(text, placeholdersFor(hypervisor));
}

/** True when the text contains `{{ address }}`, which only the matchers of silences may. */
export function hasAddressPlaceholder(text: string): boolean {
  return placeholderNames(text).includes('address');
}

/** Like `fillInHypervisor`, but also fills in `{{ address }}`, and escapes the values for use in a regular expression. */
export function fillMatchers(matchers: Matchers, hypervisor: string, address = ''): Matchers {
  const escaped = (name: string) => name.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
  const values = {
    hypervisor: escaped(hypervisor),
    shortname: escaped(shortName(hypervisor)),
    address: escaped(address.includes(':') ? `[${address}]` : address),
  };
  const fill = (text: string) => fillPlaceholders(text, values);
  return Object.fromEntries(Object.entries(matchers).map(([label, text]) => [label, fill(text)]));
}
