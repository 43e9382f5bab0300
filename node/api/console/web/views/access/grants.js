// Warnings about those who have access to a bucket, but may not use its KMS key.

import {admin} from '../../lib/api.js';
import {el, userText} from '../../lib/dom.js';
import {notice} from '../../lib/ui.js';

// missingGrants resolves to a notice for each. query selects a bucket, or a key by its name. A page works without them.
export async function missingGrants(query, signal) {
  const {first = []} = await admin('GET', 'v1/kms/missing-grants', {query, signal}).catch(() => ({}));
  return first.map(({message, command}) => notice('warn', el('strong', 'A grant is missing: '), userText(message),
    '. To allow it, change who may use the KMS key, or run ', el('code', userText(command.join(' '))), '.'));
}
