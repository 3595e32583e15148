// Loads the pictures of messages.

/** @typedef {import('./main.js').App} App */

const pictureBytesMax = 20e6
/** The URLs of pictures, by the link of their message. A URL is empty while it loads, and after a failure. @type {Map<string, string>} */
const urls = new Map()
/** @type {Set<string>} */
const failed = new Set()

/**
 * Empty until the picture has been loaded, and for other files. `blob()` waits for a connection for as long as it takes, whereas `url()`
 * times out.
 * @param {App} app @param {string} link @param {import('signet-client').ReceivedFile} file
 */
export function pictureOf(app, link, file) {
  if (/^image\/(png|jpeg|gif|webp)$/.test(file.type) && file.size <= pictureBytesMax && !urls.has(link)) {
    urls.set(link, '')
    file.blob().then(
      (blob) => {
        urls.set(link, URL.createObjectURL(blob))
        app.draw()
      },
      (error) => {
        console.warn(error)
        failed.add(link)
      }
    )
  }
  return urls.get(link)
}

/** The next drawing loads the failed pictures again. */
export function retryPictures() {
  for (const link of failed) urls.delete(link)
  failed.clear()
}
