export default function cluster() {}
