// The formats and building blocks that all views share.
import { html } from './dom.js';

const digits = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

export const number = value => value >= 100 ? Math.round(value).toLocaleString('en') : digits.format(value);

export const count = (value, one, many = `${one}s`) => `${number(value)} ${value === 1 ? one : many}`;

export const clock = time => new Date(time).toLocaleTimeString('en-GB');

export const moment = time => new Date(time).toLocaleString('en-GB',
  { day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit', second: '2-digit', timeZoneName: 'short' });

export const titleOf = kind =>
  (kind.charAt(0).toUpperCase() + kind.slice(1)).replaceAll('-', ' ').replace('Artemis', 'ARTEMIS');

export const latency = ms => ms < 1000 ? `${number(ms)} ms` : `${number(ms / 1000)} s`;

export function age(ms) {
  const [size, unit] = [[86400e3, 'days'], [3600e3, 'h'], [60e3, 'min']].find(([one]) => ms >= 2 * one) ?? [1e3, 's'];
  return ms >= 0 ? `${number(Math.floor(ms / size))}\u00a0${unit}` : 'unknown';
}

export function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${number(value / 1024 ** power)}\u00a0${['bytes', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

export const rank = level => ['critical', 'unknown', 'warning', 'neutral', 'ok'].indexOf(level);

export const badge = (level, text) => html('span', { class: `badge ${level}` }, text);

export const muted = text => html('p', { class: 'muted' }, text);

export const empty = text => html('p', { class: 'empty' }, text);

export const failure = reason => html('p', { class: 'failure unknown' }, `This could not be read. ${reason}`);

export const transaction = id => html('a', { class: 'id', href: `#trace=${encodeURIComponent(id)}` }, id);

export const command = line => line && html('div', { class: 'command', 'data-key': line },
  html('code', {}, line),
  html('button', { type: 'button', 'data-copy': line, 'aria-label': `Copy ${line}` }, 'Copy'));

export const card = (title, aside, ...content) =>
  html('section', { class: 'card', 'aria-label': title, 'data-key': title },
    html('div', { class: 'title' }, html('h2', {}, title), muted(aside)),
    content);

export const scrolling = (label, content) =>
  html('div', { class: 'scroll', tabindex: 0, role: 'group', 'aria-label': label, 'data-key': label }, content);

export const table = (label, columns, rows) => scrolling(label, html('table', {},
  html('thead', {}, html('tr', {}, columns.map(name => html('th', { scope: 'col' }, name)))),
  html('tbody', {}, rows.map(([first, ...cells]) => {
    const heading = html('th', { scope: 'row' }, first);
    return html('tr', { 'data-key': heading.textContent }, heading,
      cells.map((cell, index) => html('td', { 'data-label': columns[index + 1] }, html('div', {}, cell))));
  }))));

/** False if a missing reading may mean that a check has not run. */
export const isComplete = state =>
  reading(state, 'open') !== undefined && !problemOf(state, ['check-failed', 'server-lost']);

export const readings = (state, name) => state.readings.filter(one => one.name === name);

/** Most applications have no ARTEMIS group. */
export const hasGroups = state => !state.journal || readings(state, 'groupProtected').length > 0;

/** Undefined if it could not be read. */
export const reading = (state, name, subject = '') => readings(state, name).find(one => one.subject === subject)?.value;

/** The worst problem of these kinds. The page has no thresholds of its own. */
export const problemOf = (state, kinds, subject) =>
  state.problems.find(one => kinds.includes(one.kind) && (subject === undefined || one.subject === subject));
