//go:build !linux

package trust

func mountedSecret(string) bool { return false }
