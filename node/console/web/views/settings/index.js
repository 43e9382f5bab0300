export default function settings() {}
