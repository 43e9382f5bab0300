// The tests add this script to every page. It finds controls the way a person does, and checks the layout.
window.probe = (() => {
	const squeeze = text => (text ?? '').replace(/[\u2066-\u2069]/g, '').replace(/\s+/g, ' ').trim();
	const visible = e => e.checkVisibility({visibilityProperty: true});
	const scope = () => [...document.querySelectorAll('dialog:modal')].at(-1) ?? document.body;
	const kinds = {
		button: 'button, a[href], summary, input[type=checkbox], input[type=radio], [role=button], [role=tab], [role=menuitem]',
		field: 'input, textarea, select',
	};

	function names(e) {
		const labels = [...e.labels ?? []], by = (e.getAttribute('aria-labelledby') ?? '').split(' ').map(id => document.getElementById(id));
		const texts = [...labels, ...by, e.matches(kinds.field) ? null : e].flatMap(l => l ? [l.innerText, l.innerText.trim().split('\n')[0]] : []);
		return [e.getAttribute('aria-label'), ...texts, e.title, e.placeholder].map(squeeze).filter(Boolean);
	}

	// The number of steps from a control up to the element that also contains the text.
	function distance(e, text) {
		let steps = 0;
		for (; e && !squeeze(e.innerText).includes(text); e = e.parentElement) steps++;
		return e && (e !== document.body || !text) ? steps : Infinity;
	}

	// Prefers a control with exactly this name to one whose name contains it, then the one nearest to the text.
	function find(kind, name, near = '') {
		const all = [...scope().querySelectorAll(kinds[kind])].filter(e => visible(e) && distance(e, near) < Infinity);
		const exact = all.filter(e => names(e).includes(name));
		const found = exact.length ? exact : all.filter(e => names(e).some(n => n.includes(name)));
		if (!found.length) throw `no ${kind} "${name}" among ${JSON.stringify(all.slice(0, 60).map(e => names(e)[0]))}`;
		return found.sort((a, b) => distance(a, near) - distance(b, near))[0];
	}

	function usable(kind, name, near) {
		const e = find(kind, name, near);
		if (e.matches(':disabled, [aria-disabled=true]')) throw `"${name}" is disabled`;
		if (e.ariaBusy === 'true') throw `"${name}" is busy`;
		return e;
	}

	// Scrolls to a control and sets probe.point to where the mouse can reach it.
	function aim(name, near) {
		const e = usable('button', name, near);
		settle();
		e.scrollIntoView({block: 'center', inline: 'center', behavior: 'instant'});
		const box = e.getClientRects()[0], x = box.x + box.width / 2, y = box.y + box.height / 2, top = document.elementFromPoint(x, y);
		if (![e, ...e.labels ?? []].some(part => part.contains(top))) throw `"${name}" is covered by ${top?.outerHTML.slice(0, 200)}`;
		probe.point = `${x} ${y}`;
		probe.target = e;
		return true;
	}

	// A click that reaches probe.target clears it. One that lands elsewhere, because the page changed, has no effect.
	addEventListener('click', event => {
		const e = probe.target;
		if (!e || !event.isTrusted) return;
		if ([e, ...e.labels ?? []].some(part => part.contains(event.target))) {
			probe.target = null;
		} else {
			event.preventDefault();
			event.stopImmediatePropagation();
		}
	}, true);

	// probe.leaving is true from a click on a link to another route, or from goTo, until the hashchange event.
	addEventListener('click', ({target, defaultPrevented}) => {
		const link = target.closest('a[href^="#"]:not([target])');
		if (link && !defaultPrevented && link.href !== location.href) probe.leaving = true;
	});
	addEventListener('hashchange', () => { probe.leaving = false; });

	function goTo(route) {
		const before = location.href;
		location.hash = route;
		probe.leaving = location.href !== before;
	}

	function focus(name, near) {
		const e = usable('field', name, near);
		e.focus();
		e.select?.();
		return document.activeElement === e;
	}

	// For controls whose picker is drawn by the browser, outside the page.
	function set(name, value) {
		const e = usable('field', name);
		if (e.options) {
			const option = [...e.options].find(o => squeeze(o.text) === value) ?? [...e.options].find(o => o.value === value);
			if (!option) throw `no option "${value}" among ${JSON.stringify([...e.options].map(o => o.text))}`;
			value = option.value;
		}
		e.focus();
		e.value = value;
		for (const type of ['input', 'change']) e.dispatchEvent(new Event(type, {bubbles: true}));
		return true;
	}

	function settle() {
		for (const a of document.getAnimations()) if (a.effect.getComputedTiming().endTime < Infinity) a.finish();
	}

	// The WCAG 2 luminance, plus 0.05, of colours painted over each other.
	let canvas;
	function luminance(colours) {
		canvas ??= new OffscreenCanvas(1, 1).getContext('2d', {willReadFrequently: true});
		for (canvas.fillStyle of ['white', ...colours]) canvas.fillRect(0, 0, 1, 1);
		return [...canvas.getImageData(0, 0, 1, 1).data.slice(0, 3)].map(v => v / 255)
			.map(v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4).reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0.05);
	}

	function contrast(e) {
		const behind = [];
		for (let p = e; p; p = p.parentElement) behind.unshift(getComputedStyle(p).backgroundColor);
		const ratio = luminance([...behind, getComputedStyle(e).color]) / luminance(behind);
		return Math.max(ratio, 1 / ratio);
	}

	// Lists faint text, leaked JavaScript values, repeated IDs and anything that scrolls the page sideways.
	function flaws() {
		settle();
		const found = [], root = scope();
		for (const e of root.querySelectorAll('*')) {
			const text = squeeze([...e.childNodes].filter(n => n.nodeType === Node.TEXT_NODE).map(n => n.data).join(' '));
			if (!text || !visible(e)) continue;
			if (!e.closest(':disabled, [aria-disabled=true]') && contrast(e) < 4.5) found.push(`contrast ${contrast(e).toFixed(1)}: ${text}`);
			if (!e.closest('pre, textarea, code') && /NaN|undefined|null|Infinity|\[object |Invalid Date/.test(text)) found.push(`leaked value: ${text}`);
		}
		const ids = [...document.querySelectorAll('[id]')].map(e => e.id);
		found.push(...ids.filter((id, i) => ids.indexOf(id) !== i).map(id => `repeated ID: ${id}`));
		if (document.documentElement.scrollWidth > innerWidth || root !== document.body && root.scrollWidth > root.clientWidth) {
			const wide = [...root.querySelectorAll('*')].findLast(e => e.getBoundingClientRect().right > innerWidth);
			found.push(`scrolls sideways: ${wide?.outerHTML.slice(0, 200) ?? 'the dialog'}`);
		}
		return found.join('; ');
	}

	const shows = text => squeeze(document.body.innerText).includes(squeeze(text));
	return {find, aim, goTo, focus, set, flaws, shows};
})();
