// Formats numbers, sizes and times for people.

export const number = new Intl.NumberFormat('en', {maximumFractionDigits: 1}).format;

// count(1, 'object') is "1 object", and count(2000, 'object') is "2,000 objects".
export const count = (n, one, many = `${one}s`) => `${number(n)} ${n === 1 ? one : many}`;

export function size(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 6);
  return `${number(bytes / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'][power]}`;
}

export function duration(seconds) {
  const units = [[365 * 86400, 'year'], [86400, 'day'], [3600, 'hour'], [60, 'minute']];
  const [length, name] = units.find(([length]) => seconds >= 2 * length) ?? [1, 'second'];
  return count(Math.round(Math.max(seconds, 0) / length), name);
}

const dates = new Intl.DateTimeFormat('en-GB', {dateStyle: 'medium', timeStyle: 'short'});

// dateTime shows a time in the browser's time zone.
export const dateTime = time => Number.isNaN(+new Date(time)) ? '' : dates.format(new Date(time));

const preciseDates = new Intl.DateTimeFormat('en-GB', {dateStyle: 'medium', timeStyle: 'long'});

// preciseTime also shows the seconds and the time zone.
export const preciseTime = time => preciseDates.format(new Date(time));

// shellWord quotes text for a command that the user copies.
export const shellWord = word => /^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

// storedBytes is the size of the current objects, old versions and incomplete uploads of one bucket or of all.
export const storedBytes = usage => usage.bytes + usage.noncurrent_bytes + usage.upload_bytes;
