//go:build !linux

package journal

import "io"

// Adapt returns out, because only Linux has a journal.
func Adapt(_ string, out io.Writer) io.Writer { return out }
