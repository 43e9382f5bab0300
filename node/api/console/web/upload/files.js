// Where files come from: the browser's picker, or a drop. Both give {file, path}, with the path relative to the destination.

let input;

/** Opens the picker and calls back with the choice. It must be called from a click or a key press. */
export function pick(options, chosen) {
  input?.remove();
  input = Object.assign(document.createElement('input'), {type: 'file', hidden: true}, options);
  input.addEventListener('change', ({target}) => {
    chosen(Array.from(target.files, file => ({file, path: file.webkitRelativePath || file.name})));
    target.remove();
  });
  document.body.append(input); // Safari loses the choice of a detached input
  input.click();
}

/** Returns an async iterator over what was dropped. It must be called during the drop event. */
export function dropped(transfer) {
  const roots = [...transfer.items].filter(item => item.kind === 'file')
    .map(item => ({entry: item.webkitGetAsEntry(), file: item.getAsFile()}));
  return (async function* () {
    for (const {entry, file} of roots) {
      if (entry?.isDirectory) yield* walk(entry, entry.name + '/');
      else if (file) yield {file, path: file.name};
    }
  })();
}

// An empty folder becomes an empty object whose key ends in a slash. What cannot be read has an error instead of a file.
async function* walk(directory, path) {
  const reader = directory.createReader();
  try {
    for (let first = true; ; first = false) {
      const entries = await new Promise((resolve, reject) => reader.readEntries(resolve, reject)); // 100 at a time
      if (entries.length === 0) {
        if (first) yield {file: new File([], directory.name), path};
        return;
      }
      yield* await Promise.all(entries.filter(entry => entry.isFile).map(entry => open(entry, path + entry.name)));
      for (const entry of entries.filter(entry => entry.isDirectory)) yield* walk(entry, `${path}${entry.name}/`);
    }
  } catch (error) {
    yield {error, path};
  }
}

function open(entry, path) {
  return new Promise(resolve => entry.file(file => resolve({file, path}), error => resolve({error, path})));
}
