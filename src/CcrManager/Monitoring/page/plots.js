// Throughput and latency over time, and examples of recent transactions.
import { html, svg } from './dom.js';
import { badge, card, clock, empty, latency, number, table, transaction } from './parts.js';

const [HEIGHT, LEFT, TOP, BOTTOM] = [160, 62, 8, 132];

/** Samples that are further apart are not joined, because nothing was recorded in between. */
const GAP_MS = 5000;

function linear(values) {
  const peak = Math.max(...values);
  const power = 10 ** Math.floor(Math.log10(peak));
  const top = power * ([1, 2, 3, 4, 6, 8].find(step => step * power >= peak) ?? 10);
  return { ticks: [0, top / 2, top], share: value => value / top };
}

/** One transaction that has waited for recovery must not flatten all the others. */
function logarithmic(values) {
  const low = Math.floor(Math.log10(Math.min(...values)));
  const decades = Math.floor(Math.log10(Math.max(...values))) + 1 - low;
  return {
    ticks: Array.from({ length: decades + 1 }, (_, index) => 10 ** (low + index)),
    share: value => (Math.log10(value) - low) / decades,
  };
}

function runsOf(samples, field) {
  const runs = [];
  for (const sample of samples.filter(one => one[field] !== null)) {
    if (!(sample.at - runs.at(-1)?.at(-1).at <= GAP_MS)) {
      runs.push([]);
    }
    runs.at(-1).push(sample);
  }
  return runs;
}

/** Recording begins when the page is opened, and pauses while nobody looks. Only the last unbroken run was measured. */
function nothingSince({ samples, now }, noun) {
  const run = runsOf(samples, 'committed').at(-1);
  return run?.at(-1).at > now - GAP_MS ? `${noun} since ${clock(run[0].at)}` : 'No data yet';
}

function plot(title, { samples, now }, format, scaleOf, series) {
  const width = Math.max(300, document.querySelector('.plot')?.clientWidth || 630);
  const right = width - 16;
  const end = samples.at(-1)?.at > now - GAP_MS ? samples.at(-1).at : now;
  const spanMs = Math.max(30e3, end - (samples[0]?.at ?? end));
  const values = series.flatMap(({ field }) => samples.map(one => one[field])).filter(value => value > 0);
  const peak = Math.max(0, ...values);
  const { ticks, share } = scaleOf(values.length > 0 ? values : [2]);
  const x = at => (right - (end - at) / spanMs * (right - LEFT)).toFixed(1);
  const y = value => (BOTTOM - share(value) * (BOTTOM - TOP)).toFixed(1);
  const shown = value => typeof value === 'number' ? format(value) : '–';
  const describe = sample => series.map(({ name, field }) => `${name} ${shown(sample[field])}`).join(', ');
  const keys = series.map(({ name, field, tone }) =>
    html('span', { class: `key ${tone}` }, `${name} `, html('strong', {}, shown(samples.at(-1)?.[field]))));
  const label = `${title} since ${clock(end - spanMs)}. The peak was ${format(peak)}.`;
  const step = 1000 / spanMs * (right - LEFT);

  return card(title, keys,
    svg('svg', { class: 'plot', viewBox: `0 0 ${width} ${HEIGHT}`, role: 'img', 'aria-label': label },
      ticks.map(value => [
        svg('line', { class: 'grid', x1: LEFT, x2: right, y1: y(value), y2: y(value) }),
        svg('text', { x: LEFT - 8, y: y(value), dy: 4, 'text-anchor': 'end' }, format(value)),
      ]),
      [[end - spanMs, 'start'], [end - spanMs / 2, 'middle'], [end, 'end']].map(([at, anchor]) =>
        svg('text', { x: x(at), y: BOTTOM + 17, 'text-anchor': anchor }, clock(at))),
      series.map(({ field, tone }, index) => runsOf(samples, field).map(run => {
        const line = `M${run.map(one => `${x(one.at)} ${y(one[field])}`).join('L')}`;
        const [{ at, [field]: value }] = run;
        return run.length === 1 ? svg('circle', { class: `series ${tone}`, cx: x(at), cy: y(value), r: 2 }) : [
          index === 0 && svg('path', { class: `area ${tone}`, d: `${line}V${BOTTOM}H${x(at)}Z` }),
          svg('path', { class: `series ${tone} ${index === 0 ? '' : 'dashed'}`, d: line }),
        ];
      })),
      samples.map(one =>
        svg('rect', { class: 'hover', x: x(one.at - 500), y: TOP, width: step, height: BOTTOM - TOP },
          svg('title', {}, `${clock(one.at)}: ${describe(one)}`))),
      peak === 0 && svg('text', { x: (LEFT + right) / 2, y: 44, 'text-anchor': 'middle' },
        nothingSince({ samples, now }, 'No transaction'))));
}

const rate = value => `${number(value)}/s`;

export const plots = activity => [
  plot(activity.isApplication ? 'Throughput' : 'Throughput at the manager', activity, rate, linear, [
    { name: 'committed', field: 'committed', tone: 'first' },
    { name: 'not committed', field: 'failed', tone: 'warning' },
  ]),
  plot('Latency', activity, latency, logarithmic, [
    { name: 'median', field: 'p50', tone: 'first' },
    { name: 'p99', field: 'p99', tone: 'second' },
  ]),
];

const examples = (title, ended, none) => card(title, ended.length > 0 && 'Select one for its sequence chart',
  ended.length === 0 ? empty(`${none}.`)
    : table(title, ['Transaction', 'Outcome', 'Duration', 'Ended'], ended.map(one => [
      transaction(one.id), badge(one.outcome === 'committed' ? 'ok' : 'warning', one.outcome), latency(one.ms),
      clock(one.at),
    ])));

export function recent(activity) {
  const none = nothingSince(activity, 'None');
  return [
    examples('Recent transactions', activity.latest, none), examples('Slowest transactions', activity.slowest, none),
  ];
}
