//go:build !linux

package ctl

import (
	"errors"
	"io"
)

func hideInput(io.Reader) (show func() error, err error) { return nil, errors.ErrUnsupported }
