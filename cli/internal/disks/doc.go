// Package disks measures the volumes of a keeper, or of an agent and its server, and judges whether they are short of space.
//
// A [Meter] reads free space every second, and counts files much less often. The leader turns its verdicts into findings. They
// never decide a switch: only the rehearsal's proof that a server cannot write does. A [Purger] frees binary logs.
package disks
