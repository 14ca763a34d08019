/** Tells the demo's two days in one line for each event. Everything that it says comes from the records of those days. */

import { formatCount, formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import { asSentence } from '../../common/text/sentence.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { isOver, type RunRecord } from '../../core/engine/runs/runs.ts';
import { Verdict } from '../../modules/hypervisors/names/verdict.ts';
import { hasMoved } from '../../modules/hypervisors/tables/journaled-moves.ts';
import type { MoveSpan, RebootEntry } from '../../modules/hypervisors/tables/nights.ts';
import type { DemoFacts, Night } from './facts.ts';

export interface StoryEvent {
  /** An event is printed once for each key. */
  readonly key: string;
  readonly at: EpochMs;
  readonly text: string;
}

const NAMES_SHOWN = 2;

/** Oldest first. */
export function tellStory(facts: DemoFacts, details: readonly StoryEvent[] = []): StoryEvent[] {
  return [
    ...details,
    ...tellNotices(facts),
    ...tellReleases(facts),
    ...tellQuestions(facts),
    ...tellCrash(facts),
    ...facts.nights.flatMap((night) => [
      ...tellDefragmentation(night),
      ...tellTroubles(night),
      ...tellCampaign(night),
    ]),
  ].toSorted((a, b) => a.at - b.at);
}

/** The progress of a night whose length is not known. */
export function tellEachReboot({ nights }: DemoFacts): StoryEvent[] {
  const rebooted = nights.flatMap(listReboots).filter(({ verdict }) => verdict === Verdict.rebooted);
  return rebooted.map((reboot) => {
    const moved = countMigrations(reboot.moves);
    const text = `${reboot.name} is back in service${moved === 0 ? '' : `, after ${formatCount(moved, 'migration')}`}.`;
    return { key: reboot.run, at: endOf(reboot), text };
  });
}

function tellNotices({ unpatchedServers, notices }: DemoFacts): StoryEvent[] {
  if (notices.length === 0) return [];
  const text = `Pakiti has reported ${formatCount(unpatchedServers, 'unpatched server')}. ${formatCount(notices.length, 'owner gets', 'owners get')} a mail.`;
  return [{ key: 'notices', at: Math.max(...notices), text }];
}

function tellReleases({ releases }: DemoFacts): StoryEvent[] {
  return releases.map(({ product, version, state, since, why }) => ({
    key: `release ${version} ${state}`,
    at: Date.parse(since),
    text: `${product} ${version} is announced. ${state === 'verified' ? 'Its bundle is downloaded and verified.' : asSentence(why)}`,
  }));
}

function tellQuestions({ questions }: DemoFacts): StoryEvent[] {
  if (questions.length === 0) return [];
  const servers = [...new Set(questions.flatMap((question) => question.servers))];
  const owners = new Set(questions.map(({ to }) => to)).size === 1 ? 'The owner gets' : 'The owners get';
  const text = `${formatList(servers, NAMES_SHOWN)} cannot be migrated. ${owners} a mail.`;
  return [{ key: 'questions', at: Math.min(...questions.map(({ at }) => at)), text }];
}

function tellDefragmentation({ entries }: Night): StoryEvent[] {
  return entries
    .filter((entry) => entry.kind === 'defragment')
    .filter(({ moves }) => countMigrations(moves) > 0)
    .map(({ run, emptied, moves }) => ({
      key: run,
      at: Math.max(...moves.map(([from, to]) => to ?? from)),
      text: `Defragmentation has emptied ${nameHypervisors(emptied)} with ${formatCount(countMigrations(moves), 'migration')}.`,
    }));
}

function tellTroubles(night: Night): StoryEvent[] {
  return listReboots(night)
    .filter(({ verdict }) => verdict === Verdict.failed || verdict === Verdict.returnedToService)
    .map((reboot) => ({
      key: `${reboot.run} ${reboot.verdict}`,
      at: endOf(reboot),
      text: `${reboot.name} ${reboot.verdict === Verdict.failed ? 'has failed' : 'was not rebooted'}. ${asSentence(reboot.why)}`,
    }));
}

/** Says nothing until the campaign has ended. */
function tellCampaign(night: Night): StoryEvent[] {
  const campaign = night.entries.find((entry) => entry.kind === 'campaign');
  const rebooted = listReboots(night).filter(({ verdict }) => verdict === Verdict.rebooted);
  if (campaign === undefined || rebooted.length === 0) return [];
  const neededDrain = ({ moves }: RebootEntry): boolean => countMigrations(moves) > 0;
  const firstDrained = rebooted.findIndex(neededDrain);
  const wereEmptyFirst = firstDrained > 0 && rebooted.slice(firstDrained).every(neededDrain);
  const names = rebooted.map(({ name }) => name);
  const order = wereEmptyFirst
    ? `, the ${firstDrained === 1 ? 'empty one' : `${firstDrained} empty ones`} first`
    : '';
  const text = `${nameHypervisors(names)} ${names.length === 1 ? 'is' : 'are'} updated and rebooted${order}.`;
  return [{ key: campaign.run, at: campaign.endedAt, text }];
}

function tellCrash({ crash, nights }: DemoFacts): StoryEvent[] {
  if (crash === undefined) return [];
  const { at, server, hypervisor, repeated } = crash;
  const killed = {
    key: 'crash',
    at,
    text: `The demo kills the daemon (kill -9) while ${server} leaves ${hypervisor}.`,
  };
  const reboot = nights
    .flatMap(listReboots)
    .find((entry) => entry.name === hypervisor && entry.verdict === Verdict.rebooted && endOf(entry) > at);
  if (reboot === undefined) return [killed];
  const text = `A new daemon has finished ${hypervisor}, and has repeated ${repeated === 0 ? 'no migration' : formatCount(repeated, 'migration')}.`;
  return [killed, { key: 'recovery', at: endOf(reboot), text }];
}

/** In the order in which they ended. */
function listReboots({ entries }: Night): RebootEntry[] {
  return entries.filter((entry) => entry.kind === 'reboot').toSorted((a, b) => endOf(a) - endOf(b));
}

function endOf({ phases }: RebootEntry): EpochMs {
  return Math.max(0, ...Object.values(phases).map(({ from, to = from }) => to ?? 0));
}

function countMigrations(moves: readonly MoveSpan[]): number {
  return moves.filter(([, , outcome]) => hasMoved(outcome)).length;
}

function nameHypervisors(names: readonly string[]): string {
  const isShort = names.length > 0 && names.length <= NAMES_SHOWN;
  return isShort ? formatList(names.toSorted(byName)) : formatCount(names.length, 'hypervisor');
}

/** The result of a run that the visitor has started; nothing until it has ended. */
export function tellRun({
  id,
  job,
  acting,
  state,
  report,
  error,
  steps,
  createdAt,
}: RunRecord): StoryEvent[] {
  if (!isOver(state)) return [];
  const at = Math.max(...[createdAt, ...steps.flatMap(({ endedAt }) => endedAt ?? [])].map(Date.parse));
  const result = report?.headline ?? error ?? state;
  return [{ key: `${id} ${state}`, at, text: `${acting ? job : `${job} (dry run)`}: ${result}` }];
}
