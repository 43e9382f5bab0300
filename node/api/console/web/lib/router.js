// Hash routes, such as #/objects?bucket=photos. Parameters are in the query because browsers collapse ".." in paths.

// href returns the link to a view. It leaves out empty parameters.
export function href(name, params = {}) {
  const query = new URLSearchParams(Object.entries(params).filter(([, value]) => value != null && value !== '' && value !== false));
  return query.size ? `#/${name}?${query}` : `#/${name}`;
}

export function currentRoute() {
  const [, name, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/s);
  return {name: name || 'buckets', params: new URLSearchParams(query)};
}

export const navigate = (name, params) => { location.hash = href(name, params); };

// remember updates the address without showing the view again, for state such as a filter.
export const remember = (name, params) => history.replaceState(null, '', href(name, params));

// refresh shows the current view again.
export const refresh = () => dispatchEvent(new HashChangeEvent('hashchange'));
