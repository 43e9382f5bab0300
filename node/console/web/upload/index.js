export function start() {}
export function stop() {}
export function pickFiles() {}
export function pickFolder() {}
export function acceptDrops() {}
