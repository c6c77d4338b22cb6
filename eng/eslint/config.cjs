// For ./ccr lint javascript.
const js = require('@eslint/js');
const globals = require('globals');

const page = ['src/CcrManager/Monitoring/page/**'];

module.exports = [
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'max-len': ['error', 120], 'no-var': 'error', 'prefer-const': 'error' } },
  { files: page, languageOptions: { globals: globals.browser } },
  { ignores: page, languageOptions: { globals: globals.node } },
];
