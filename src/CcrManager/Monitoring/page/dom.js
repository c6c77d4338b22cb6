// Builds and updates elements. Strings only ever become text nodes or attribute values.

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity).filter(child => child || child === 0));
  return element;
}

export const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

export const byId = id => document.getElementById(id);

/** Changes only what differs, so that focus, selection, scrolling and a screen reader's position survive. */
export function render(id, ...children) {
  patchChildren(byId(id), html('div', {}, children));
}

const keyOf = node => `${node.nodeName} ${node.dataset?.key ?? ''}`;

function patchChildren(parent, wanted) {
  let next = parent.firstChild;
  const removeUpTo = end => {
    while (next !== end) {
      const gone = next;
      next = next.nextSibling;
      gone.remove();
    }
  };
  for (const node of [...wanted.childNodes]) {
    let match = next;
    while (match && keyOf(match) !== keyOf(node)) {
      match = node.dataset?.key ? match.nextSibling : null;
    }
    if (match) {
      removeUpTo(match);
      next = match.nextSibling;
      patch(match, node);
    } else {
      parent.insertBefore(node, next);
    }
  }
  removeUpTo(null);
}

function patch(node, wanted) {
  if (node.isEqualNode(wanted)) {
    return;
  }
  if (node.nodeType === Node.TEXT_NODE) {
    node.data = wanted.data;
    return;
  }
  node.getAttributeNames().filter(name => name !== 'open' && !wanted.hasAttribute(name))
    .forEach(name => node.removeAttribute(name));
  for (const { name, value } of wanted.attributes) {
    node.setAttribute(name, value);
  }
  patchChildren(node, wanted);
}
