//go:build !race

package simnet

func oneProcessor() (release func()) { return func() {} }
