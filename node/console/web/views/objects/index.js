export default function objects() {}
