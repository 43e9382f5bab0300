// Package traffic tells what clients ask of a node: request by request or summed up to those
// who watch (Tap), and as the answer times of the last hour (Hour).
//
// No client ever waits for a watcher. All that is kept has a bound, and what is left out for
// it is counted. While nobody watches, a Tap costs a request one atomic load.
package traffic
