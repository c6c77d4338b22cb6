// The tables below the plots.
import { html, svg } from './dom.js';
import { endedProblems, failedTransactions, openTransactions } from './journal.js';
import { nodes } from './nodes.js';
import {
  age, badge, bytes, card, command, count, empty, failure, hasGroups, isComplete, muted, number, problemOf, reading,
  readings, table, transaction,
} from './parts.js';
import { openAtNode, recentRollbacks, servers } from './transactions.js';

/** Every commit is prepared and in doubt for a moment. Listing those would only make the page flicker. */
const isLasting = ({ ageMs }) => ageMs < 0 || ageMs >= 1000;

const known = value => value >= 0 ? number(value) : 'unknown';

const waiters = ({ blocked, waiters: names, database }) => blocked > 0
  ? [badge('warning', `${count(blocked, 'session')} in ${database}`), muted(names)]
  : muted(`${blocked === 0 ? 'nobody' : 'unknown'} in ${database}`);

function held(state) {
  const { error, items, total } = state.held;
  const rows = items.filter(one => isLasting(one) || one.state !== 'in doubt').map(one => {
    const waiting = state.prepared.items.filter(branch => branch.id === one.id).map(waiters);
    const forFiles = reading(state, 'fileWaiters', one.id);
    if (forFiles !== undefined) {
      waiting.push(forFiles > 0 ? badge('warning', count(forFiles, 'file request')) : muted('no file request'));
    }
    return [
      transaction(one.id),
      [badge(problemOf(state, [one.state.replace(' ', '-')])?.level ?? 'neutral', one.state), muted(one.note)],
      age(one.ageMs),
      one.state === 'in doubt' && one.superior || '–',
      one.branches.map(name => html('p', {}, name.replace(/^server /, ''))),
      waiting.length > 0 ? waiting : muted('unknown'),
    ];
  });
  const columns = ['Transaction', 'State', 'Age', 'Waits for', 'Holds locks in', 'Waiting for its locks'];
  return card('In doubt or damaged', total > items.length ? `The oldest ${items.length} of ${number(total)}` : '',
    error ? failure(error)
      : rows.length === 0 ? empty(`${state.node} has no transaction that is damaged, or in doubt for over a second.`)
        : [table('Transactions in doubt', columns, rows), command(`${state.ccrctl} list --held`)]);
}

function databases(state) {
  const { error, items, notes, isCut } = state.prepared;
  const rows = readings(state, 'databaseUp').map(({ subject, value }) => {
    const prepared = reading(state, 'prepared', subject);
    return [
      subject, value ? badge('ok', 'responding') : badge('critical', 'not responding'), known(prepared),
      prepared === 0 ? '–' : age(reading(state, 'preparedAgeMs', subject)), known(reading(state, 'orphaned', subject)),
    ];
  });
  const branches = items.filter(isLasting).map(one => [
    one.id ? transaction(one.id) : html('code', {}, one.name), one.database, age(one.ageMs), one.verdict,
    known(one.locks), waiters(one),
  ]);
  const columns = ['Prepared branch', 'Database', 'Age', 'The log says', 'Locks', 'Waiting for its locks'];
  return card('Databases', isCut ? `Only ${items.length} of the branches are listed` : '',
    error && failure(error),
    notes.map(note => html('p', { class: 'failure unknown' }, note)),
    rows.length > 0 ? table('Table of databases', ['Name', 'State', 'Own branches', 'Oldest', 'Orphans'], rows)
      : !error && none(state, 'No database is registered.'),
    branches.length > 0 && [table('Prepared branches', columns, branches), command(`${state.ccrctl} orphans`)]);
}

const none = (state, sentence) => isComplete(state) ? empty(sentence) : failure('See the problems above.');

function outbox(state) {
  const rows = readings(state, 'outboxBacklog').map(({ subject, value }) => {
    const marked = (kind, text) => {
      const problem = problemOf(state, [kind], subject);
      return problem ? badge(problem.level, text) : text;
    };
    const of = name => known(reading(state, name, subject));
    return [
      subject, number(value),
      value === 0 ? '–' : marked('outbox-backlog', age(reading(state, 'outboxBacklogAgeMs', subject))),
      marked('dead-letters', of('outboxDeadLetters')), marked('messages-held', of('outboxHeld')), of('outboxBlocked'),
      marked('compensation-overdue', of('compensationsOverdue')),
    ];
  });
  const columns = [
    'Database', 'Backlog', 'Oldest', 'Dead letters', 'Held', 'Blocked by their keys', 'Overdue compensations',
  ];
  return rows.length > 0 && card('Outbox', '', table('Table of outboxes', columns, rows));
}

function consumers(state) {
  const rows = readings(state, 'consumerSubscribed').map(({ subject, value }) => {
    const [waiting, hung, parked] =
      ['consumer-waiting', 'handler-hung', 'messages-parked'].map(kind => problemOf(state, [kind], subject));
    const of = name => known(reading(state, name, subject));
    return [
      subject,
      [
        value ? badge('ok', 'subscribed') : badge(waiting?.level ?? 'warning', 'waiting'),
        hung && badge(hung.level, count(hung.count, 'hung handler')),
      ],
      parked ? badge(parked.level, number(parked.count)) : of('consumerParked'), of('consumerDuplicates'),
    ];
  });
  return rows.length > 0
    && card('Consumers', '', table('Table of consumers', ['Queue', 'State', 'Parked', 'Duplicates'], rows));
}

function groups(state) {
  const rows = readings(state, 'groupProtected').map(({ subject, value }) => {
    const problem = problemOf(state, ['artemis-unprotected'], subject);
    return [subject, value ? badge('ok', 'protected') : [
      badge(problem?.level ?? 'warning', 'not protected'), muted(problem?.cause),
    ]];
  });
  return card('ARTEMIS groups', '',
    rows.length > 0 ? table('Table of groups', ['Group', 'State'], rows) : none(state, 'No group runs on this node.'));
}

function capacity(state) {
  const bar = (share, ...kinds) =>
    svg('svg', { class: `bar ${problemOf(state, kinds)?.level ?? 'first'}`, 'aria-hidden': true },
      svg('rect', { width: `${100 * share || 0}%`, height: '100%' }));
  const limit = reading(state, 'logLimitBytes');
  const rows = [
    ...readings(state, 'logBytes').map(({ value }) => [
      'Transaction log', [bar(value / limit, 'log-space', 'log-full'), `${bytes(value)} of ${bytes(limit)} used`],
    ]),
    ...readings(state, 'diskFreeBytes').map(({ subject, value }) => [
      ['Disk ', html('code', {}, subject)],
      [bar(1 - value / reading(state, 'diskTotalBytes', subject), 'disk-space', 'disk-full'), `${bytes(value)} free`],
    ]),
    ...readings(state, 'certificateSecondsLeft').sort((a, b) => a.value - b.value).map(({ subject, value }) => [
      ['Certificate ', html('code', {}, subject)],
      badge(problemOf(state, ['certificate-expiry'], subject)?.level ?? 'neutral',
        value > 0 ? `expires in ${age(value * 1000)}` : 'expired'),
    ]),
  ];
  return card('Space and certificates', '', rows.length > 0 ? table('Table of limits', ['Resource', 'State'], rows)
    : none(state, 'This manager has no directory and no certificate.'));
}

const further = ({ title, error, columns, rows }) => card(title, '',
  error ? failure(error) : rows.length === 0 ? empty('None.')
    : table(title, columns, rows.map(({ level, cells }) => [...cells.slice(0, -1), badge(level, cells.at(-1))])));

export const sections = state => [
  failedTransactions(state), openTransactions(state), openAtNode(state), recentRollbacks(state), held(state),
  endedProblems(state), nodes(state), servers(state), state.tables.map(further), databases(state), outbox(state),
  consumers(state), hasGroups(state) && groups(state), capacity(state),
];
