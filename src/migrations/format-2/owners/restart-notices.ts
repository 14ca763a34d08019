/** Converts the notices and questions about restarts. Up to 0.5.0, a notice did not record what its mail had said. */

import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { Json } from '../../../core/engine/job.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';

/** All times are ISO 8601, as they are stored. */
export type StoredNotice = {
  readonly email: string | null;
  readonly at: string;
  readonly run: string;
  readonly hadAgreed?: true;
  readonly receipt?: string;
  readonly entry?: Json;
  readonly work?: Json;
  readonly restart?: {
    readonly hypervisor: string;
    readonly from: string;
    readonly until: string;
    readonly receipt: string;
  };
};

type StoredQuestion = {
  readonly run: string;
  readonly hypervisor: string;
  readonly need: string;
  readonly why: string;
  readonly outlook: string | null;
  readonly deadline: string;
  readonly noticeHours: number;
  /** Since 0.4.0, like the next two. */
  readonly name?: string;
  readonly cause?: string;
  readonly askedIn?: { readonly status: string };
};

type KnownServer = { readonly id: string; readonly name: string; readonly project?: string };

export async function convertRestartNotices(data: StoredData): Promise<void> {
  const lists = await readStoredRows<readonly KnownServer[]>(data, 'hypervisor-servers');
  const servers = new Map([...lists.values()].flat().map((server) => [server.id, server]));
  await rewriteRows<StoredQuestion>(data, 'owner-questions', (row, id) =>
    convertQuestion(row, servers.get(id)?.name ?? id),
  );
  const questions = await readStoredRows<StoredQuestion>(data, 'owner-questions');
  const lastLook = await findLastLook(data);
  await rewriteRows<StoredNotice>(data, 'owner-notices', (row, id) => {
    const question = questions.get(id);
    const { name = question?.name ?? id, project } = servers.get(id) ?? {};
    return convertNotice(row, { server: { id, name, project }, question, lastLook });
  });
}

/** When a run last read the cloud. However long the upgrade takes, a notice that was in use then still is. */
async function findLastLook(data: StoredData): Promise<Date> {
  const seen = await readStoredRows<{ readonly at?: string }>(data, 'hypervisors');
  const times = [...seen.values()].flatMap(({ at }) => at ?? []);
  return new Date(times.toSorted().at(-1) ?? data.now);
}

export function convertQuestion(row: StoredQuestion, name: string): StoredQuestion {
  return { ...row, name: row.name ?? name, cause: row.cause ?? 'unknown' };
}

interface NoticeFacts {
  readonly server: KnownServer;
  readonly question: StoredQuestion | undefined;
  readonly lastLook: Date;
}

/**
 * An entry makes its owner expect a mail about the outcome. A notice may have been left behind long ago, so it gets
 * one only while it is in use: its dates had just passed at most, or its question is open.
 */
export function convertNotice(row: StoredNotice, { server, question, lastLook }: NoticeFacts): StoredNotice {
  const { email, restart } = row;
  if (email === null || row.entry !== undefined) return row;
  if (restart !== undefined) {
    const { hypervisor, from, until, receipt } = restart;
    const isInUse = Date.parse(until) > lastLook.getTime() - DAY_MS;
    const entry = isInUse ? { kind: 'restart', server, cause: 'unknown', from, until } : undefined;
    return { ...row, receipt, entry, work: { kind: 'reboot', hypervisor } };
  }
  if (question?.run !== row.run) return row;
  const { hypervisor, need, why, outlook, deadline, noticeHours, askedIn } = question;
  const from = new Date(Date.parse(row.at) + noticeHours * HOUR_MS).toISOString();
  const planned = { server, from, status: askedIn?.status ?? 'ACTIVE' };
  const entry = row.hadAgreed
    ? { kind: 'stop', ...planned }
    : { kind: 'question', ...planned, deadline, hypervisor, need, why, outlook: outlook ?? undefined };
  return { ...row, entry, work: { kind: 'wait', hypervisor } };
}
