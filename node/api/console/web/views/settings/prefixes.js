// Finds, adds and removes public prefixes and the statement of a website in a bucket policy. Every other statement is kept as it is.

const version = '2012-10-17'; // the first with the escapes ${*}, ${?} and ${$}

const list = value => [value ?? []].flat();
const hasOnly = (object, ...names) => Object.keys(object).every(name => names.includes(name));
const is = (value, wanted) => list(value).length === 1 && list(value)[0] === wanted;

const websiteSid = 'PartstoreWebsite'; // as in node/ops/publish
const isWebsiteGrant = s => s.Sid === websiteSid && s.Effect === 'Allow';

// parse returns null unless the policy can be written back without loss: JSON.parse drops repeated names and rounds numbers.
function parse(text) {
  if (!text) return {Version: version, Statement: []};
  let policy;
  try {
    policy = JSON.parse(text);
  } catch {
    return null;
  }
  const compact = text.replace(/"(?:[^"\\]|\\.)*"|\s+/g, token => (token[0] === '"' ? JSON.stringify(JSON.parse(token)) : ''));
  return JSON.stringify(policy) === compact && hasOnly(policy, 'Version', 'Id', 'Statement') ? policy : null;
}

function allowsDownloads(s) {
  return hasOnly(s, 'Sid', 'Effect', 'Principal', 'Action', 'Resource') && s.Effect === 'Allow'
    && (s.Principal === '*' || is(s.Principal?.AWS, '*')) && is(s.Action, 's3:GetObject');
}

// prefixOf returns the prefix that a resource selects, or null if it is any other pattern.
function prefixOf(resource, bucket, policy) {
  const start = `arn:aws:s3:::${bucket}/`;
  if (!resource.startsWith(start) || !resource.endsWith('*')) return null;
  const pattern = resource.slice(start.length, -1);
  if (policy.Version !== version) return /[*?]/.test(pattern) ? null : pattern;
  const escape = /\$\{([*?$])\}/g;
  return /[*?]|\$\{/.test(pattern.replace(escape, '-')) ? null : pattern.replace(escape, '$1');
}

// readPrefixes returns the public prefixes ('' is the whole bucket), the number of other statements,
// and whether addPrefix and removePrefix can edit the policy.
export function readPrefixes(text, bucket) {
  const policy = parse(text);
  if (!policy) return {prefixes: [], others: 0, editable: false};
  const prefixes = new Set();
  let others = 0;
  for (const s of list(policy.Statement)) {
    const found = allowsDownloads(s) ? list(s.Resource).map(resource => prefixOf(resource, bucket, policy)) : [null];
    for (const prefix of found) if (prefix !== null) prefixes.add(prefix);
    if (found.includes(null)) others++;
  }
  return {prefixes: [...prefixes].sort(), others, editable: true};
}

export function addPrefix(text, bucket, prefix) {
  if (readPrefixes(text, bucket).prefixes.includes(prefix)) return text;
  const policy = parse(text);
  if (policy.Version !== version && /[*?]/.test(prefix)) {
    throw new Error(`A prefix with * or ? needs a policy with "Version": "${version}". Change the version on the Policy tab first.`);
  }
  const pattern = policy.Version === version ? prefix.replace(/[*?$]/g, c => `\${${c}}`) : prefix;
  const resource = `arn:aws:s3:::${bucket}/${pattern}*`;
  policy.Statement = list(policy.Statement);
  const statement = policy.Statement.find(s => !isWebsiteGrant(s) && allowsDownloads(s)
    && list(s.Resource).every(r => prefixOf(r, bucket, policy) !== null));
  if (statement) statement.Resource = [...list(statement.Resource), resource];
  else policy.Statement.push({Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: [resource]});
  return write(policy);
}

// removePrefix returns '' if nothing is left of the policy.
export function removePrefix(text, bucket, prefix) {
  if (!readPrefixes(text, bucket).prefixes.includes(prefix)) return text;
  const policy = parse(text);
  policy.Statement = list(policy.Statement).flatMap(s => {
    if (!allowsDownloads(s)) return [s];
    const kept = list(s.Resource).filter(resource => prefixOf(resource, bucket, policy) !== prefix);
    if (kept.length === list(s.Resource).length) return [s];
    return kept.length ? [{...s, Resource: kept}] : [];
  });
  return policy.Statement.length ? write(policy) : '';
}

export const hasWebsiteGrant = text => text.includes(`"${websiteSid}"`);

function editStatements(text, edit) {
  const policy = parse(text);
  if (!policy) throw new Error('This form cannot edit the bucket policy without rewriting it. Use the Policy tab, or partctl bucket website.');
  policy.Statement = edit(list(policy.Statement));
  return policy.Statement.length ? write(policy) : '';
}

// addWebsiteGrant keeps an existing statement, which the owner may have narrowed.
export const addWebsiteGrant = (text, bucket) => hasWebsiteGrant(text) ? text : editStatements(text, all =>
  [...all, {Sid: websiteSid, Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: `arn:aws:s3:::${bucket}/*`}]);

export const removeWebsiteGrant = text => editStatements(text, all => all.filter(s => !isWebsiteGrant(s)));

const maxPolicy = 20 * 1024;

// write indents a policy unless that would make it too large.
function write(policy) {
  const indented = JSON.stringify(policy, null, 2);
  return new TextEncoder().encode(indented).length <= maxPolicy ? indented : JSON.stringify(policy);
}

// readablePolicy indents a policy that was stored on one line.
export function readablePolicy(text) {
  const policy = text && !text.trim().includes('\n') && parse(text);
  return policy ? write(policy) : text;
}
