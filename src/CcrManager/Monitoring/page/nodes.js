// Nodes and replicas, and this node's links to them.
import { html, svg } from './dom.js';
import { badge, card, empty, failure, problemOf, rank, table } from './parts.js';

const WIDTH = 480;
const LABELS_MAX = 10;
const GOLDEN_ANGLE = Math.PI * (3 - Math.sqrt(5));

/** Why the members are not all known. Replicas see each other only through their log store. */
export const membersError = state => state.manager.error
  ?? (problemOf(state, ['store-unreachable']) && 'The log store does not respond.');

/** This node, and then the others by name. */
export function membersOf(state) {
  const members = new Map(state.manager.peers.map(peer => {
    const level = problemOf(state, ['peer-unreachable'], peer.node)?.level
      ?? (peer.state.startsWith('connected') ? 'ok' : 'neutral');
    return [peer.node, { ...peer, level, link: level }];
  }));
  // A configured peer that has never responded is only in the health report.
  for (const { kind, subject: node, level } of state.problems) {
    if (kind === 'peer-unreachable' && node && !members.has(node)) {
      members.set(node, { node, level, link: level, state: 'not connected' });
    }
  }
  for (const replica of state.replicas) {
    const peer = members.get(replica.node);
    members.set(replica.node, { ...peer, ...replica, version: replica.version ?? peer?.version });
  }
  const self = {
    ...members.get(state.node), ...state.manager, node: state.node, level: 'ok',
    state: members.has(state.node) ? 'this replica' : 'this node',
  };
  members.delete(state.node);
  return [self, ...[...members.values()].sort((a, b) => a.node.localeCompare(b.node, 'en', { numeric: true }))];
}

/** A few nodes stand on an ellipse. Many fill it evenly, along a spiral. */
function map(self, others) {
  const isDense = others.length > LABELS_MAX;
  const height = isDense ? 330 : others.length > 2 ? 240 : 130;
  const center = { x: others.length === 1 ? 155 : WIDTH / 2, y: height / 2 - (isDense ? 0 : 8) };
  const placed = others.map((member, index) => {
    const angle = index * (isDense ? GOLDEN_ANGLE : 2 * Math.PI / others.length);
    const reach = isDense ? 1.14 * Math.sqrt(0.12 + 0.88 * index / others.length) : 1;
    return {
      ...member,
      x: center.x + Math.cos(angle) * reach * (WIDTH / 2 - 70),
      y: center.y + Math.sin(angle) * reach * (height / 2 - 36),
    };
  });
  const radius = isDense ? Math.min(7, 80 / Math.sqrt(others.length)) : 11;
  const named = isDense ? placed.filter(one => one.level !== 'ok').slice(0, LABELS_MAX) : placed;
  const label = `The links of ${self.node}. The table has the same facts.`;
  return svg('svg',
    { class: isDense ? 'map dense' : 'map', viewBox: `0 0 ${WIDTH} ${height}`, role: 'img', 'aria-label': label },
    placed.map(({ x, y, link }) => link && svg('line', { class: link, x1: center.x, y1: center.y, x2: x, y2: y })),
    placed.map(({ x, y, level, node, state }) =>
      svg('circle', { class: level, cx: x, cy: y, r: radius }, svg('title', {}, `${node}: ${state}`))),
    svg('circle', { class: 'first', cx: center.x, cy: center.y, r: 15 }),
    named.map(({ x, y, node }) => svg('text', { x, y: y + radius + 15 }, node)),
    svg('text', { x: center.x, y: center.y + 30, 'font-weight': 600 }, self.node));
}

export function nodes(state) {
  const [self, ...others] = membersOf(state);
  const error = membersError(state);
  const hasReplicas = state.replicas.length > 0;
  const rows = [self, ...others.toSorted((a, b) => rank(a.level) - rank(b.level))].map(one => [
    one.node, badge(one === self ? 'first' : one.level, one.state), one.address || '–', one.version || '–',
    ...hasReplicas ? [one.host || '–', one.owner ?? '–'] : [],
  ]);
  const columns = ['Name', 'State', 'Address', 'Version', ...hasReplicas ? ['Host', 'Process'] : []];
  return card(hasReplicas ? 'Replicas and nodes' : 'Nodes', others.length > 0 && `As ${state.node} sees them`,
    error && failure(error),
    others.length === 0 ? !error && empty(`${state.node} knows no other node or replica.`)
      : html('div', { class: 'network' },
        others.some(one => one.link) && map(self, others),
        table('Table of nodes', columns, rows)));
}
