/** Migrates a server live or cold, checks that it is unharmed afterwards, and raises the alarm if it was lost. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { containHarm } from '../../harm/steps/contain-harm.ts';
import { findServiceOutage } from '../failed-migrations/failed-departures.ts';
import { checkMovedServer } from '../migration/steps/check-moved-server.ts';
import { migrateCold } from '../migration/steps/cold-migrate.ts';
import { liveMigrate } from '../migration/steps/live-migrate.ts';
import { createSilenceCheck, findProbe, type Probe } from '../migration/steps/probe-server.ts';
import type { GuestMove, MigrationOutcome } from './guest.ts';

type Ctx = Context<unknown>;

/** `lost` means lost on its source. A loss on its target is reported as `halted`, because the source is not to blame. */
export type MoveResult = MigrationOutcome | { readonly how: 'lost'; readonly why: string };

/** Throws a permanent error if the server stays and is intact, or if the probe of the option `monitor` cannot run. */
export async function moveServer(ctx: Ctx, move: GuestMove): Promise<MoveResult> {
  const result = await migrateAndCheck(ctx, move);
  // The result is undefined if an operator has declared the step done.
  if (result?.how === 'halted' || result?.how === 'lost') await containHarm(ctx, move.key);
  return result;
}

async function migrateAndCheck(ctx: Ctx, move: GuestMove): Promise<MoveResult> {
  const { guest } = move;
  if (guest.isStopped) return migrateCold(ctx, move);
  const probe = await findProbe(ctx, move);
  const migrate = guest.by === 'cold' ? migrateCold : liveMigrate;
  const migrated = await tryStep(() =>
    migrate(ctx, { ...move, whyAbort: probe && createSilenceCheck(ctx, probe) }),
  );
  if (!migrated.ok) return checkAfterFailure(ctx, move, probe, migrated.error);
  // The value is undefined if an operator has declared the step done.
  const ended = migrated.value;
  if (ended?.how === 'late' || ended?.how === 'halted' || ended?.how === 'moved by somebody else')
    return ended;
  const needsCheck = ended?.how === 'moved' && (ended.inError || ended.needsWatch);
  if (probe === undefined && !needsCheck) return ended;

  const finding = await checkMovedServer(ctx, move, probe);
  if (finding.kind === 'suspected') await containHarm(ctx, move.key);
  if (finding.kind === 'no harm' || finding.kind === 'suspected') return ended;
  if (finding.kind === 'lost on target') return { how: 'halted', why: finding.why };
  return { how: 'lost', why: `${guest.name} ${finding.symptom} after its migration` };
}

/** Throws the error of the migration, unless the server was harmed as well. */
async function checkAfterFailure(
  ctx: Ctx,
  move: GuestMove,
  probe: Probe | undefined,
  error: Error,
): Promise<MoveResult> {
  const checked = await tryStep(() => checkMovedServer(ctx, move, probe));
  if (!checked.ok) throw error;
  const finding = checked.value;
  if (finding.kind === 'no harm' || finding.kind === 'suspected') throw error;
  if (finding.kind === 'lost on target') return { how: 'halted', why: finding.why };

  const why = probe ? `${error.message}; it ${finding.symptom}` : error.message;
  // Nova's conductor puts a server into ERROR if it cannot reach Neutron.
  const outage = findServiceOutage(error.message);
  return { how: 'lost', why: outage === undefined ? why : joinClauses(why, `${outage} seems to be down`) };
}
