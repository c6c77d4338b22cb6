// Polls the node, and connects the controls.
import { chart } from './chart.js';
import { byId, html, render } from './dom.js';
import { age, clock, empty, failure, moment } from './parts.js';
import { plots, recent } from './plots.js';
import { sections } from './sections.js';
import { problemList, summaryOf, tiles, verdict } from './status.js';

const FORMAT = 2;
const POLL_MS = 2000;
const HIDDEN_POLL_MS = 30000;
const TIMEOUT_MS = 15000;

let node = '';
let checkedAt;

const isPaused = () => byId('pause').ariaPressed === 'true';

async function get(path) {
  const response = await fetch(path, { signal: AbortSignal.timeout(TIMEOUT_MS), redirect: 'manual' })
    .catch(() => Promise.reject(new Error('The node does not respond.')));
  if (response.type === 'opaqueredirect' || response.status === 401) {
    throw new Error('Reload the page to sign in again.');
  }
  if (!response.ok) {
    const isText = response.headers.get('Content-Type')?.startsWith('text/plain');
    throw new Error(isText ? (await response.text()).slice(0, 300) : `The response has the status ${response.status}.`);
  }
  const data = await response.json();
  if (data.format !== FORMAT) {
    throw new Error('The node runs another version now. Reload the page.');
  }
  return data;
}

function poll(path, show, fail, hiddenMs = Infinity) {
  let isBusy = false;
  let askedAt = 0;
  async function update() {
    if (!isBusy && (!document.hidden || Date.now() - askedAt >= hiddenMs) && !isPaused()) {
      [isBusy, askedAt] = [true, Date.now()];
      await get(path).then(data => isPaused() || show(data)).catch(fail);
      isBusy = false;
    }
  }
  setInterval(update, POLL_MS);
  document.addEventListener('visibilitychange', update);
  update();
}

function showVerdict(level, headline, explanation) {
  byId('status').className = `card ${level}`;
  document.title = [level !== 'ok' && headline, node, 'Ccr console'].filter(Boolean).join(' · ');
  document.querySelector('link[rel=icon]').setAttribute('href', level === 'ok' ? 'icon.svg' : 'problem.svg');
  render('verdict', verdict(level, headline, explanation));
}

function showState(state) {
  const { version, upMs } = state.manager;
  [node, checkedAt] = [state.node, Date.now()];
  Object.assign(byId('details'), { hidden: false, className: '' });
  showVerdict(...summaryOf(state));
  render('identity',
    html('strong', {}, node), version && html('span', { class: 'muted' }, ` Ccr ${version} · up ${age(upMs)}`));
  render('checked', `Checked at ${moment(checkedAt)}`);
  render('problems', problemList(state));
  render('tiles', tiles(state));
  render('sections', sections(state));
}

function showFailure(error) {
  byId('details').className = 'stale';
  showVerdict('unknown', 'The state is unknown', error.message);
  render('checked', checkedAt && `Everything below is from ${clock(checkedAt)}`);
}

function showActivity(activity) {
  render('plots', plots(activity));
  // Rows must not move away from under the pointer or the focus.
  if (!document.querySelector('#recent table:hover, #recent :focus-visible') && !byId('trace').open) {
    render('recent', recent(activity));
  }
}

async function showTrace() {
  const { hash } = location;
  const id = new URLSearchParams(hash.slice(1)).get('trace');
  if (!id) {
    byId('trace').close();
    return;
  }
  render('trace-title', `Transaction ${id}`);
  render('trace-body', empty('Asking the nodes…'));
  byId('trace').showModal();
  const content = await get(`api/trace?id=${encodeURIComponent(id)}`).then(chart, error => failure(error.message));
  if (location.hash === hash) {
    render('trace-body', content);
  }
}

async function copy(button) {
  getSelection().selectAllChildren(button.previousSibling);
  // There is no clipboard API over plain HTTP beyond localhost.
  const isCopied = await navigator.clipboard?.writeText(button.dataset.copy).then(() => true, () => false);
  button.textContent = isCopied ? 'Copied' : 'Selected';
  render('announcement', `${button.textContent}: ${button.dataset.copy}`);
}

function applyTheme(chosen) {
  try {
    if (chosen) {
      localStorage.setItem('ccr-theme', chosen);
    }
    byId('theme').value = localStorage.getItem('ccr-theme') ?? 'system';
  } catch {
    // Storage is blocked, so the choice lasts until the page is closed.
  }
  document.documentElement.dataset.theme = byId('theme').value;
}

byId('theme').addEventListener('change', event => applyTheme(event.target.value));
byId('pause').addEventListener('click', () => {
  byId('pause').ariaPressed = String(!isPaused());
  render('checked', checkedAt && `${isPaused() ? 'Paused. ' : ''}Checked at ${moment(checkedAt)}`);
});
byId('find').addEventListener('submit', event => {
  event.preventDefault();
  const id = byId('find-id').value.trim();
  location.hash = `trace=${encodeURIComponent(id.includes(':') ? id : `${node}:${id}`)}`;
});
byId('trace-close').addEventListener('click', () => byId('trace').close());
byId('trace').addEventListener('close', () => history.replaceState(null, '', location.pathname + location.search));
addEventListener('hashchange', showTrace);
addEventListener('click', event => event.target.dataset?.copy && copy(event.target));

applyTheme();
showTrace();
poll('api/state', showState, showFailure, HIDDEN_POLL_MS);
poll('api/activity', showActivity, error => render('plots', failure(error.message)));
