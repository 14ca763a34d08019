/** Reads a patch list for `nightshift demo --feed`, with the owners and projects that it names. */
import { readdir } from 'node:fs/promises';
import { messageOf } from '../../../common/errors.ts';
import { UserError } from '../../../common/user-error.ts';
import type { Contributions } from '../../../core/module-api/define-module.ts';
import { cleanCell, isBlank } from '../feeds/files/cells.ts';
import { readSource } from '../feeds/files/feed.ts';
import { hostName } from '../polls/feed-match.ts';
import type { ReportedHost } from '../polls/patch-feed.ts';

const OWNER_COLUMN = /owner|contact|mail/i;
const PROJECT_COLUMN = /project|tenant/i;

const readPatchList: Contributions['readPatchList'] = async (path, timezone) => {
  const place = (await hasMachineFiles(path)) ? { machineFiles: path } : { file: path };
  const reading = readSource({ place, timezone, keepsUnread: true }, new AbortController().signal);
  const { hosts, faults } = await reading.catch((error: unknown) => {
    throw new UserError(messageOf(error));
  });
  return {
    // An old export is good enough for a trial.
    feed: { drop: { ...place, timezone, staleAfter: '520w' } },
    faults,
    hosts: hosts.map((host) => {
      const owners = readCells(host, OWNER_COLUMN);
      const owner = owners.find((cell) => cell.includes('@')) ?? owners[0];
      return { ...host, name: hostName(host), owner, project: readCells(host, PROJECT_COLUMN)[0] };
    }),
  };
};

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
