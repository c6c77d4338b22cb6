// Why did it fail, and what is it waiting for? These lists are kept also while no page is open.
import { html } from './dom.js';
import { age, badge, card, empty, moment, muted, number, table, titleOf, transaction } from './parts.js';

const request = ({ route, traceId }) => route || traceId
  ? [route && html('code', {}, route), traceId && muted(['trace ', html('code', {}, traceId)])]
  : '–';

export function openTransactions({ journal, node }) {
  const rows = journal?.open.filter(one => one.ageMs >= 1000)
    .map(one => [transaction(one.id), age(one.ageMs), one.waitsFor, request(one)]);
  const isCut = rows?.length === journal?.open.length && journal?.openTotal > rows?.length;
  return rows && card('Open transactions', isCut && `The oldest ${rows.length} of ${number(journal.openTotal)}`,
    rows.length === 0 ? empty(`${node} has none that is older than a second.`)
      : table('Table of open transactions', ['Transaction', 'Age', 'Waits for', 'Request'], rows));
}

export function failedTransactions({ journal, node }) {
  const rows = journal?.failed.map(one => [
    one.id ? transaction(one.id) : 'not begun', moment(one.at), one.subject || '–', one.reason, request(one),
  ]);
  return rows && card('Failed transactions', rows.length > 0 && `The last ${rows.length} of ${node}`,
    rows.length === 0 ? empty(`None since ${node} started.`)
      : table('Table of failed transactions', ['Transaction', 'Ended', 'Where', 'Reason', 'Request'], rows));
}

export const endedProblems = ({ ended }) => ended.length > 0 && card('Problems that have ended', '',
  table('Table of past problems', ['Problem', 'Level', 'First seen', 'Last seen', 'Cause'], ended.map(one => [
    [titleOf(one.kind), one.subject && `: ${one.subject}`], badge('neutral', one.level), moment(one.first),
    moment(one.last), one.cause,
  ])));
