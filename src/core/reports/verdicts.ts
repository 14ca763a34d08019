/**
 * The verdicts of notes and the states of report items, each with the label that people read and its tone. The codes are
 * stored and are part of the JSON, so they cannot change. The jobs of a site may use other words in their notes.
 */
import { asSentence, capitalised, endSentence } from '../../common/text/sentence.ts';

/** The kind of a state, which selects its colour and its icon. */
export type Tone =
  | 'failed'
  | 'needs'
  | 'blocked'
  | 'running'
  | 'waits'
  | 'held'
  | 'maintenance'
  | 'skipped'
  | 'next'
  | 'done'
  | 'fine';

interface VerdictStyle {
  readonly label: string;
  readonly tone: Tone;
}

const VERDICTS = {
  failed: { label: 'failed', tone: 'failed' },
  red: { label: 'unhealthy', tone: 'failed' },
  'stands still': { label: 'down', tone: 'failed' },
  'needs you': { label: 'needs attention', tone: 'needs' },
  overdue: { label: 'overdue', tone: 'needs' },
  interrupted: { label: 'interrupted', tone: 'needs' },
  blocked: { label: 'blocked', tone: 'blocked' },
  unknown: { label: 'unknown', tone: 'blocked' },
  open: { label: 'open', tone: 'blocked' },
  runs: { label: 'running', tone: 'running' },
  'under way': { label: 'in progress', tone: 'running' },
  running: { label: 'running', tone: 'running' },
  queued: { label: 'queued', tone: 'running' },
  'in maintenance': { label: 'in maintenance', tone: 'maintenance' },
  waits: { label: 'waiting', tone: 'waits' },
  claimed: { label: 'claimed', tone: 'held' },
  disabled: { label: 'disabled', tone: 'held' },
  'given back': { label: 'returned to service', tone: 'held' },
  'not checked': { label: 'not checked', tone: 'held' },
  held: { label: 'skipped', tone: 'skipped' },
  skipped: { label: 'skipped', tone: 'skipped' },
  'not tonight': { label: 'postponed', tone: 'next' },
  done: { label: 'done', tone: 'done' },
  succeeded: { label: 'succeeded', tone: 'done' },
  rebooted: { label: 'rebooted', tone: 'done' },
  verified: { label: 'verified', tone: 'done' },
  'fix not available': { label: 'fix not available', tone: 'failed' },
  'needs update': { label: 'needs update', tone: 'next' },
  'needs reboot': { label: 'needs reboot', tone: 'next' },
  mitigated: { label: 'mitigated', tone: 'fine' },
  fixed: { label: 'fixed', tone: 'done' },
  'not affected': { label: 'not affected', tone: 'fine' },
  'up to date': { label: 'up to date', tone: 'done' },
  green: { label: 'healthy', tone: 'fine' },
  free: { label: 'idle', tone: 'fine' },
  known: { label: 'tolerated', tone: 'fine' },
  left: { label: 'left in place', tone: 'fine' },
  stays: { label: 'not moved', tone: 'fine' },
  told: { label: 'notified', tone: 'fine' },
  'not told': { label: 'not notified', tone: 'fine' },
  'told later': { label: 'to be notified', tone: 'fine' },
  'nothing asked': { label: 'no action needed', tone: 'fine' },
  'holds nothing': { label: 'has no effect', tone: 'fine' },
} as const satisfies Record<string, VerdictStyle>;

interface NotedVerdict {
  readonly verdict: string;
  readonly code?: string;
  readonly why: string;
}

export type VerdictCode = keyof typeof VERDICTS;

/** A label is accepted in place of its code, because the jobs of a site may use either. */
const STYLES = new Map<string, VerdictStyle>([
  ...Object.values(VERDICTS).map((style) => [style.label, style] as const),
  ...Object.entries(VERDICTS),
]);

export function verdictName(verdict: string): string {
  return STYLES.get(verdict)?.label ?? verdict;
}

export function verdictTone(verdict: string): Tone {
  return STYLES.get(verdict)?.tone ?? 'fine';
}

/** The name of a verdict as a heading or at the start of a line. */
export function verdictTitle(verdict: string): string {
  return capitalised(verdictName(verdict));
}

/** A verdict and its reason as sentences. */
export function describeVerdict({ verdict, code, why }: NotedVerdict): string {
  // The stored verdict 'held' covers both skipped and blocked subjects.
  const state = verdict === 'held' && code === 'blocked' ? 'blocked' : verdict;
  return describeWaitFor(verdict, why) ?? `${verdictTitle(state)}. ${asSentence(why)}`;
}

/** A note may give the reason for a wait as `for the backup`, which continues the word "waiting". */
function describeWaitFor(verdict: string, why: string): string | undefined {
  return verdict === 'waits' && why.startsWith('for ') ? endSentence(`Waiting ${why}`) : undefined;
}
