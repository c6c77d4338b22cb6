'use strict';

/** Throws unless the object has each of the members. */
function expect(owner, ...names) {
  const missing = names.find(name => !(name in Object(owner)));
  if (missing) throw new Error(`It has no member '${missing}'.`);
}

/** Replaces a method. The wrapper gets the original as its first argument. */
function wrap(owner, name, wrapper) {
  expect(owner, name);
  const original = owner[name];
  owner[name] = function (...args) {
    return wrapper.call(this, original.bind(this), ...args);
  };
}

module.exports = { expect, wrap };
