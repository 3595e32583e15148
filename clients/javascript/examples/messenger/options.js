// The page and the service worker open the same store with the same options.
export const options = {
  url: new URLSearchParams(location.search).get('url') ?? 'ws://127.0.0.1:8083',
  store: 'messenger',
  shared: true,
  messenger: true,
  pagedHistory: true,
  presence: true
}
