// The frame around the views: who is signed in, which cluster is shown, and whether the page is live.
import { ask, forgetUnused } from './answers.js';
import { clusterName, faultOfToken, list, queryText, Refusal, token } from './api.js';
import { connection, follow, identity, poll, status, versions } from './cluster.js';
import { closeDialog, dialog, settleDialog } from './dialog.js';
import { drawWith, h, redraw, render } from './dom.js';
import { count, time } from './format.js';
import { badge, failure, field, heading, note, options, whenAnswered } from './parts.js';
import { countProblems, needsAttention } from './problems.js';
import { to, viewName } from './route.js';
import { overview } from './view_overview.js';

/** @type {{ name: 'overview' | keyof typeof import('./views.js'), title: string, under?: string }[]} */
const VIEWS = [
  { name: 'overview', title: 'Overview' },
  { name: 'services', title: 'Services' },
  { name: 'service', title: 'Service', under: 'services' },
  { name: 'silos', title: 'Silos' },
  { name: 'silo', title: 'Silo', under: 'silos' },
  { name: 'types', title: 'Types' },
  { name: 'type', title: 'Actor type', under: 'types' },
  { name: 'rollouts', title: 'Rollouts' },
  { name: 'rollout', title: 'Rollout', under: 'rollouts' },
  { name: 'drains', title: 'Drains' },
  { name: 'callers', title: 'Callers' },
  { name: 'actor', title: 'Find an actor' },
  { name: 'audit', title: 'Audit log' },
];

/** @type {Promise<void> | undefined} */
let following;
/** @type {string | undefined} why the console or the tracker refused the last token */
let tokenFault;
/** @type {Answer<typeof import('./views.js')> | undefined} */
let otherViews;

const currentView = () => VIEWS.find(view => view.name === viewName()) ?? VIEWS[0];
const mayRead = () => !tokenFault && ![undefined, 'proxy'].includes(identity().value?.role);
const isKnown = () => mayRead() || (!tokenFault && identity().value?.name !== undefined);
const focusMain = () => document.querySelector('main')?.focus({ preventScroll: true });

/** @returns {string[]} */
const clusterNames = () => ask('clusters', () => list('v1/clusters', 'clusters')).value?.map(info => info.cluster) ?? [];

function loadOtherViews() {
  if (otherViews) return;
  otherViews = {};
  import('./views.js').then(
    value => { otherViews = { value }; },
    cause => { otherViews = { error: new Error('This view could not be loaded. Reload the page.', { cause }) }; }).then(redraw);
}

function showView() {
  const { name, title } = currentView();
  if (name !== 'overview') return otherViews?.value?.[name]() ?? [heading(title), whenAnswered(otherViews ?? {}, () => '')];
  setTimeout(loadOtherViews); // after this frame
  return overview();
}

function signIn() {
  /** @param {Event & { target: HTMLFormElement }} event */
  function onsubmit(event) {
    event.preventDefault();
    const text = String(new FormData(event.target).get('token')).trim();
    tokenFault = faultOfToken(text);
    if (tokenFault) return redraw();
    token.set(text);
    location.reload();
  }
  return h('form.card.sign-in', { onsubmit }, h('h1', {}, 'Sign in'),
    note('This tracker wants a token or a client certificate. Its operators make tokens with qvtctl token new.'),
    !isSecureContext && h('p.notice.warn', {}, 'This connection has no TLS. Others on the network can read your token.'),
    field('Token', h('input', { name: 'token', type: 'password', required: true, autofocus: true, autocomplete: 'off', placeholder: 'qvt_…' })),
    tokenFault && failure(tokenFault), h('button.primary', {}, 'Sign in'));
}

function signOut() {
  token.forget();
  location.reload();
}

const theme = () => localStorage.getItem('qvt-theme') ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
const otherTheme = () => theme() === 'dark' ? 'light' : 'dark';

function switchTheme() {
  localStorage.setItem('qvt-theme', otherTheme());
  redraw();
}

/** @param {number} urgent how many problems need attention */
function header(urgent) {
  const { name, role } = identity().value ?? {};
  const current = currentView();
  /** @param {{ target: HTMLSelectElement }} event */
  const onchange = event => location.assign(queryText({ cluster: event.target.value }));
  return h('header', {},
    h('button.skip', { onclick: focusMain }, 'Skip to the content'),
    h('a.brand', { href: to('overview') }, h('img', { src: 'console/icon.svg', alt: '' }), 'qvt'),
    isKnown() && h('label.row.muted', {}, 'Cluster', h('select', { value: clusterName, onchange }, options([clusterName, ...clusterNames()]))),
    mayRead() && h('nav', {}, VIEWS.filter(view => !view.under).map(view => h('a',
      { href: to(view.name), 'aria-current': view.name === (current.under ?? current.name) && 'page' },
      view.title, view === VIEWS[0] && urgent > 0 && h('span.badge.bad', {}, urgent)))),
    h('span.unseen', { role: 'status' }, urgent > 0 && `${count(urgent, 'problem needs', 'problems need')} attention`),
    h('div.row.actions', {}, mayRead() && badge(connection.state),
      isKnown() && name && note(name, role !== 'admin' && (role === 'deployer' ? ' (deployer)' : ' (read only)')),
      token.get() !== null && h('button', { onclick: signOut }, 'Sign out'),
      h('button', { onclick: switchTheme, 'aria-label': `Use the ${otherTheme()} theme`, title: `Use the ${otherTheme()} theme` }, '◐')));
}

function content() {
  if (!isKnown()) return tokenFault ? signIn() : whenAnswered(identity(), signIn);
  const names = clusterNames();
  if (!location.search && names.length > 0 && !names.includes(clusterName)) location.replace(queryText({ cluster: names[0] }) + location.hash);
  if (!mayRead()) return [heading('No access'), note(`Your credential has no role in the cluster "${clusterName}" that may read it.`)];
  following ??= follow(mayRead);
  const answers = [status(), versions()];
  const error = answers.find(answer => answer.error)?.error;
  const lost = connection.state === 'lost' && failure(`The connection to the tracker is lost, and the console keeps trying.${
    connection.heardAt ? ` This is the cluster as of ${time(connection.heardAt)}.` : ''}`);
  if (connection.heardAt && answers.every(answer => answer.value)) return [lost || (error && failure(error.message)), showView()];
  return [heading(currentView().title), (!error && lost) || whenAnswered({ error }, () => '')];
}

function draw() {
  if (currentView().name !== 'overview') loadOtherViews();
  const { error } = identity();
  if (error instanceof Refusal && [401, 429].includes(error.status) && token.get()) {
    tokenFault = `The tracker refused the token: ${error.message}.`;
    token.forget();
  }
  const urgent = mayRead() && connection.heardAt ? countProblems(needsAttention) : 0;
  const hadFocus = document.activeElement;
  document.documentElement.dataset.theme = localStorage.getItem('qvt-theme') ?? '';
  document.title = `${urgent > 0 ? `(${urgent}) ` : ''}${currentView().title} · ${clusterName} · qvt`;
  render(document.body, [header(urgent), h('main', { tabindex: -1 }, h('div.view', { key: viewName() }, content()), mayRead() && dialog())]);
  if (hadFocus?.isConnected === false) focusMain();
  settleDialog();
  forgetUnused();
}

addEventListener('resize', redraw);
addEventListener('popstate', closeDialog);
addEventListener('pagehide', closeDialog); // the browser may keep the page, and show it again
addEventListener('hashchange', () => {
  scrollTo(0, 0);
  focusMain();
  redraw();
});
addEventListener('keydown', event => {
  const search = document.querySelector('[type=search]');
  if (event.key !== '/' || event.target instanceof HTMLInputElement || !(search instanceof HTMLElement)) return;
  event.preventDefault();
  search.focus();
});
poll();
drawWith(draw);
