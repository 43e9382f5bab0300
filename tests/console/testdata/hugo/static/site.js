const {headers} = await fetch('/site.css');
document.body.dataset.cache = `${headers.get('Cache-Control')} ${headers.get('Content-Encoding')}`;
