// Each line has words that users say for the same thing. A search for one of them also finds the others.
export const SYNONYMS = [
  // things
  'release deploy deployment rollout upgrade update canary ship',
  'build version',
  'silo instance node server process replica backend machine host box vm pod container',
  'service app application microservice',
  'caller client consumer',
  'library sdk',
  'policy setting config configuration',
  'share percent percentage weight',
  'step stage phase',
  'alert alarm notify notification',
  'access permission privilege role',
  'colleague employee teammate developer engineer somebody someone',
  'prompt confirmation question',
  'tracker qvtd',
  'proxy haproxy balancer',
  'kubernetes k8s',
  'database db sql postgres mysql',
  'user visitor customer people',
  'call request traffic',
  'endpoint api route url',
  'session login logout signed',
  'token credential password authentication unauthorized unauthenticated',
  'certificate cert tls ssl x509',
  'script javascript js css asset chunk bundle',
  'state data',
  'job task',
  'argo argocd',
  'memory oom',
  'test tester preview',
  'frontend front ui',
  'ci pipeline github gitlab jenkins',
  'hotfix urgent emergency',
  'rollback revert undo',

  // what operators do
  'see show list view overview display print inspect check find',
  'change edit alter touch modify adjust set configure tune',
  'add create generate provision register',
  'give grant allow',
  'remove delete decommission retire sunset purge prune clean unregister deregister',
  'disable suppress silence skip bypass avoid',
  'block prevent forbid ban',
  'cordon isolate quarantine exclude',
  'watch follow monitor track',
  'pause hold suspend halt',
  'resume continue unpause',
  'cancel abort undo kill',
  'restart reboot recycle bounce',
  'restore recover',
  'drain evacuate evict offload',
  'backup snapshot dump',
  'rotate renew replace swap',
  'revoke invalidate',
  'raise increase extend bigger larger longer',
  'lower reduce decrease shorten shrink smaller shorter fewer',

  // what happens to them
  'stuck stay hang blocked stall frozen forever',
  'fail error broken broke break exception',
  'refuse reject deny forbidden',
  'stop shutdown terminate kill exit',
  'close disconnect drop reset',
  'lose lost missing disappear gone vanish',
  'crash died dead',
  'loop crashloop crashloopbackoff',
  '502 gateway',
  'move migrate handover handoff',
  'switch flip bounce alternate',
  'pass succeed succeeded promoted',
  'finish complete end done',
  'start begin trigger boot startup',
  'reach connect talk unreachable',
  'answer respond response reply',
  'timeout deadline 504',
  'down downtime outage offline unavailable',

  // what they are like
  'bad broken buggy faulty flaky sick misbehaving',
  'good healthy fine',
  'old older previous earlier stale',
  'permanently forever completely',
  'automatic automatically auto',
  'mistake accident accidentally wrong',
  'slow latency lag',
  'overload busy busier hot uneven unbalanced',
  'twice duplicate double two',
];

/**
 * Matches a verb with its particle, also if an object stands between them, as in "shut the service down".
 * @param {string} verb
 * @param {string} particle
 * @param {string} word what both mean together
 * @returns {[RegExp, string]}
 */
function phrasalVerb(verb, particle, word) {
  const object = '(?:it |them |(?:an?|the|my|our|this|one) (?:\\w+ ){1,2}?)?';
  return [new RegExp(`\\b(?:${verb})(?:e?s|ed|t?ing)? (${object})${particle}\\b`, 'gi'), `${word} $1`];
}

// Each of these phrases counts as one word, in a query and in the manual, because its parts mean something else.
/** @type {[RegExp, string][]} */
export const PHRASES = [
  phrasalVerb('roll', 'back', 'rollback'),
  phrasalVerb('roll', 'out', 'rollout'),
  phrasalVerb('back', 'up', 'backup'),
  phrasalVerb('back', 'out', 'undo'),
  phrasalVerb('shut', 'down', 'shutdown'),
  phrasalVerb('turn|switch', 'off', 'disable'),
  phrasalVerb('turn|switch', 'on', 'enable'),
  phrasalVerb('slow', 'down', 'slower'),
  phrasalVerb('speed', 'up', 'faster'),
  phrasalVerb('show', 'up', 'appear'),
  phrasalVerb('spin|bring', 'up', 'start'),
  [/\btim(e[sd]?|ing) out\b/gi, 'timeout'],
  [/\b(\w+n['’]t|not) work(ing)?\b/gi, 'fails'],
  [/\bfor good\b/gi, 'permanently'],
  [/\b(no longer|any ?more)\b/gi, 'anymore'],
  [/\b\d+ ?%/g, 'percent'],
  [/\b(get rid of|tear down|phase out)\b/gi, 'remove'],
  [/\b(find|figure) out\b/gi, 'see'],
  [/\blog(s|ged|ging)? out\b/gi, 'logout'],
  [/\b(logged|logging|log) in\b/gi, 'login'],
  [/\bsign[- ]off\b/gi, 'approval'],
  [/\b(api|access) keys?\b/gi, 'token'],
  [/\bhighly available\b/gi, 'high availability'],
  [/\bright now\b/gi, 'currently'],
  [/\bhttps\b(?!:)/gi, 'tls'], // the stemmer would make it "http"
];
