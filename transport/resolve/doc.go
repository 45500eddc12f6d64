// Package resolve connects to host names, and uses a name's last good addresses while DNS fails.
//
// Every connection asks DNS first, so a name that moves is followed. The process keeps the answers in memory, for all its
// links together. An address may have gone to another host since, so the caller checks who answers: see [Dialer.Proves].
package resolve
