/** The state of the installation: connections, daemons, configuration, breakers and sessions. It edits no configuration. */

import { nameZone } from '../../../common/format.ts';
import { listBreakers } from '../../actions/breakers.ts';
import { version } from '../../engine/version.ts';
import { summarizeTrouble } from '../../health/describe-trouble.ts';
import { readsEverything } from '../../http/permissions.ts';
import { formatOutdated, localDaemons, outdatedDaemons } from '../../installation/daemon-status.ts';
import { permissionOf } from '../access/identify.ts';
import { lastConnectionCheck } from '../forms/settings-forms.ts';
import { confirmButton, instantButton, postForm, whoMay } from '../parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  card,
  columns,
  definitions,
  heading,
  itemList,
  notice,
  remark,
  table,
  withDetail,
} from '../parts/blocks.ts';
import { account, allSections, searchHint } from '../parts/frame.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import { icon } from '../parts/icons.ts';
import { filterForm, paged, searchBox } from '../parts/lists.ts';
import { when } from '../parts/times.ts';
import type { ConsolePage, Visit } from '../visit.ts';

export const THEMES = ['system', 'light', 'dark'];
const RESULT_TONES = { ok: 'done', failed: 'failed', skipped: 'held' } as const;

export async function settingsPage(visit: Visit): Promise<ConsolePage> {
  if (!readsEverything(visit.visitor.may))
    return { title: 'Settings', body: [heading('Settings'), browserCard(visit)] };
  const lead = html`To change settings, edit the configuration file and run <code>nightshift reload</code>.`;
  const main = [connectionsCard(visit), await breakersCard(visit), await sessionsCard(visit)];
  const side = [await installationCard(visit), browserCard(visit)];
  return {
    title: 'Settings',
    body: [heading('Settings', { lead }), await problems(visit), columns(main, side)],
  };
}

/** What has no tab on a phone. */
export async function morePage(visit: Visit): Promise<ConsolePage> {
  const pages = itemList(
    allSections(visit)
      .filter(({ hasPhoneTab }) => !hasPhoneTab)
      .map(({ path, title, icon: shape }) => ({ href: path, name: [icon(shape), title] })),
  );
  const search = filterForm('/search', searchBox(visit, searchHint(visit)), 'Search');
  return {
    title: 'More',
    body: [heading('More'), search, html`<div class="card menu">${pages}</div>`, account(visit)],
  };
}

async function problems({ overview, stateDir, config }: Visit): Promise<HtmlContent> {
  const texts = [
    ...overview.health.faults.map(summarizeTrouble),
    ...localDaemons(stateDir).map(
      ({ reload }) => reload?.error && `The last reload was refused:\n${reload.error}`,
    ),
    ...(await outdatedDaemons(stateDir)).map(formatOutdated),
    ...(config.notes ?? []),
  ];
  return texts.map((text) => text && notice('needs', html`<span class="lines">${text}</span>`));
}

function connectionsCard(visit: Visit): Html {
  const check = lastConnectionCheck(visit.config);
  const rows = check?.results?.map(({ name, result, detail, fix }) => [
    capitalised(name),
    badge({ tone: RESULT_TONES[result], word: result === 'ok' ? 'OK' : result }),
    withDetail(detail, fix),
  ]);
  const pending = check
    ? 'The check is running. It can take a few minutes.'
    : 'The connections have not been checked yet. The check tests Redis, each cloud, SSH, mail, feeds and monitoring, and changes nothing.';
  const actions = buttons(
    instantButton(visit, { form: 'check-connections', label: 'Check connections' }),
    visit.config.operators.mail.length > 0 &&
      confirmButton(visit, { form: 'test-mail', label: 'Send a test mail' }),
    whoMay(visit),
  );
  const content = [
    rows ? table(['Connection', 'State', 'Details'], rows) : remark(pending),
    html`<div class="body">${actions}</div>`,
  ];
  return card('Connections', content, check && html`<small>as of ${when(check.at, visit)}</small>`);
}

async function breakersCard(visit: Visit): Promise<Html> {
  const rows = (await listBreakers(visit.control)).map(({ name, state, since, why, by }) => [
    name,
    badge({ tone: state === 'open' ? 'needs' : 'done', word: state }),
    withDetail(why, `${when(since, visit)}${by ? `, reset by ${by}` : ''}`),
    state === 'open' && confirmButton(visit, { form: 'reset-breaker', label: 'Reset', subject: { name } }),
  ]);
  return card(
    'Breakers',
    rows.length === 0
      ? remark('A breaker stops a job after repeated failures. None has opened so far.')
      : table(['Breaker', 'State', 'Reason', 'Actions'], rows),
  );
}

async function sessionsCard(visit: Visit): Promise<Html> {
  const sessions = (await visit.engine.sessions.list(visit.now)).filter((session) =>
    permissionOf(session, visit.config),
  );
  const row = ({
    id,
    name,
    credential,
    address,
    createdAt,
    usedAt,
  }: (typeof sessions)[number]): HtmlContent[] => [
    withDetail(name, `${'issuer' in credential ? 'OIDC' : 'token'}, from ${address}`),
    when(usedAt, visit),
    when(createdAt, visit),
    id === visit.visitor.session?.id
      ? html`<small>This browser</small>`
      : instantButton(visit, { form: 'end-session', label: 'End session', subject: { id } }),
  ];
  const list = paged(visit, 'from', sessions, (some) =>
    table(['User', 'Last used', 'Signed in', 'Actions'], some.map(row)),
  );
  return card('Sessions', sessions.length === 0 ? remark('Nobody is signed in.') : list);
}

async function installationCard({ engine, config, zone }: Visit): Promise<Html> {
  const daemons = (await engine.daemons()).map(
    (node) => html`<p><code>${node}</code>${node === engine.node && ' (this one)'}</p>`,
  );
  const facts = definitions('pairs', {
    Version: version(),
    Daemons: daemons.length === 0 ? 'No daemon is running.' : daemons,
    Redis: engine.redisName,
    Configuration: config.file ? html`<code>${config.file}</code>` : 'Default settings',
    Mode: config.dryRun ? 'Dry runs only (dryRun is true)' : 'Armed jobs can make changes.',
    'Time zone': nameZone({ zone }),
  });
  return card('Installation', facts);
}

function browserCard(visit: Visit): Html {
  const themes = buttons(
    THEMES.map((theme) => html`<button name="theme" value="${theme}">${capitalised(theme)}</button>`),
  );
  const facts = definitions('pairs', {
    Theme: visit.visitor.session && postForm(visit, '/theme', themes),
    Search: html`Press <kbd>/</kbd>.`,
    'Go to': html`Press <kbd>g</kbd> and then ${allSections(visit).map(({ title, shortcut }, i) => html`${i > 0 && ', '}<kbd>${shortcut}</kbd> for ${title}`)}.`,
  });
  return card('This browser', facts);
}
