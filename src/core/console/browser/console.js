/** What JavaScript adds to the console: live updates, dialogs and keyboard shortcuts. Every page works without it. */
import { Idiomorph } from './idiomorph.js';
import { isBeingRead, placeBoxes, startViewer } from './output.js';

const RECONNECT_MS = 2000;
/** Three missed heartbeats: a connection can die without an error, as when a phone changes networks. */
const SILENCE_MS = 45_000;

/** Fields that the person has edited; updates leave them alone. */
const edited = new WeakSet();
/** @type {EventSource | undefined} */
let stream;
let timer = 0;
let isUpdating = false;
let isStale = false;
/** Whether the last update has left out a part, because somebody was reading it. */
let isHeld = false;

/** @param {Pick<URL, 'origin' | 'pathname' | 'search'>} url Taken apart, because fetch refuses URLs with credentials. */
async function load({ origin, pathname, search }) {
  const response = await fetch(origin + pathname + search, {
    headers: { accept: 'text/html', 'x-requested-with': 'console.js' },
    signal: AbortSignal.timeout(SILENCE_MS),
  });
  if (!response.ok) throw new Error(`status ${response.status}`);
  // The page now leads elsewhere, as when a confirmed start has followed its dry run.
  if (response.redirected && pathname === location.pathname) location.reload();
  return new DOMParser().parseFromString(await response.text(), 'text/html');
}

/** Without the host in the address, an update would show the output of whichever host is most urgent by then. */
function addressWithHost() {
  const url = new URL(location.href);
  const host = document.getElementById('output')?.dataset.host;
  if (host) url.searchParams.set('shown', host);
  return url;
}

/** One request at a time, so that an old response never replaces a newer one. */
async function update() {
  isStale = true;
  if (isUpdating) return;
  isUpdating = true;
  while (isStale) {
    isStale = false;
    await load(addressWithHost()).then(show, () => setLive(false));
  }
  isUpdating = false;
}

/** @param {Document} fresh */
function show(fresh) {
  const [before, after] = [document, fresh].map((page) => page.getElementById('content')?.dataset.needs);
  const [oldScript, newScript] = [document, fresh].map((page) =>
    page.querySelector('script')?.getAttribute('src'),
  );
  // Signed out, back from an outage, or upgraded.
  if (before === undefined || after === undefined || oldScript !== newScript) return location.reload();
  document.title = fresh.title;
  isHeld = false;
  for (const part of fresh.querySelectorAll('[data-live]')) {
    const old = document.getElementById(part.id);
    if (old) void Idiomorph.morph(old, part, { callbacks: { beforeNodeMorphed, beforeAttributeUpdated } });
  }
  placeBoxes();
  if (Number(after) > Number(before))
    document.getElementById('announcer')?.replaceChildren(`Needs attention: ${after}`);
  setLive(stream?.readyState === EventSource.OPEN);
  // The address of the stream names the runs that are running.
  const { events } = fresh.body.dataset;
  if (events === undefined || events === document.body.dataset.events) return;
  document.body.dataset.events = events;
  connect();
}

function isAnyBeingRead(/** @type {ParentNode} */ part) {
  return [...part.querySelectorAll('.log, .printed')].some(isBeingRead);
}

function catchUp() {
  if (!isHeld || isAnyBeingRead(document)) return;
  isHeld = false;
  void update();
}

/**
 * Lines that are being read stay, and so does their host.
 * @param {Node} node
 * @param {Node} fresh
 */
function beforeNodeMorphed(node, fresh) {
  if (!(node instanceof HTMLElement && fresh instanceof HTMLElement)) return true;
  const goesAsWhole = node.id === 'log' || node.dataset.host !== fresh.dataset.host;
  const isKept = node.matches('.printed') ? isBeingRead(node) : goesAsWhole && isAnyBeingRead(node);
  isHeld ||= isKept;
  return !isKept && !edited.has(node);
}

/** @param {string} name */
function beforeAttributeUpdated(name) {
  return name !== 'open';
}

/** @param {boolean} isLive */
function setLive(isLive) {
  document.body.classList.toggle('is-live', isLive);
  const notice = document.getElementById('not-live');
  const time = notice?.querySelector('time');
  if (!notice || !time) return;
  if (notice.hidden)
    time.textContent = new Date().toLocaleTimeString('en-GB', { timeZone: time.dataset.zone });
  notice.hidden = isLive;
}

/** A hidden tab has no stream, because browsers open only six connections to a server. */
function connect() {
  const { events } = document.body.dataset;
  stream?.close();
  clearTimeout(timer);
  if (document.hidden || events === undefined) return;
  stream = new EventSource(location.origin + events);
  timer = setTimeout(reconnect, SILENCE_MS);
  stream.addEventListener('error', reconnect);
  stream.addEventListener('changed', () => {
    clearTimeout(timer);
    timer = setTimeout(reconnect, SILENCE_MS);
    void update();
  });
}

/** EventSource itself gives up after a response such as 503. The update finds out whether the session has ended. */
function reconnect() {
  stream?.close();
  clearTimeout(timer);
  timer = setTimeout(connect, RECONNECT_MS);
  void update();
}

/** @param {HTMLAnchorElement} link Followed as usual if it does not lead to a confirmation. */
async function openDialog(link) {
  const page = await load(link).catch(() => undefined);
  const question = page?.querySelector('#content .ask');
  if (!question) return location.assign(link.href);
  document.querySelector('dialog')?.remove();
  const dialog = document.body.appendChild(document.createElement('dialog'));
  dialog.setAttribute('aria-labelledby', 'question');
  dialog.append(question);
  dialog.addEventListener('close', () => dialog.remove());
  dialog.querySelector('[data-back]')?.addEventListener('click', (event) => {
    event.preventDefault();
    dialog.close();
  });
  dialog.showModal();
}

addEventListener('click', (event) => {
  const link = event.target instanceof Element && event.target.closest('a[data-ask]');
  if (!(link instanceof HTMLAnchorElement) || event.ctrlKey || event.metaKey || event.shiftKey) return;
  // Two confirmations in one document would have the same ids.
  if (document.querySelector('#content .ask')) return;
  event.preventDefault();
  void openDialog(link);
});

let previousKey = '';
addEventListener('keydown', (event) => {
  const isTyping = event.target instanceof Element && event.target.closest('input, select, dialog');
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const search = document.querySelector('.find input');
  const link = document.querySelector(`#links [data-key="${CSS.escape(event.key)}"]`);
  if (event.key === '/' && search instanceof HTMLElement) {
    event.preventDefault();
    search.focus();
  }
  if (previousKey === 'g' && link instanceof HTMLElement) link.click();
  previousKey = event.key;
});

/** @param {Element} field */
function isChanged(field) {
  if (field instanceof HTMLInputElement) return field.value !== field.defaultValue;
  return field instanceof HTMLSelectElement && field.selectedOptions[0]?.defaultSelected === false;
}

addEventListener('input', ({ target }) => {
  if (target) edited.add(target);
  // An edit withdraws the preview of a job. The class is on the body, which updates leave alone.
  const options = document.querySelectorAll('#job-options :is(input, select)');
  document.body.classList.toggle('is-edited', [...options].some(isChanged));
});
addEventListener('submit', ({ submitter }) => {
  // A download leaves the page as it is, so its button would stay busy.
  if (!submitter?.hasAttribute('formaction')) submitter?.setAttribute('aria-busy', 'true');
});
addEventListener('scroll', catchUp, { capture: true, passive: true });
document.addEventListener('selectionchange', catchUp);
addEventListener('visibilitychange', connect);
connect();
startViewer(load);

// The server never sees the `#` of a link, so the page to sign in adds it to the address to which it returns.
const next = document.querySelector('form[action$="/sign-in"] [name="next"]');
const provider = document.querySelector('a[href*="/sign-in/oidc?next="]');
if (next instanceof HTMLInputElement && !next.value.includes('#')) next.value += location.hash;
if (provider instanceof HTMLAnchorElement)
  provider.search = provider.search.replace(
    /next=[^&]*/,
    (given) => given + encodeURIComponent(location.hash),
  );

// A browser uses the credentials in a bookmark only when it is asked for them. A link to sign in has a referrer.
if (new URL(document.URL).password && document.referrer === '')
  document.getElementById('basic')?.querySelector('a')?.click();
