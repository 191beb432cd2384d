// The address says what the page shows, so that every view can be bookmarked and sent: `#silos?zone=west`.
import { queryText } from './api.js';
import { redraw } from './dom.js';

export const viewName = () => location.hash.slice(1).split('?')[0] || 'overview';

const parameters = () => new URLSearchParams(location.hash.replace(/^[^?]*/, ''));

/** @param {string} name */
export const parameter = name => parameters().get(name) ?? '';

/** The address of a view. @param {string} view @param {Query} query */
export const to = (view, query = {}) => `#${view}${queryText(query)}`;

/** Changes parameters of this view, without a new entry in the browser's history. @param {Query} query */
export function setParameters(query) {
  history.replaceState(null, '', to(viewName(), { ...Object.fromEntries(parameters()), ...query }));
  redraw();
}

/** The attributes of a field that shows and changes a parameter. @param {string} name */
export const boundTo = name => ({
  value: parameter(name),
  oninput: (/** @type {{ target: HTMLInputElement }} */ event) => setParameters({ [name]: event.target.value }),
});
