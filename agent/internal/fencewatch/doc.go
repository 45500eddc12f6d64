// Package fencewatch follows the read_only=1 that an agent sends as its lease ends. It ends the running writes for which the
// server would be killed. It also knows until when that statement may take effect, so that no proxy reopens before.
package fencewatch
