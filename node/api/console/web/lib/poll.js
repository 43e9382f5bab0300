// Keeps a part of a view up to date.

// poll calls show(result) or show(undefined, error) after each load(), and waits interval() milliseconds between them.
// It pauses while the tab is hidden, and ends with signal. It returns a function that loads at once; the latest load wins.
export function poll({signal, load, show, interval}) {
  let timer, latest = 0;
  const whenVisible = () => document.hidden || update();
  async function update() {
    clearTimeout(timer);
    if (signal.aborted) return;
    const call = ++latest, outcome = await load().then(result => [result], error => [undefined, error]);
    if (signal.aborted || call !== latest) return;
    show(...outcome);
    timer = setTimeout(whenVisible, interval());
  }
  document.addEventListener('visibilitychange', whenVisible, {signal});
  update();
  return update;
}
