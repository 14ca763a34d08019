/** Finds and erases personal data: which tables contain mail addresses, and how an address is removed from a row. */

import { BREAKERS } from '../../../core/breakers/breakers.ts';
import { REFUSALS } from '../../../core/mail/refusals.ts';
import { LINKED_MAILS, OWNER_REPLIES } from '../../openstack/owners/tables.ts';
import { ADDRESSES } from '../notices/undeliverable-addresses.ts';
import { EXEMPTIONS, PATCH_NOTICES, PATCH_OWNERS, PATCH_RECEIPTS, PATCH_REPORTS } from '../tables.ts';

/**
 * By table. `delete`: the row is about the person and is deleted. `redact`: the row is about something else, and only
 * the address is removed. Other tables hold no addresses.
 */
export const PERSONAL_TABLES: Readonly<Record<string, 'delete' | 'redact'>> = {
  [PATCH_OWNERS]: 'delete',
  [PATCH_NOTICES]: 'delete',
  [PATCH_RECEIPTS]: 'delete',
  [PATCH_REPORTS]: 'redact',
  [LINKED_MAILS]: 'delete',
  [OWNER_REPLIES]: 'delete',
  [ADDRESSES]: 'delete',
  [REFUSALS]: 'delete',
  'owner-notices': 'delete',
  'owner-mails': 'delete',
  'owner-refusals': 'redact',
  [EXEMPTIONS]: 'redact',
  [BREAKERS]: 'redact',
  releases: 'redact',
};

/** Replaces an erased address. */
const ERASED = '(erased)';

/** Rows that contain the address in the key or the value. Does not match longer addresses that contain it. */
export function rowsAbout<T>(rows: ReadonlyMap<string, T>, address: string): Map<string, T> {
  const pattern = patternOf(address);
  return new Map([...rows].filter(([key, row]) => pattern.test(key) || pattern.test(JSON.stringify(row))));
}

/** The row without the address. */
export function withoutAddress<T>(row: T, address: string): T {
  return JSON.parse(JSON.stringify(row).replaceAll(patternOf(address, 'g'), ERASED)) as T;
}

function patternOf(address: string, flags = ''): RegExp {
  return new RegExp(
    `(?<![\\w.+-])${address.replaceAll(/[^\w@]/g, String.raw`\$&`)}(?![\\w-]|\\.\\w)`,
    `i${flags}`,
  );
}
