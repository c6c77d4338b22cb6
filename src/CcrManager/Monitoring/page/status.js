// The top of the page: is anything wrong, and what should be run first?
import { html, svg } from './dom.js';
import { membersError, membersOf } from './nodes.js';
import {
  age, badge, command, count, hasGroups, isComplete, muted, number, problemOf, reading, readings, titleOf,
} from './parts.js';

const NAMES_SHOWN = 8;

const SYMBOLS = {
  ok: 'M7 12.5l3.3 3.3L17 9',
  warning: 'M12 6.5V13m0 4v.1',
  critical: 'M8 8l8 8m0-8l-8 8',
  unknown: 'M9 9.3a3 3 0 1 1 4.4 2.6c-.9.5-1.4 1-1.4 1.9m0 3.7v.1',
};

export const verdict = (level, headline, explanation) => [
  svg('svg', { class: 'symbol', viewBox: '0 0 24 24', 'aria-hidden': true },
    svg('circle', { cx: 12, cy: 12, r: 12 }), svg('path', { d: SYMBOLS[level] })),
  html('div', {}, html('h1', {}, headline), muted(explanation)),
];

/** The arguments of verdict(). */
export function summaryOf({ level, problems, node }) {
  if (level === 'ok') {
    return [level, 'Nothing is wrong', `Every check of ${node} has passed.`];
  }
  const parts = [['critical', 'critical problem'], ['unknown', 'failed check'], ['warning', 'warning']]
    .map(([of, name]) => [problems.filter(one => one.level === of).length, name])
    .filter(([total]) => total > 0).map(([total, name]) => count(total, name));
  return [level, new Intl.ListFormat('en').format(parts), 'The worst comes first, with the first command to run.'];
}

const problem = one => html('div', { class: 'problem', 'data-key': one.subject },
  badge(one.level, one.level),
  html('h2', {}, titleOf(one.kind), one.subject && `: ${one.subject}`,
    one.ageMs >= 0 && html('span', { class: 'muted' }, ` for ${age(one.ageMs)}`)),
  html('p', {}, one.cause),
  command(one.command),
  muted(`What to do, and what not: docs/operations/troubleshooting.md#${one.kind}`));

/** Problems of one kind are folded, so that fifty peers do not hide a full disk. */
export const problemList = ({ problems }) => [...Map.groupBy(problems, one => one.kind)].map(([kind, all]) => {
  const [first, ...more] = all;
  const names = more.slice(0, NAMES_SHOWN).map(one => one.subject).filter(Boolean).join(', ');
  return html('div', { 'data-key': kind }, problem(first), more.length > 0 && html('details', {},
    html('summary', {}, `${more.length} more of this kind`, names && `: ${names}`, more.length > NAMES_SHOWN && ' …'),
    more.map(problem)));
});

export function tiles(state) {
  const tile = (title, value, note, ...kinds) =>
    html('div', { class: `card ${value === undefined ? 'unknown' : problemOf(state, kinds)?.level ?? ''}` },
      html('dt', {}, title),
      html('dd', { class: 'value' }, typeof value === 'number' ? number(value) : value ?? '?'),
      html('dd', { class: 'muted' }, value === undefined ? 'could not be read' : value === '–' ? 'none' : note));
  const share = flags => flags.length > 0 ? `${flags.filter(Boolean).length} of ${flags.length}`
    : isComplete(state) ? '–' : undefined;
  const shareOf = name => share(readings(state, name).map(one => one.value));
  // Problems include the other replicas, and leave out the moment for which every commit is in doubt.
  const total = (name, kind) => reading(state, name) === undefined ? undefined
    : state.problems.filter(one => one.kind === kind).reduce((sum, one) => sum + one.count, 0);
  return [
    state.journal ? tile('Open', state.journal.openTotal, 'in this process')
      : tile('Open', reading(state, 'open'), 'at the manager'),
    tile('In doubt', total('inDoubt', 'in-doubt'), 'for 10 s or more', 'in-doubt'),
    tile('Heuristic damage', total('damaged', 'heuristic-damage'), 'transactions', 'heuristic-damage'),
    tile(state.replicas.length > 0 ? 'Replicas and nodes' : 'Nodes',
      membersError(state) ? undefined : share(membersOf(state).map(one => one.level === 'ok')),
      'up', 'peer-unreachable'),
    tile('Databases', shareOf('databaseUp'), 'responding', 'database-unreachable'),
    hasGroups(state) && tile('ARTEMIS groups', shareOf('groupProtected'), 'protected', 'artemis-unprotected'),
  ];
}
