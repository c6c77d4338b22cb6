// The sequence chart of one transaction.
import { html, svg } from './dom.js';
import { command, empty, failure, latency, scrolling, table } from './parts.js';

const [CHARACTER, ROW, TIME_WIDTH] = [7.3, 24, 100];
const PAUSE_MS = 250;

const widthOf = text => text.length * CHARACTER + 24;

/** Lifelines stand as close together as their labels allow. The last position is the chart's right edge. */
function positionsOf(lifelines, events) {
  const at = [TIME_WIDTH + widthOf(lifelines[0]) / 2];
  for (let index = 1; index <= lifelines.length; index++) {
    const labels = events.filter(({ from, to }) => (from === to ? from + 1 : Math.max(from, to)) === index)
      .map(({ from, to, what }) => at[Math.min(from, to)] + widthOf(what));
    const headings = (widthOf(lifelines[index - 1]) + widthOf(lifelines[index] ?? '')) / 2 + 12;
    at.push(Math.max(at[index - 1] + headings, ...labels));
  }
  return at;
}

const toneOf = what => /roll|lost|refus|damage|unknown/i.test(what) ? 'critical'
  : /recover|restart|doubt/i.test(what) ? 'warning' : /commit/i.test(what) ? 'ok' : 'first';

function step(start, end, y, what) {
  const tone = `arrow ${toneOf(what)}`;
  const back = start < end ? -7 : 7;
  return start === end
    ? [svg('circle', { class: tone, cx: start, cy: y - 4, r: 3.5 }), svg('text', { x: start + 10, y }, what)]
    : [
      svg('text', { x: (start + end) / 2, y: y - 6, 'text-anchor': 'middle' }, what),
      svg('path', { class: tone, d: `M${start} ${y}H${end}M${end} ${y}l${back} -3v6Z` }),
    ];
}

function drawing({ lifelines, events }) {
  const at = positionsOf(lifelines, events);
  const rows = [];
  let y = 4;
  events.forEach(({ ms, from, to, what }, index) => {
    const waited = ms - (events[index - 1]?.ms ?? 0);
    if (waited >= PAUSE_MS) {
      y += ROW;
      rows.push(
        svg('path', { class: 'pause warning', d: `M${TIME_WIDTH} ${y - 4}H${at.at(-1) - 16}` }),
        svg('text', { x: TIME_WIDTH, y }, `${latency(waited)} later`));
    }
    y += ROW;
    rows.push(svg('text', { class: 'time', x: TIME_WIDTH - 10, y }, ms.toFixed(2)), step(at[from], at[to], y, what));
  });
  const label = 'Sequence chart. The table below has the same steps.';
  return [
    svg('svg', { class: 'chart heading', width: at.at(-1), height: 32, 'aria-hidden': true },
      svg('text', { class: 'time', x: TIME_WIDTH - 10, y: 22 }, 'ms'),
      lifelines.map((name, index) => svg('g', { class: 'party' },
        svg('rect', { x: at[index] - widthOf(name) / 2, y: 3, width: widthOf(name), height: 28, rx: 6 }),
        svg('text', { x: at[index], y: 21 }, name)))),
    svg('svg', { class: 'chart', width: at.at(-1), height: y + ROW, role: 'img', 'aria-label': label },
      lifelines.map((_, index) => svg('path', { class: 'grid', d: `M${at[index]} 0V${y + 14}`, 'stroke-width': 2 })),
      rows),
  ];
}

export function chart(trace) {
  const { error, missing, events, lifelines, isCut } = trace;
  const steps = events.map(one => [one.ms.toFixed(2), lifelines[one.from], lifelines[one.to], one.what]);
  return [
    error && failure(error),
    missing.length > 0 && html('p', { class: 'failure warning' },
      `Steps may be missing, because there was no response from ${missing.join(', ')}.`),
    isCut && empty('Only the first steps are shown.'),
    events.length > 0 ? [
      scrolling('Sequence chart', drawing(trace)),
      command(trace.command),
      html('details', {},
        html('summary', {}, 'The steps as a table'), table('Steps', ['ms', 'From', 'To', 'Step'], steps)),
    ] : !error && missing.length === 0
      && [
        empty('Nothing is recorded. The ID may be wrong, tracing may be off, or the trace was overwritten.'),
        empty('A transaction that a database decides does not reach a manager.'),
        empty('Only its application\'s console records it: while the page is open, and up to 16 in each second.'),
      ],
  ];
}
