//go:build !linux

package terminal

import (
	"errors"
	"io"
)

// HideInput fails, because only the build for Linux can turn the echo off.
func HideInput(io.Reader) (show func() error, err error) { return nil, errors.ErrUnsupported }
