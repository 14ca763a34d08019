/**
 * Finds out which mails only reached the default folder. Up to 0.10.0 their receipts say `accepted`, as if a relay had
 * taken them. The outbox and the names of the files tell them apart, by their Message-IDs.
 */

import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { StoredData } from '../../stored-data.ts';

export interface MailTraces {
  /** The site still has no section `mail`. */
  readonly lacksMail: boolean;
  /** The Message-IDs of the files in the default folder. */
  readonly files: readonly string[];
  /** What the outbox still knows. Up to 0.7.0 it stored no `settledAt`, and `sent` for a folder too. */
  readonly outbox: readonly { readonly id: string; readonly state?: string; readonly settledAt?: string }[];
}

/** Each function tells whether such a mail only reached the folder. */
export interface FolderMails {
  /** A notice about restarts with a receipt, which has this time. */
  readonly postedAt: (instant: string) => boolean;
  /** A notice without a receipt. */
  readonly ofRun: (run: string) => boolean;
  /** `day` is the site's, as in `20261127`. */
  readonly patchNotice: (address: string, day: string) => boolean;
}

export async function readMailTraces({ redis, prefix, stateDir, config }: StoredData): Promise<MailTraces> {
  const folder = join(stateDir, 'mail');
  const [names, ids, states, settled] = await Promise.all([
    existsSync(folder) ? readdir(folder) : [],
    redis.hkeys(`${prefix}:outbox`),
    redis.hgetall(`${prefix}:outbox:state`),
    redis.hgetall(`${prefix}:outbox:settled-at`),
  ]);
  return {
    lacksMail: config.mail === undefined,
    files: names.flatMap((name) => (name.endsWith('.eml') ? `<${name.slice(0, -'.eml'.length)}>` : [])),
    outbox: ids.map((id) => ({ id, state: states[id], settledAt: settled[id] })),
  };
}

/** A mail that has left no trace went where the site's mails go now. */
export function findFolderMails({ lacksMail, files, outbox }: MailTraces): FolderMails {
  const usesFolder = lacksMail && files.length > 0;
  const { folder = [], other = [] } = Object.groupBy(outbox, ({ state, settledAt }) =>
    state === 'folder' || (usesFolder && state === 'sent' && settledAt === undefined) ? 'folder' : 'other',
  );
  const inFolder = new Set([...files, ...folder.map(({ id }) => id)].flatMap(marksOf));
  const elsewhere = new Set(other.flatMap(({ id }) => marksOf(id)));
  const isInFolder = (mark: string) => inFolder.has(mark) || (lacksMail && !elsewhere.has(mark));
  return {
    postedAt: (instant) => isInFolder(`posted ${slugOf(instant)}`),
    ofRun: (run) => isInFolder(`run ${run}`),
    patchNotice: (address, day) => isInFolder(`patch ${slugOf(address)} ${day}`),
  };
}

/** What a Message-ID says about its mail. */
function marksOf(messageId: string): string[] {
  const [, address, day] = /^<patch-compliance\.(.+)\.\w+\.(\d{8})\.\w+@/.exec(messageId) ?? [];
  if (address !== undefined) return [`patch ${address} ${day}`];
  const [, instant] = /notice-(\d{4}-\d\d-\d\dT[\d.-]+Z)/.exec(messageId) ?? [];
  // The id of the run ends at a dot, but may also contain some.
  const local = messageId.slice(1, messageId.lastIndexOf('@'));
  const runs = Array.from(local.matchAll(/\./g), ({ index }) => local.slice(0, index));
  return [...runs.map((run) => `run ${run}`), ...(instant === undefined ? [] : [`posted ${instant}`])];
}

function slugOf(text: string): string {
  return text.replaceAll(/[^\w.-]+/g, '-');
}
