/** Reads a patch list for `nightshift demo --feed`, with the owners and projects that it names. */

import { readdir } from 'node:fs/promises';
import { messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { UserError } from '../../../common/user-error.ts';
import { quoteValue } from '../../../common/validation-messages.ts';
import type { Contributions } from '../../../core/module-api/define-module.ts';
import { listAddressesIn, mailKey, ownerByUser } from '../../openstack/fleet/owners.ts';
import { cleanCell, isBlank } from '../feeds/files/cells.ts';
import { OWNER_COLUMN, PROJECT_COLUMN } from '../feeds/files/columns.ts';
import { readSource } from '../feeds/files/feed.ts';
import { PolicySchema } from '../policy/policy.ts';
import { compileRules } from '../policy/policy-rules.ts';
import { hostName } from '../polls/feed-match.ts';
import type { ReportedHost } from '../polls/patch-feed.ts';

const BROKEN_CVE = /^CVE(?!-\d{4}-\d{4,}\b)/i;

const readPatchList: Contributions['readPatchList'] = async (path, timezone) => {
  const place = (await hasMachineFiles(path)) ? { machineFiles: path } : { file: path };
  const reading = readSource({ place, timezone, keepsUnread: true }, new AbortController().signal);
  const { hosts, faults, notes } = await reading.catch((error: unknown) => {
    throw new UserError(messageOf(error));
  });
  const otherAddresses: string[] = [];
  const listed = hosts.map((host) => {
    const owners = readCells(host, OWNER_COLUMN);
    const owner = owners.find((cell) => cell.includes('@')) ?? owners[0];
    const addresses = new Set(owners.flatMap(listAddressesIn).map(mailKey));
    otherAddresses.push(...[...addresses].slice(1));
    return { ...host, name: hostName(host), owner, project: readCells(host, PROJECT_COLUMN)[0] };
  });
  return {
    // An old export is good enough for a trial.
    feed: { drop: { ...place, timezone, staleAfter: '520w' } },
    faults: [...faults, ...notes, ...listDoubts(listed, otherAddresses)],
    hosts: listed,
  };
};

/** What a feed accepts, but is probably a slip in a list that somebody has typed. */
function listDoubts(
  hosts: readonly (ReportedHost & { readonly owner: string | undefined })[],
  otherAddresses: readonly string[],
): string[] {
  const namesOwners = hosts.some(({ owner }) => owner !== undefined);
  const rules = compileRules(PolicySchema.parse({ preset: 'recommended' }));
  const doubts = {
    'these hosts have no valid mail address, so the demo makes one up': hosts
      .filter(({ owner }) => namesOwners && ownerByUser({ name: owner ?? '', email: owner }) === undefined)
      .map(quoteHost),
    'a server has one owner, so these further addresses get no mail about it': otherAddresses.map((address) =>
      quoteValue(address),
    ),
    'these findings are used as written, but are no valid CVE numbers': hosts
      .flatMap(({ findings }) => findings.map(({ id }) => id))
      .filter((id) => BROKEN_CVE.test(id))
      .map((id) => quoteValue(id)),
    // The same CVE may be rated higher on another host.
    "these findings are not serious enough for the demo's policy, so they cause no mail": hosts.flatMap(
      (host) =>
        host.findings
          .filter((finding) => rules.every(({ fits }) => !fits({ finding, kind: 'advisory' })))
          .map(({ id }) => `${quoteValue(id)} on ${quoteHost(host)}`),
    ),
    'these hosts are listed without a finding': hosts
      .filter((host) => host.findings.length === 0 && !host.rebootRequired && !host.securityUpdates)
      .map(quoteHost),
  };
  return Object.entries(doubts).flatMap(([doubt, values]) =>
    values.length === 0 ? [] : [`${doubt}: ${formatList([...new Set(values)], 5)}`],
  );
}

function quoteHost(host: ReportedHost): string {
  return quoteValue(hostName(host));
}

async function hasMachineFiles(path: string): Promise<boolean> {
  const names = (await readdir(path).catch(() => [])).filter((name) => !name.startsWith('.'));
  return names.length > 0 && names.every((name) => name.endsWith('.txt'));
}

function readCells({ unread = [] }: ReportedHost, column: RegExp): string[] {
  return unread
    .flatMap(([name, value]) => (column.test(name) && typeof value === 'string' ? cleanCell(value) : []))
    .filter((cell) => !isBlank(cell));
}

export default readPatchList;
