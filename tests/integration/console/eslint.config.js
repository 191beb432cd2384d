// Paths are relative to the top of the repository, where check.sh runs ESLint.
import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: { eqeqeq: 'error', 'prefer-const': 'error', 'no-var': 'error', semi: 'error', 'max-len': ['error', 160] },
  },
  { files: ['tests/**'], languageOptions: { globals: globals.node } },
  { files: ['examples/**'], languageOptions: { sourceType: 'commonjs', globals: globals.node } },
  { files: ['examples/express/**'], languageOptions: { sourceType: 'module' } },
  {
    files: ['client/node/**/*.js', 'tests/integration/packages/**/*.js'],
    languageOptions: { globals: globals.node },
    rules: { 'max-len': ['error', 120] },
  },
];
