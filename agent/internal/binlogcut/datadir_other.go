//go:build !linux

package binlogcut

import (
	"errors"
	"os"
)

func readMark(string, string) (startMark, error) { return startMark{}, errNoMark }

func lock(*os.File) error { return errors.ErrUnsupported }
