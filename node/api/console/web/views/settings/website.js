// Publishes a bucket as a website, with the same settings as "partctl bucket website".

import {api} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {choice, field, input} from '../../lib/form.js';
import {badge, button, facts, notice, toast} from '../../lib/ui.js';
import {child, children, tag, text} from '../../lib/xml.js';
import {indented, loadDocument} from './document.js';
import {addWebsiteGrant, hasWebsiteGrant, removeWebsiteGrant} from './prefixes.js';
import {row, section} from './section.js';

function readSite(xml) {
  const index = text(xml, 'IndexDocument', 'Suffix'), all = children(child(xml, 'RoutingRules'), 'RoutingRule');
  const servesIndex = rule => text(rule, 'Redirect', 'HttpRedirectCode') === '200' && text(rule, 'Redirect', 'ReplaceKeyWith') === index
    && !child(rule, 'Condition', 'KeyPrefixEquals');
  return {
    index, error: text(xml, 'ErrorDocument', 'Key'), redirect: text(xml, 'RedirectAllRequestsTo', 'HostName'),
    spa: all.some(servesIndex), rules: all.filter(rule => !servesIndex(rule)),
  };
}

function writeSite({index, error, spa, rules}) {
  if (error.startsWith('/')) throw new Error('Write the error document without a leading slash.');
  const routing = rules.map(rule => indented(rule));
  if (spa) {
    routing.push(tag('RoutingRule', tag('Condition', tag('HttpErrorCodeReturnedEquals', '404')),
      tag('Redirect', tag('HttpRedirectCode', '200'), tag('ReplaceKeyWith', index))));
  }
  return ['<WebsiteConfiguration>', tag('IndexDocument', tag('Suffix', index)), error && tag('ErrorDocument', tag('Key', error)),
    routing.length ? `<RoutingRules>${routing.join('')}</RoutingRules>` : '', '</WebsiteConfiguration>'].join('');
}

// ifAllowed resolves to undefined if the user may not read the setting.
const ifAllowed = (view, name) => loadDocument(view, name).catch(error => {
  if (error.status !== 403) throw error;
});

// publish writes the policy last, so that a refusal makes nothing public.
async function publish(view, setting, configuration) {
  const [policy, block] = await Promise.all([loadDocument(view, 'policy'), ifAllowed(view, 'publicAccessBlock')]);
  if (['BlockPublicPolicy', 'RestrictPublicBuckets'].some(name => text(block?.xml, name) === 'true')) {
    throw new Error('Block Public Access is enabled on this bucket. Allow public policies on the Public access tab first.');
  }
  if (policy.format === 'qingstor') throw new Error('The bucket policy was set with the QingStor API. Replace it on the Policy tab first.');
  const granted = addWebsiteGrant(policy.text, view.bucket);
  await setting.save(configuration);
  try {
    if (granted !== policy.text) await policy.save(granted);
  } catch (error) {
    // If the previous configuration cannot be put back, the section shows the site without public access.
    await loadDocument(view, 'website').then(saved => saved.save(setting.text)).catch(() => {});
    throw error;
  }
}

function editSite(view, setting, publishing) {
  const site = readSite(setting.xml), spa = input({type: 'checkbox', checked: site.spa});
  const index = input({required: true, maxlength: 1024, value: site.index || 'index.html'});
  const error = input({maxlength: 1024, value: site.error});
  function onSubmit() {
    const configuration = writeSite({index: index.value.trim(), error: error.value.trim(), spa: spa.checked, rules: site.rules});
    return publishing ? publish(view, setting, configuration) : setting.save(configuration);
  }
  const labels = publishing ? {title: 'Publish as a website', submit: 'Make public', danger: true} : {title: 'Edit website', submit: 'Save'};
  return formDialog({...labels, onSubmit},
    publishing && notice('warn', 'All objects in this bucket become public, including those that you upload later. '
      + 'Anyone who can reach this server can download them without signing in.'),
    field('Index document', index, 'The file that is served for a folder.'),
    field('Error document', error, 'Optional. The key of your error page, such as 404.html.'),
    choice('Single-page application', spa, 'Unknown paths get the index document, with status 200.'));
}

function unpublish(view, setting) {
  async function onSubmit() {
    const policy = await loadDocument(view, 'policy');
    if (hasWebsiteGrant(policy.text)) await policy.save(removeWebsiteGrant(policy.text));
    await setting.save('');
  }
  return formDialog({title: 'Unpublish this website?', submit: 'Unpublish website', danger: true, onSubmit},
    el('p', 'This removes the website settings, including routing rules, and the public access that publishing added. '
      + 'It keeps the objects and all other policy statements.'));
}

const describe = (site, url) => facts([
  url && ['Address', el('a', {href: url, target: '_blank', rel: 'noopener noreferrer'}, url)],
  site.redirect && ['Redirects to', userText(site.redirect)],
  site.index && ['Index document', userText(site.index)],
  site.error && ['Error document', userText(site.error)],
  site.spa && ['Unknown paths', 'Get the index document'],
  site.rules.length > 0 && ['Routing rules', `${site.rules.length}, set with the S3 API`],
]);

export const websiteSection = view => section('Website', 'Serve this bucket as a static website.', async reload => {
  const [setting, {buckets: [summary]}] = await Promise.all([
    loadDocument(view, 'website'), api('GET', 'buckets', {query: {bucket: view.bucket}, signal: view.signal})]);
  const url = summary?.website_url;
  const site = readSite(setting.xml), closed = summary?.public === false && !site.redirect;
  const action = (label, dialog, done, style) => button(label, async () => {
    if (await dialog()) toast(done);
    await reload();
  }, style);
  const publishButton = action('Publish website', () => editSite(view, setting, true), 'Website published', {kind: 'primary', icon: 'globe'});
  const unreachable = !url && notice('info',
    'The website listener of this server is off. To serve sites, an administrator must set website_listen and website_domains.');
  if (!setting.text) {
    return [row(badge('Not published'), publishButton), unreachable,
      summary?.public && notice('info', 'The bucket has other public access. See the Public access tab.')];
  }
  return [
    row(closed ? badge('Not public', 'warn') : badge('Published', url ? 'good' : 'warn'), closed && publishButton,
      !site.redirect && action('Edit', () => editSite(view, setting, false), 'Website saved'),
      action('Unpublish', () => unpublish(view, setting), 'Website unpublished')),
    closed && notice('warn', 'The bucket has website settings, but its policy does not let visitors download its objects.'),
    unreachable, describe(site, url),
  ];
});
