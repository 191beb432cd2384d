// index.d.ts describes these four names.
export { count } from './lib/count.js';
export { NotRun, SetupError } from './lib/errors.js';
export { Service } from './lib/service.js';
