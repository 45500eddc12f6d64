// Package console serves zero's pages for a browser, and the same data as JSON. `zeroctl console` runs it.
//
// Data flows one way. An observer follows the keepers, and a cache shares every other read, so that the number of open pages
// costs the keepers nothing. Each route loads one value from those two. A template or the JSON encoder then writes that value.
//
// # Invariants
//
//   - A verdict is "unknown" unless a leader has answered within the last seconds. The browser applies the same rule to the console.
//   - A read that failed shows its error, and never an empty list.
//   - An action is planned twice: for its form, and again when the form arrives. It runs only if both plans saw the same state.
//   - A form runs at most once.
//   - All pages lie in one directory and link relatively, so they work below any path prefix.
package console
