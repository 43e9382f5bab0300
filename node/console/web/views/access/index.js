export default function access() {}
