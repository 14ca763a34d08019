/** The result of the check of a server after its migration, and the form in which journals store it. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { pollUntil } from '../../../../core/steps/pause.ts';
import { type Symptom, WATCHED_SERVERS, type WatchedServer } from '../../tables/watched-servers.ts';
import { describeLosses, describeSymptom } from '../harm/describe-losses.ts';
import { findSymptom, type WatchSettings, watchMs } from '../harm/judge-servers.ts';
import { recordLoss } from '../harm/steps/find-harm.ts';
import { isUntried, markHostTried } from '../harm/steps/first-guest.ts';
import { judgeHistory, readServerHistory } from '../harm/steps/inspect-servers.ts';
import type { GuestMove } from './guest.ts';
import { isOnOtherHypervisor } from './guest.ts';
import { type Probe, respondsInTime } from './probe-server.ts';

export type MoveFinding =
  | { readonly kind: 'no harm' }
  | { readonly kind: 'lost on source'; readonly symptom: string }
  | { readonly kind: 'lost on target'; readonly why: string };

export const NO_HARM: MoveFinding = { kind: 'no harm' };

type StoredFinding = null | string | { readonly halted: string };

export function storeFinding(finding: MoveFinding): StoredFinding {
  if (finding.kind === 'no harm') return null;
  return finding.kind === 'lost on source' ? finding.symptom : { halted: finding.why };
}

export function loadFinding(stored: StoredFinding): MoveFinding {
  if (stored === null) return NO_HARM;
  if (typeof stored === 'string') return { kind: 'lost on source', symptom: stored };
  return { kind: 'lost on target', why: stored.halted };
}
