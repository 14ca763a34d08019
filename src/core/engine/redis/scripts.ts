/**
 * Lua scripts, the only way in which the engine writes to Redis. Each is atomic and checks the epoch and
 * write count first.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { FenceLost, RedisDistrusted } from '../errors.ts';
import { DATA_FORMAT } from './data-format.ts';
import type { RedisTrust } from './redis-trust.ts';

const FOLDER = new URL('../lua/', import.meta.url);
const readLua = (file: string): string => readFileSync(new URL(file, FOLDER), 'utf8');

/** The functions that precede every script. Each file may use those before it. */
export const PRELUDE = [
  'basics',
  'writes',
  'timing',
  'ownership',
  'notes',
  'leases',
  'slots',
  'mails',
  'run-start',
  'open-failures',
  'host-rows',
  'alerts',
  'run-end',
]
  .map((name) => readLua(`prelude/${name}.lua`))
  .join('');

/** The scripts are read at once, so that an upgrade which replaces the files does not affect a running process. */
const SOURCES: ReadonlyMap<string, string> = new Map(
  readdirSync(FOLDER)
    .filter((file) => file.endsWith('.lua'))
    .map((file) => [file.replace(/\.lua$/, ''), readLua(file)]),
);

export type ScriptName =
  | 'accept-redis'
  | 'amend-journal'
  | 'answer-question'
  | 'append-log'
  | 'begin-step'
  | 'cancel'
  | 'acquire-run'
  | 'create-run'
  | 'decline-run'
  | 'end-run'
  | 'finish-step'
  | 'forget-instants'
  | 'forget-log'
  | 'forget-mails'
  | 'forget-runs'
  | 'give-back-mails'
  | 'kill'
  | 'acquire-lease'
  | 'migrate'
  | 'set-mode'
  | 'signal-parent'
  | 'park-run'
  | 'pass-point'
  | 'post-mails'
  | 'record-orphans'
  | 'release-lease'
  | 'renew-run'
  | 'replace-run'
  | 'reap-stale-runs'
  | 'set-row'
  | 'settle-alert'
  | 'settle-mail'
  | 'acquire-slot'
  | 'take-mail'
  | 'update-run-status'
  | 'fire-schedule'
  | 'unschedule'
  | 'write-rows'
  | 'write-session'
  | 'wake-run';

/** Result of a script: its verdict and further values. Only `OK` means that it has written. */
export interface ScriptResult {
  readonly verdict: string;
  readonly rest: readonly unknown[];
  /** The waiting runs that it has queued, if there are any. */
  readonly woken?: readonly string[];
}

/** Calls a script with named arguments and an optional binary `blob`. */
export type CallScript = (name: ScriptName, args: object, blob?: Buffer) => Promise<ScriptResult>;

type LuaScript = (prefix: string, args: string, blob?: Buffer) => Promise<[unknown[], string[]]>;

/** Errors of a Redis that is temporarily unavailable; it has written nothing. Redis 6.2 wraps them. */
const TEMPORARY_ERROR =
  /^(ERR Error running script .* -)?(READONLY|OOM|MISCONF|LOADING|BUSY|NOREPLICAS|MASTERDOWN|CLUSTERDOWN|TRYAGAIN)\b/;
/** Before these, the files of a private Redis are checked, so that no work begins which a freeze could not reach. */
const STARTS_WORK: ReadonlySet<ScriptName> = new Set([
  'create-run',
  'fire-schedule',
  'acquire-run',
  'begin-step',
  'pass-point',
  'take-mail',
]);
/** Only these may write to unmigrated data. The keys of the operators' scripts have the same shape in every format. */
const FOR_ANY_FORMAT: ReadonlySet<ScriptName> = new Set([
  'migrate',
  'set-mode',
  'cancel',
  'kill',
  'accept-redis',
]);
const RETRY_MS = 250;
const ACCEPTED_MEANWHILE =
  'Redis refused this request, because an operator was accepting a data loss at the same time. Try again';
/** How JSON escapes an unpaired surrogate; complete pairs are not escaped. */
const UNPAIRED_SURROGATE = '\\ud';

/**
 * Binds the scripts to a connection. A call waits while Redis is down or cannot write, and is sent again if
 * the reply was lost, so every script must tolerate running twice. Throws `RedisDistrusted` if Redis was
 * flushed, rolled back or replaced, `FenceLost` if the caller no longer owns the run.
 */
export function scriptsOn(redis: Redis, prefix: string, trust: RedisTrust): CallScript {
  const commands = redis as unknown as Record<string, LuaScript>;
  const scripts = new Map<string, LuaScript>();

  /** On first use, because most connections need few. */
  function define(name: ScriptName): LuaScript {
    const own = SOURCES.get(name);
    if (own === undefined) throw new Error(`unknown script ${name}`);
    const lua = `${PRELUDE}local function script()\n${own}\nend\nreturn { script(), woken }`;
    redis.defineCommand(`nightshift_${name}`, { numberOfKeys: 1, lua });
    const script = commands[`nightshift_${name}`]!.bind(redis);
    scripts.set(name, script);
    return script;
  }

  return async function call(name, args, blob) {
    if (trust.isUnmigrated && !FOR_ANY_FORMAT.has(name))
      throw new RedisDistrusted(trust.doubt, { isAcceptable: !trust.awaitsMigration });
    if (STARTS_WORK.has(name) && !trust.storageSeemsIntact) {
      const fault = await trust.checkStorage();
      if (fault !== undefined) throw new RedisDistrusted(fault, { isAcceptable: false });
    }
    const script = scripts.get(name) ?? define(name);
    const { sentEpoch, answer, woken } = await retryWhileUnavailable(async () => {
      const { epoch } = trust;
      const json = jsonForLua({ ...args, epoch, mark: trust.seq, format: DATA_FORMAT });
      const reply = await (blob === undefined ? script(prefix, json) : script(prefix, json, blob));
      return { sentEpoch: epoch, answer: reply[0], woken: reply[1] };
    });
    const [verdict, seq] = answer;
    if (verdict === 'FORMAT') {
      await trust.check(redis);
      throw new RedisDistrusted(trust.doubt, { isAcceptable: false });
    }
    if (verdict === 'EPOCH' || verdict === 'ROLLBACK') {
      trust.distrust(sentEpoch);
      throw new RedisDistrusted(trust.doubt ?? ACCEPTED_MEANWHILE, {
        isAcceptable: trust.doubt !== undefined,
      });
    }
    if (verdict === 'FENCE' || verdict === 'GONE')
      throw new FenceLost(`this process no longer owns the run (${verdict})`);
    trust.saw(Number(seq ?? 0));
    return {
      verdict: String(verdict),
      rest: answer.slice(2),
      ...(woken.length > 0 && { woken: [...new Set(woken)] }),
    };
  };
}

/** Waits for a Redis that cannot write now: its error says nothing about the step. */
async function retryWhileUnavailable<T>(run: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof Error) || !TEMPORARY_ERROR.test(error.message)) throw error;
    }
    await sleep(RETRY_MS);
  }
}

/** Serializes arguments for Lua, which rejects the unpaired surrogate that a truncated text may end in. */
function jsonForLua(args: object): string {
  const json = JSON.stringify(args);
  // Checked first, because replacing each string costs more than the rest of the call.
  if (!json.includes(UNPAIRED_SURROGATE)) return json;
  return JSON.stringify(args, (_, value: unknown) =>
    typeof value === 'string' ? value.toWellFormed() : value,
  );
}
