// These programs run in Node.js, and pass some of their functions to a browser.
import js from '@eslint/js';
import globals from 'globals';

export default [js.configs.recommended, { languageOptions: { globals: { ...globals.node, ...globals.browser } } }];
