//go:build !control

package proxy

// ignoreStamps disables R8. Only a build with the tag "control" can set it, as a negative control
// for tests.
const ignoreStamps = false
