/** Ends the blocks of addresses that were never reported not to exist. Releases up to 0.10.0 kept those for ever. */

import { DAY_MS } from '../../../common/time/duration.ts';
import { classifyStatus } from '../../../core/mail/smtp-status.ts';
import { rewriteRows, type StoredData } from '../../stored-data.ts';

type StoredMark = {
  readonly state: string;
  readonly since: string;
  readonly why: string;
  readonly retryAt?: string;
};

export function convertAddresses(data: StoredData): Promise<void> {
  return rewriteRows(data, 'addresses', convertMark);
}

export function convertMark(mark: StoredMark): StoredMark {
  if (mark.state !== 'bounced' || classifyStatus(mark.why) !== 'doubtful') return mark;
  return { ...mark, retryAt: new Date(Date.parse(mark.since) + 14 * DAY_MS).toISOString() };
}
