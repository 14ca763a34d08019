/** A daemon's watch over its own health: it logs each change, reports to `status`, and tells operators. */
import type { EpochMs } from '../../common/time/instant.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import type { Log } from '../engine/job.ts';
import type { Deliver } from '../engine/outbox.ts';
import type { IdentifiedMail } from '../engine/runs/run-control.ts';
import type { PeriodicTask } from '../engine/upkeep/periodic-tasks.ts';
import { within } from '../engine/within.ts';
import { withRedisTimeout } from '../http/redis-timeout.ts';
import { Alarm } from './alarm.ts';
import { publishReport, toReport } from './daemon-reports.ts';
import { summarizeTrouble } from './describe-trouble.ts';
import { alarmMail, allClearMail, type MailSettings, warningMail } from './health-mails.ts';
import { followOutage, type Outage } from './outage.ts';
import { readMarker, writeMarker } from './outage-marker.ts';
import { readHealth, readHealthWithoutRedis } from './read-health.ts';
import { isShortRelayOutage, RELAY_OUTAGES, UNTOLD } from './relay-outages.ts';
import type { Expiry, Fault, Health, Trouble } from './trouble.ts';

export interface WatchOptions {
  readonly config: MailSettings & Pick<Config, 'stateDir'>;
  /** Available once the first periodic task runs. */
  readonly engine: () => Engine;
  readonly expiries: () => readonly Expiry[];
  readonly mailHost: string;
  readonly deliver: Deliver;
  readonly log: Log;
}

const EVERY_MS = 5000;
const REDIS_SILENCE_MS = 4000;
const WITHDRAW_WITHIN_MS = 1000;

export class HealthWatch {
  readonly #options: WatchOptions;
  readonly #ask: ReturnType<typeof withRedisTimeout>;
  #health: Health | undefined;
  #hadNoRedis = false;
  #outage: Outage | undefined;
  /** The faults that the alarm of this outage has named. */
  #named: readonly Fault[] = [];
  /** `earlier`: an earlier process has raised it. */
  #alarm: Alarm | 'earlier' | undefined;
  /** An outage of the relay that has yet to be stored for the next report. */
  #untoldOutageMs: number | undefined;
  /** Messages that the outbox has yet to take, and the ids of those that it has taken. */
  readonly #unposted = new Map<string, IdentifiedMail>();
  readonly #posted = new Set<string>();

  constructor(options: WatchOptions) {
    this.#options = options;
    const probe = () => options.engine().revision();
    this.#ask = withRedisTimeout({ probe, silenceMs: REDIS_SILENCE_MS, answerMs: 2 * REDIS_SILENCE_MS });
  }

  /** Separate tasks, so that neither a silent relay nor a Redis that refuses writes keeps the watch from looking. */
  get tasks(): PeriodicTask[] {
    return [
      { what: 'check the health of this daemon', everyMs: EVERY_MS, work: () => this.#look() },
      { what: 'raise the alarm', everyMs: EVERY_MS, work: () => this.#sendAlarm() },
      { what: 'report the health of this daemon', everyMs: EVERY_MS, work: () => this.#report() },
    ];
  }

  /** The faults of the latest look that only this daemon can see. */
  get ownFaults(): readonly Fault[] {
    return this.#health === undefined ? [] : toReport(this.#health).faults;
  }

  /** Why the daemon cannot do its work now; undefined if it can. */
  async unhealthyReason(): Promise<string | undefined> {
    const [fault] = (await this.#read()).faults;
    return fault && summarizeTrouble(fault);
  }

  /** Called by a daemon that is about to exit for lack of Redis. Its successors raise the alarm if that lasts. */
  async noteFailedStart(why: string): Promise<void> {
    this.#follow(await readHealthWithoutRedis(this.#options.config.stateDir, why), Date.now());
    await this.#sendAlarm();
  }

  /** Withdraws the report of this daemon. Never rejects. */
  async end(): Promise<void> {
    if (this.#health === undefined) return;
    const { vitals, node } = this.#options.engine();
    await within(WITHDRAW_WITHIN_MS, vitals.report(node, undefined)).catch(() => {});
  }

  #read(): Promise<Health> {
    const { engine, config, expiries } = this.#options;
    return readHealth({ engine: engine(), config, ask: this.#ask, expiries: expiries() });
  }

  async #look(): Promise<void> {
    const health = await this.#read();
    // The first look after Redis is back may come before the daemon's tasks have caught up.
    const isCatchingUp =
      this.#hadNoRedis && health.faults.some(({ kind }) => kind === 'stuck' || kind === 'schedules-stopped');
    this.#hadNoRedis = health.faults.some(
      ({ kind }) => kind === 'redis-away' || kind === 'redis-unreliable' || kind === 'redis-untrusted',
    );
    if (isCatchingUp || this.#options.engine().leaving) return;
    this.#logChanges(health);
    this.#follow(health, this.#now());
  }

  #follow(health: Health, now: EpochMs): void {
    const { config, log, mailHost, deliver } = this.#options;
    if (this.#health === undefined) this.#resume();
    this.#health = health;
    const known = this.#outage;
    const { outage, ended } = followOutage(known, health.faults, now);
    this.#outage = outage;
    if (ended !== undefined && !this.#isAnnounced && isShortRelayOutage(ended, this.#named))
      this.#untoldOutageMs = ended.wellSince - ended.since;
    else if (ended !== undefined) this.#post(allClearMail(config, ended, this.#named));
    if (outage === undefined) [this.#alarm, this.#named] = [undefined, []];
    else if (outage.isAlarming && this.#alarm === undefined) {
      this.#named = health.faults;
      this.#alarm = new Alarm(alarmMail(config, outage, health.faults), { mailHost, deliver, log });
    }
    if (known !== undefined || outage !== undefined) this.#mark();
  }

  #resume(): void {
    const { since, isAnnounced = false } = readMarker(this.#options.config.stateDir) ?? {};
    if (since !== undefined) this.#outage = { since, isAlarming: isAnnounced };
    if (isAnnounced) this.#alarm = 'earlier';
  }

  get #isAnnounced(): boolean {
    return this.#alarm === 'earlier' || this.#alarm?.hasArrived === true;
  }

  #mark(): void {
    const isAnnounced = this.#isAnnounced;
    writeMarker(this.#options.config.stateDir, this.#outage && { since: this.#outage.since, isAnnounced });
  }

  async #sendAlarm(): Promise<void> {
    const faults = this.#health?.faults ?? [];
    if (!(this.#alarm instanceof Alarm) || faults.length === 0) return;
    const isAboutRelay = faults.every(({ kind }) => kind === 'relay');
    const hasRelayAccepted = await this.#alarm.send(Date.now(), { isAboutRelay });
    this.#mark();
    if (isAboutRelay && hasRelayAccepted) await this.#options.engine().vitals.relayAccepted();
  }

  async #report(): Promise<void> {
    const { config, engine } = this.#options;
    const health = this.#health;
    if (health === undefined || engine().doubt !== undefined) return;
    await publishReport(engine(), health);
    if (this.#untoldOutageMs !== undefined) {
      const row = { table: RELAY_OUTAGES, key: UNTOLD, value: this.#untoldOutageMs };
      await engine().control.setRow(row, { by: 'nightshift', why: 'the mail relay is back' });
      this.#untoldOutageMs = undefined;
    }
    for (const warning of health.warnings) this.#post(warningMail(config, warning, this.#now()));
    for (const [id, mail] of this.#unposted) {
      await engine().vitals.post(mail);
      this.#unposted.delete(id);
      this.#posted.add(id);
    }
  }

  #post(mail: IdentifiedMail | undefined): void {
    if (mail !== undefined && mail.to.length > 0 && !this.#posted.has(mail.id))
      this.#unposted.set(mail.id, mail);
  }

  #logChanges({ faults, warnings }: Health): void {
    const { log } = this.#options;
    const before: Trouble[] = [...(this.#health?.faults ?? []), ...(this.#health?.warnings ?? [])];
    const isNew = ({ kind }: Trouble): boolean => !before.some((known) => known.kind === kind);
    for (const fault of faults.filter(isNew)) log.error(summarizeTrouble(fault));
    for (const warning of warnings.filter(isNew)) log.warn(summarizeTrouble(warning));
    if (faults.length === 0 && this.#health?.faults.length) log.info('this daemon can do its work again');
  }

  #now(): EpochMs {
    return this.#options.engine().clock.now().getTime();
  }
}
