/** What JavaScript adds to the output viewer: lines that load while scrolling, and selecting lines without a reload. */

/** How close to the edge of a box the next lines are fetched. */
const AHEAD_PX = 600;

/** @type {WeakMap<Element, number>} Where this script has scrolled a box to. Boxes are reversed, so their end is at 0. */
const placedAt = new WeakMap();
/** Boxes in which somebody has selected lines or loaded later ones. An update would take those away. */
const pinned = new WeakSet();

/** @param {Element} box A log or an output. Whether somebody has scrolled in it or selected something. */
export function isBeingRead(box) {
  const selection = getSelection();
  const hasSelection = selection?.isCollapsed === false && selection.getRangeAt(0).intersectsNode(box);
  return hasSelection || pinned.has(box) || Math.abs(box.scrollTop - (placedAt.get(box) ?? 0)) > 1;
}

/** Scrolls each box that nobody is reading to its failure or its linked line, or else to its end. */
export function placeBoxes() {
  for (const box of document.querySelectorAll('details[open] > .printed')) {
    const focus = box.querySelector('.focus');
    if (placedAt.has(box) ? isBeingRead(box) : focus === null) continue;
    const distance = focus && focus.getBoundingClientRect().top - box.getBoundingClientRect().top;
    box.scrollTop = distance === null ? 0 : box.scrollTop + distance - box.clientHeight / 4;
    placedAt.set(box, box.scrollTop);
    offerLink(box);
  }
}

/** @param {Element} box Puts a button on its first selected line. */
function offerLink(box) {
  const first = box.querySelector('.selected');
  if (first === null || !isSecureContext || first.querySelector('button')) return;
  const button = first.appendChild(document.createElement('button'));
  button.className = 'copy-link';
  button.ariaLabel = 'Copy link';
  button.addEventListener('click', () => {
    navigator.clipboard.writeText(location.href).then(
      () => button.setAttribute('aria-label', 'Copied'),
      () => button.setAttribute('aria-label', 'Copy the address instead'),
    );
  });
}

/**
 * A click selects a line, or ends the selection if the line is in it. With Shift, or by touch, a second line makes a range.
 * @param {HTMLAnchorElement} link
 * @param {Element} box
 * @param {boolean} mayExtend
 */
function select(link, box, mayExtend) {
  const numberOf = (/** @type {Element | null} */ one) => Number(one?.getAttribute('data-n'));
  const [clicked, start] = [numberOf(link), numberOf(box.querySelector('.selected > a'))];
  const isUndone = link.matches('.selected > a');
  const ends = [...new Set([clicked, mayExtend && start ? start : clicked])].toSorted((a, b) => a - b);
  for (const other of document.querySelectorAll('.printed')) pinned.delete(other);
  for (const line of document.querySelectorAll('.line.selected')) line.classList.remove('selected');
  document.querySelector('.copy-link')?.remove();
  const url = new URL(link.href);
  url.searchParams.set('lines', ends.join('-'));
  if (isUndone) for (const name of ['step', 'lines']) url.searchParams.delete(name);
  else {
    pinned.add(box);
    for (const one of box.querySelectorAll('.line > a'))
      if (numberOf(one) >= Math.min(...ends) && numberOf(one) <= Math.max(...ends))
        one.parentElement?.classList.add('selected');
    offerLink(box);
  }
  history.replaceState(null, '', url);
  box.classList.toggle('is-paused', isBeingRead(box));
}

/** @param {(url: HTMLAnchorElement) => Promise<Document>} load */
export function startViewer(load) {
  /** @param {HTMLAnchorElement} link Replaced by the lines to which it leads. If that fails, it is an ordinary link. */
  async function extend(link, /** @type {Element} */ box) {
    link.ariaBusy = 'true';
    const isLater = link.matches('.later');
    const fresh = (await load(link).catch(() => undefined))?.getElementById(box.id)?.firstElementChild;
    const kept = link.parentElement?.querySelector('.line');
    if (!fresh || !kept || !link.isConnected) return;
    fresh.querySelector(isLater ? '.earlier' : '.later')?.remove();
    fresh.querySelector('.focus')?.classList.remove('focus');
    const before = kept.getBoundingClientRect().top;
    link.replaceWith(...fresh.children);
    box.scrollTop += kept.getBoundingClientRect().top - before;
    if (isLater) pinned.add(box);
  }

  addEventListener(
    'scroll',
    ({ target: box }) => {
      if (!(box instanceof Element && box.matches('.printed'))) return;
      if (!box.classList.toggle('is-paused', isBeingRead(box))) return;
      const { top, bottom } = box.getBoundingClientRect();
      for (const link of box.querySelectorAll('a.more:not([aria-busy])')) {
        const { y } = link.getBoundingClientRect();
        if (link instanceof HTMLAnchorElement && y > top - AHEAD_PX && y < bottom + AHEAD_PX)
          void extend(link, box);
      }
    },
    { capture: true, passive: true },
  );
  addEventListener('click', (event) => {
    const link = event.target instanceof Element && event.target.closest('a');
    if (!link || event.ctrlKey || event.metaKey) return;
    const box = link.closest('.printed:not(.found)');
    // The address may be the same as the present one, so that the browser would not load it.
    if (link.matches('.follow') && link.search === location.search) return location.reload();
    if (box === null || !link.matches('.line > a')) return;
    event.preventDefault();
    select(link, box, event.shiftKey || event.pointerType === 'touch');
  });
  addEventListener('toggle', placeBoxes, { capture: true });
  placeBoxes();
  document.querySelector('.selected.focus')?.closest('.printed')?.scrollIntoView({ block: 'center' });
}
