// The page of one rollout, open or ended: how it stands and why, its traffic, its silos, its timeline, and its numbers.
import { ask } from './answers.js';
import { inCluster, read } from './api.js';
import {
  basisPointsOf, controlOf, crashList, isLast, isOpen, isStopped, loadsOf, moreTypes, nounOf, progressOf, realShareOf, rollouts, targetOf,
  warningsOf,
} from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { endpointsOf, endpointsTable, unseenOf } from './endpoints.js';
import { findingKindOf } from './finding_kinds.js';
import { countsVotes, decisionOf, failedWords, questionOf, suspicionsOf } from './findings.js';
import { byName, count, number, percent, time, worded, words } from './format.js';
import { badge, card, command, commandBox, heading, note, row, serviceLink, table, typeLink, warningNotices, whenAnswered } from './parts.js';
import { advice, sentence } from './reach.js';
import { badges, fromTo, mainType, shareNow, steps } from './release.js';
import { cutsOffCallers, rolloutActions } from './rollout_actions.js';
import { sideColours, trafficCard } from './rollout_charts.js';
import { silosCard } from './rollout_silos.js';
import { parameter, to } from './route.js';
import { sharesTables } from './shares.js';
import { inWords } from './view_audit.js';
import { endNotes, ifWorse, silosText, waitText } from './view_rollouts.js';

const ENDPOINTS_AT_FIRST = 10;

/** @param {Rollout} rollout one that is stopped */
function causeOf(rollout) {
  const { verdict, actorType, votes } = rollout.decision ?? {};
  const kind = findingKindOf(verdict);
  if (rollout.reason || !kind) return '';
  if (kind.byCrashes) return `, because silos of ${rollout.targetVersion} crash`;
  return `, because ${votes?.endpoint ?? actorType} ${kind.fault} at ${targetOf(rollout, actorType)}`;
}

/** @param {Rollout} rollout one that is frozen */
const waysOutOf = rollout => cutsOffCallers(rollout) ? ' Remove that cause and check again, or roll back.'
  : ` Roll back, or resume if the ${nounOf(rollout)} is not the cause.`;

/** What somebody who opens the page wants to know first. @param {Rollout} rollout */
function headline(rollout) {
  if (isStopped(rollout)) {
    const what = isOpen(rollout) ? `Frozen at ${shareNow(rollout)}` : rollout.undone ? 'Undone' : 'Rolled back';
    return h('div.notice.bad.headline', {}, h('h2', {}, what, causeOf(rollout)), h('p', {}, decisionOf(rollout),
      findingKindOf(rollout.decision?.verdict)?.badCalls && !rollout.reason && !countsVotes(rollout.decision)
        && worded(rollout, ' These are only the last calls before the stop.'),
      isOpen(rollout) && (questionOf(rollout) || waysOutOf(rollout)),
      rollout.undone && ` Nothing was found against the ${nounOf(rollout)}, so it may be deployed again.`));
  }
  if (isOpen(rollout)) {
    return h('div.notice.busy.headline', {}, h('h2', {}, `Step ${(rollout.step ?? 0) + 1} of ${rollout.steps.length}`),
      h('p', {}, `It waits for ${waitText(rollout) ?? '…'}`));
  }
  return h(`div.notice.${rollout.replacedBy ? 'plain' : unseenOf(rollout).length > 0 ? 'warn' : 'good'}.headline`, {},
    h('h2', {}, rollout.replacedBy ? 'Replaced by a later release' : `Completed: ${rollout.targetVersion} became the current ${nounOf(rollout)}`),
    h('p', {}, endNotes(rollout)));
}

/** A rollback moves only the actors that other silos can take, so the page says how many are left. @param {Rollout} rollout */
function actorsLeft(rollout) {
  const share = rollout.state === 'ROLLOUT_STATE_ROLLED_BACK' ? realShareOf(rollout) : undefined;
  return Boolean(share)
    && h('div.notice.bad.headline', {}, h('h2', {}, `${percent(share)} of the ${worded(rollout, 'actors')} are still on ${rollout.targetVersion}`));
}

/** The tracker's warnings describe the present. So the page of an earlier rollout shows them only if it was rolled back. @param {Rollout} rollout */
const notices = rollout => warningNotices([
  ...isOpen(rollout) ? suspicionsOf(rollout) : [],
  ...isLast(rollout) || isStopped(rollout) ? warningsOf(rollout).map(sentence) : [],
]);

/** @param {Rollout} rollout */
const sharesCard = rollout => isLast(rollout) && loadsOf(rollout).length > 0
  && card(worded(rollout, 'Where the actors go now'), sharesTables(loadsOf(rollout), rollout));

/** @param {Rollout} rollout */
function testersCard(rollout) {
  const { testerLink, testerHeader = '', noTestersReason } = (isOpen(rollout) && progressOf(rollout)) || {};
  if (!testerLink) return noTestersReason && card('Testers', note(`There are no testers, because ${advice(noTestersReason)}.`));
  return card('Testers', note('To try the new build, put this link behind the address of your site:'), commandBox(testerLink),
    note('A smoke test sends this header. Both end with the rollout.'), commandBox(testerHeader));
}

/** @param {Rollout} rollout */
function figures(rollout) {
  const progress = isOpen(rollout) ? progressOf(rollout) : undefined;
  const all = {
    'Share that is set': isOpen(rollout) && `${percent(basisPointsOf(rollout))} of the ${progress?.pins ? 'newcomers' : worded(rollout, 'actors')}`,
    Control: isOpen(rollout) && controlOf(rollout) > 0 && `the old ${nounOf(rollout)} has ${percent(controlOf(rollout))} back, for a comparison`,
    'Real share in this step': progress
      && worded(rollout, progress.calledBasisPoints === undefined ? 'no calls yet' : `${percent(progress.calledBasisPoints)} of the calls`),
    'Real share of newcomers': progress?.pins && (progress.newcomerBasisPoints === undefined ? 'none came yet' : percent(progress.newcomerBasisPoints)),
    'New silos': progress && silosText(rollout),
    'If it does worse': isOpen(rollout) && ifWorse(rollout),
    Started: time(rollout.startedAt),
    Ended: !isOpen(rollout) && time(rollout.changedAt),
  };
  return h('dl.figures', {}, Object.entries(all).map(([name, value]) => value && h('div', {}, h('dt', {}, name), h('dd', {}, value))));
}

/** @param {Rollout} rollout @param {Message<'AuditEntry'>[]} entries */
function timelineTable(rollout, entries) {
  const crashes = crashList(rollout).filter(crash => crash.time).map(crash => (
    { at: crash.time, what: 'silo crashed', more: [`${crash.siloId}, of the ${crash.isNew ? 'new' : 'old'} ${nounOf(rollout)}`] }));
  const changes = entries.map(entry => {
    const { what, change, why } = inWords(entry);
    return { at: entry.time, what, more: [what.endsWith(change) ? '' : change, entry.who && `by ${entry.who}`, why] };
  });
  const rows = [...crashes, ...changes].sort((a, b) => Date.parse(a.at ?? '') - Date.parse(b.at ?? ''))
    .map(({ at, what, more }) => [time(at), [h('strong', {}, what), more.map(text => text && ` · ${text}`)]]);
  return table('Timeline', ['When', 'What happened'], rows, 'The audit log no longer has entries about this rollout.');
}

/** @param {(Message<'CallSum'> | undefined)[]} sums */
const total = sums => ({ calls: sums.reduce((all, sum) => all + Number(sum?.ok ?? 0) + Number(sum?.failed ?? 0), 0),
  failed: sums.reduce((all, sum) => all + Number(sum?.failed ?? 0), 0) });

/** @param {Rollout} rollout @param {ReturnType<typeof total>} sum */
const callsText = (rollout, { calls, failed }) => worded(rollout,
  calls > 0 ? `${count(calls, 'call')}, ${percent(10000 * failed / calls)} ${failedWords(rollout.decision?.votes)}` : 'no calls');

/** @param {Message<'StepCalls'>[]} all */
const bothVersions = all => [total(all.map(step => step.current)), total(all.map(step => step.target))];

/** @param {Rollout} rollout */
const sideNames = rollout => [`Old ${nounOf(rollout)}`, `New ${nounOf(rollout)}`];

/** @param {Rollout} rollout */
function stepsCard(rollout) {
  const all = rollout.actorTypes.flatMap(type => type.steps);
  const rows = rollout.steps.slice(0, (rollout.step ?? 0) + 1).map(({ basisPoints }, index) => {
    const [before, after] = bothVersions(all.filter(({ step = 0 }) => step === index));
    const calls = before.calls + after.calls;
    return [number(index + 1), percent(basisPoints), calls > 0 && percent(10000 * after.calls / calls),
      callsText(rollout, before), callsText(rollout, after)];
  });
  return card(worded(rollout, 'Calls by step'), table(worded(rollout, 'Calls by step'), ['Step', 'Set share', 'Real share', ...sideNames(rollout)], rows),
    note(worded(rollout, 'Each row has the calls of all actor types in one step.'),
      isOpen(rollout) && ' The tracker writes down those of the running step only now and then.'));
}

/** Types that do worse come first. @param {Rollout} rollout */
function typesCard(rollout) {
  const comparisons = isOpen(rollout) ? progressOf(rollout)?.comparisons ?? [] : [];
  const verdicts = new Map([...comparisons, ...rollout.decision ? [rollout.decision] : []].map(one => [one.actorType, one.verdict]));
  /** @param {Message<'RolloutType'>} type */
  const isWorse = type => findingKindOf(verdicts.get(type.actorType))?.fault ? 1 : 0;
  const rows = rollout.actorTypes.toSorted((a, b) => isWorse(b) - isWorse(a) || byName(a.actorType, b.actorType)).map(type => [
    row(h('a', { href: to('rollout', { number: rollout.number, type: type.actorType }) }, type.actorType),
      verdicts.has(type.actorType) && badge(words(verdicts.get(type.actorType)) || worded(rollout, 'too few calls'))),
    ...rollout.service ? [] : [fromTo(rollout, type, sideColours(rollout, type))], ...bothVersions(type.steps).map(sum => callsText(rollout, sum))]);
  return card(worded(rollout, 'Actor types'), rollout.wholeBuild && !rollout.service
    && note('This is a whole build: each type that the new silos offer in a new version joins.'),
    table(worded(rollout, 'Actor types'), [worded(rollout, 'Actor type'), ...rollout.service ? [] : ['Versions'], ...sideNames(rollout)], rows),
    note(worded(rollout, 'Each row has the calls of one actor type in all steps together.')));
}

/** The tracker leaves the steps and types out of each entry, so they are put back. @param {Rollout} rollout */
async function loadTimeline({ number, steps, actorTypes }) {
  /** @type {Message<'GetRolloutResponse'>} */
  const { timeline } = await read(inCluster('rollouts', number), { timeline: 'true' });
  for (const entry of timeline) Object.assign(entry.after?.rollout ?? {}, { steps, actorTypes });
  return timeline;
}

export function rolloutView() {
  const wanted = parameter('number');
  const rollout = rollouts().find(one => one.number === wanted);
  if (!rollout) return [heading(`Rollout ${wanted}`), note('The tracker has no rollout with this number. It forgets old ones.')];
  const answer = ask(['timeline', wanted, rollout.startedAt, rollout.actorTypes.length], () => loadTimeline(rollout), ['change']);
  const first = mainType(rollout);
  return [
    h('div.row.heading', {}, row(h('h1', {}, rollout.service ? serviceLink(rollout.service) : typeLink(first.actorType), ', ',
      fromTo(rollout, first, sideColours(rollout, first)), moreTypes(rollout)), note(`Rollout ${wanted}`), badges(rollout)), buttons(rolloutActions(rollout))),
    h('section.card', {}, headline(rollout), actorsLeft(rollout), notices(rollout), steps(rollout), figures(rollout)),
    endpointsOf(rollout).length > 0 && card('Endpoints', endpointsTable('Endpoints', rollout, ENDPOINTS_AT_FIRST),
      rollout.acceptedFindings.map(({ text }) => note(`Accepted for this release: ${text}.`))),
    testersCard(rollout),
    sharesCard(rollout),
    trafficCard(rollout, answer.value ?? []),
    silosCard(rollout),
    h('section.card.timeline', {}, h('h2', {}, 'Timeline'), whenAnswered(answer, entries => timelineTable(rollout, entries))),
    stepsCard(rollout),
    typesCard(rollout),
    command('rollout status', [wanted]),
  ];
}
