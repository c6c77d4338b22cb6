// A node's open transactions, recent rollbacks and Servers. An application shows its journal instead.
import { html } from './dom.js';
import { age, badge, card, command, count, empty, failure, muted, number, table, transaction } from './parts.js';

const line = (...content) => html('p', {}, content);

const more = left => left > 0 && muted(`and ${number(left)} more`);

const orDash = cells => cells.flat(Infinity).some(Boolean) ? cells : '–';

const programOf = ({ program, process, user }) => program === null ? muted('unknown')
  : [line(program), muted([process > 0 && `process ${process}`, user && `user ${user}`].filter(Boolean).join(', '))];

const locksOf = ({ locks, lockCount, awaited }) => orDash([
  locks.map(({ name }) => line(html('code', {}, name))),
  more(lockCount - locks.length),
  awaited.map(({ name, holder }) => muted(['waits for ', html('code', {}, name), `, which ${holder} holds`])),
]);

const waitersOf = ({ locks }) => orDash(locks.map(({ name, waiters, moreWaiters, failed }) => [
  waiters.map(id => line(transaction(id))),
  more(moreWaiters),
  failed > 0 && line(badge('warning', count(failed, 'failed request')), ' on ', html('code', {}, name)),
]));

export function openAtNode({ open, node, ccrctl }) {
  if (!open) {
    return null;
  }
  const rows = open.items.map(one => [
    [transaction(one.id), muted(one.outcome)], age(one.ageMs), programOf(one),
    orDash([one.servers.map(name => line(name)), more(one.moreServers)]), locksOf(one), waitersOf(one),
  ]);
  const columns = ['Transaction', 'Age', 'Program', 'Servers', 'Locks', 'Waiting for its locks'];
  return card('Open transactions', open.isCut && `The oldest ${rows.length}`,
    open.notes.map(note => html('p', { class: 'failure unknown' }, note)),
    open.error ? failure(open.error)
      : rows.length === 0 ? empty(`${node} has none that is older than a second.`)
        : [table('Table of open transactions', columns, rows), command(`${ccrctl} list`)]);
}

export function recentRollbacks({ rollbacks, node, ccrctl }) {
  const rows = rollbacks?.items.map(one => [
    transaction(one.id), number(one.count), `${age(one.lastAgoMs)} ago`, [line(one.reason), muted(one.code)],
  ]);
  return rows && card('Recent rollbacks', rows.length > 0 && 'The last hour, by reason',
    rollbacks.error ? failure(rollbacks.error)
      : rows.length === 0 ? empty(`${node} has had none in the last hour.`)
        : [table('Table of rollbacks', ['Latest', 'Count', 'Ended', 'Reason'], rows), command(`${ccrctl} rollbacks`)]);
}

export function servers({ open, manager, node }) {
  const rows = manager.servers.map(({ name, kind, isConnected }) => [
    name, kind, isConnected ? badge('ok', 'connected') : badge('neutral', 'not connected'),
  ]);
  return open && card('Servers', '',
    manager.error ? failure(manager.error)
      : rows.length === 0 ? empty(`No Server has registered at ${node}.`)
        : table('Table of Servers', ['Name', 'Kind', 'State'], rows));
}
