//go:build !linux && !darwin && !freebsd

package durable

import "errors"

func statPath(string) (Volume, error)  { return Volume{}, errors.ErrUnsupported }
func statFile(uintptr) (Volume, error) { return Volume{}, errors.ErrUnsupported }

func statUsage(string) (Usage, error) { return Usage{}, errors.ErrUnsupported }
