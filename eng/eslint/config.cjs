// For ./ccr lint javascript. ESLint 9 is the last version that runs on Debian 12's Node.js.
const js = require('@eslint/js');
const globals = require('globals');

const page = ['src/CcrManager/Monitoring/page/**'];

module.exports = [
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'max-len': ['error', 120], 'no-var': 'error', 'prefer-const': 'error' } },
  { files: page, languageOptions: { globals: globals.browser } },
  { ignores: page, languageOptions: { globals: globals.node } },
];
