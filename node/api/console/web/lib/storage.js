// Browser storage. A browser that blocks cookies throws on any use of it, so values then last only until a reload.

function store(name) {
  const unsaved = new Map();
  function attempt(use) {
    try {
      return use(window[name]);
    } catch {
      return undefined;
    }
  }
  return {
    get: key => unsaved.get(key) ?? attempt(storage => storage.getItem(key)) ?? null,
    keys: () => attempt(Object.keys) ?? [],
    // set returns false if the value will not survive a reload.
    set(key, value) {
      const saved = attempt(storage => storage.setItem(key, value) ?? true) ?? false;
      if (saved) unsaved.delete(key);
      else unsaved.set(key, value);
      return saved;
    },
    remove(key) {
      unsaved.delete(key);
      attempt(storage => storage.removeItem(key));
    },
  };
}

export const tabStore = store('sessionStorage');
export const browserStore = store('localStorage');
